/// The size of a type with all its extensions in one module. A nested type counts for itself only.
struct TypeSize {
    /// Of an instance. By name, so that the branches of an `#if` count once.
    var storedProperties: Set<String> = []
    var methods = 0
    /// The lines of code in the declaration and its extensions. Comments and empty lines do not count.
    var lines = 0
    var files: Set<String> = []

    struct UnbalancedBrackets: Error { let path: String }

    /// The types of `Sources` and `Recipes`, by `Module.Type`.
    static func all(in files: [SourceTree.File]) throws(UnbalancedBrackets) -> [String: TypeSize] {
        var sizes: [String: TypeSize] = [:]
        for file in files {
            guard let module = file.module else { continue }
            let declarations = try Declarations(file)
            declarations.count(in: nil, named: module, into: &sizes)
        }
        return sizes
    }
}

/// The tokens of a file, read without looking into functions.
private struct Declarations {
    private let path: String
    private let tokens: [Token]
    /// For an opening bracket the index of the closing one; for any other token its own.
    private var ends: [Int] = []

    private static let typeKeywords: Set = ["struct", "class", "enum", "actor", "protocol", "extension"]
    private static let keywords = typeKeywords.union([
        "var", "let", "func", "init", "deinit", "subscript", "case", "typealias", "static",
    ])

    init(_ file: SourceTree.File) throws(TypeSize.UnbalancedBrackets) {
        path = file.path
        tokens = Token.all(in: file.text)
        var open: [Int] = []
        while ends.count < tokens.count {
            let (index, text) = (ends.count, tokens[ends.count].text)
            ends.append(index)
            if text == "(" || text == "[" || text == "{" { open.append(index) }
            guard text == ")" || text == "]" || text == "}" else { continue }
            guard let start = open.popLast() else { throw .init(path: file.path) }
            ends[start] = index
        }
        guard open.isEmpty else { throw .init(path: file.path) }
    }

    /// - Parameter body: the opening brace of a type; `nil` for the file, whose functions and variables count for no type.
    func count(in body: Int?, named name: String, into sizes: inout [String: TypeSize]) {
        var isStatic = false
        for declaration in declarations(in: body) {
            let (keyword, rest) = (tokens[declaration[0]], declaration.dropFirst())
            if keyword.text == "func" { sizes[name]?.methods += 1 }
            if keyword.text == "var" || keyword.text == "let", !isStatic {
                sizes[name]?.storedProperties.formUnion(storedNames(rest))
            }
            isStatic = keyword.text == "static"
            guard Self.typeKeywords.contains(keyword.text), let brace = rest.first(where: { text($0) == "{" })
            else { continue }
            let words = rest.prefix { !["{", ":", "<", "where"].contains(text($0)) }
            let inner = name + "." + words.flatMap { $0...ends[$0] }.map(text).joined()
            let lines = Set(tokens[declaration[0]...ends[brace]].map(\.line)).count
            sizes[name]?.lines -= lines
            sizes[inner, default: TypeSize()].lines += lines
            sizes[inner]?.files.insert(path)
            count(in: brace, named: inner, into: &sizes)
        }
    }

    /// The tokens from each keyword to the next. An opening bracket stands for all that it encloses.
    private func declarations(in body: Int?) -> [[Int]] {
        var found: [[Int]] = []
        var index = (body ?? -1) + 1
        let end = body.map { ends[$0] } ?? tokens.count
        while index < end {
            if Self.keywords.contains(text(index)), ![".", "var", "let", "func"].contains(text(index - 1)) {
                found.append([])
            }
            if !found.isEmpty { found[found.count - 1].append(index) }
            index = ends[index] + 1
        }
        return found
    }

    /// - Parameter bindings: what follows `var` or `let`.
    private func storedNames(_ bindings: ArraySlice<Int>) -> [String] {
        guard let first = bindings.first else { return [] }
        let mark = bindings.first { text($0) == "=" || text($0) == "{" }
        if let mark, text(mark) == "{", !["willSet", "didSet"].contains(text(mark + 1)) { return [] }
        // After a comma stands another binding, or a generic argument.
        let further = bindings.filter {
            text($0 - 1) == "," && text($0).first?.isLowercase == true && [":", "=", ","].contains(text($0 + 1))
        }
        return (Array(first...ends[first]) + further).map(text).filter { !["(", ",", ")", "_"].contains($0) }
    }

    private func text(_ index: Int) -> String { index >= 0 && index < tokens.count ? tokens[index].text : "" }
}
