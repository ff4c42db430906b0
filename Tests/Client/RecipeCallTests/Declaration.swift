import Foundation

/// The head of a type or of a member, read from source text that `swift format` has indented.
struct Declaration {
    private static let typeWords = ["struct", "class", "enum", "actor", "protocol", "extension"]
    private static let memberWords = ["func", "var", "let", "init", "subscript"]
    private static let modifiers = [
        "public", "package", "internal", "private", "fileprivate", "final", "static", "mutating", "nonisolated",
        "convenience", "indirect", "consuming", "borrowing", "override", "required",
    ]

    /// The enclosing types, joined by dots; empty at the top level.
    let owner: String
    let isPublic: Bool
    private let keyword: String
    /// From the name to the body, on one line. That of a computed property includes the head of its getter.
    let text: String

    static func all(in source: String) -> [Declaration] {
        let lines = source.utf8.split(separator: UInt8(ascii: "\n")).map { String(decoding: $0, as: UTF8.self) }
        var found: [Declaration] = []
        var enclosing: [(indent: Int, type: Declaration)] = []
        for (number, line) in lines.enumerated() {
            let words = line.utf8.split(separator: UInt8(ascii: " ")).map { String(decoding: $0, as: UTF8.self) }
            let lead = words.prefix { $0.hasPrefix("@") || modifiers.contains(identifier($0)) }
            guard let word = words.dropFirst(lead.count).first else { continue }
            let keyword = identifier(word)
            guard typeWords.contains(keyword) || memberWords.contains(keyword) else { continue }
            let indent = line.prefix { $0 == " " }.count
            enclosing.removeAll { $0.indent >= indent }
            let inherits = enclosing.last.map { $0.type.isPublic && $0.type.keyword == "extension" } ?? false
            let isPublic = lead.contains("public") || inherits && enclosing.last?.indent == indent - 4
            guard isPublic || typeWords.contains(keyword) else { continue }

            let hasName = !["init", "subscript"].contains(keyword)
            var text = words.dropFirst(lead.count + (hasName ? 1 : 0)).joined(separator: " ")
            var rest = lines[(number + 1)...].lazy.map { $0.trimmingCharacters(in: .whitespaces) }[...]
            if ["var", "let"].contains(keyword) {
                if text.hasSuffix("{"), let next = rest.first, next.hasPrefix("get ") { text += " " + next }
            } else {
                while split(text, at: "{").count == 1, let next = rest.popFirst() { text += " " + next }
                text = split(text, at: "{")[0]
            }
            let owner = enclosing.last?.type.fullName ?? ""
            found.append(Declaration(owner: owner, isPublic: isPublic, keyword: keyword, text: text))
            if let type = found.last, type.isType { enclosing.append((indent, type)) }
        }
        return found
    }

    var isType: Bool { Self.typeWords.contains(keyword) }

    var fullName: String {
        let labels = isType || isProperty ? "" : "(\(parameters.map { $0.label + ":" }.joined()))"
        return (owner.isEmpty ? "" : owner + ".") + Self.identifier(text) + labels
    }

    var isAsync: Bool { isProperty ? text.contains("{ get async") : signature.effects.contains("async") }

    /// The type of a property or of a function's result, without generic arguments.
    var result: String {
        let parts = isProperty ? Self.split(text, at: ":") : signature.effects.components(separatedBy: "->")
        return (parts.dropFirst().first ?? "").prefix { !"{=".contains($0) }
            .replacing(/<.*>/, with: "").trimmingCharacters(in: .whitespaces)
    }

    var parameters: [PublicCall.Parameter] {
        guard !isProperty else { return [] }
        return Self.split(signature.list, at: ",").compactMap { parameter in
            let parts = Self.split(parameter, at: ":")
            let names = parts[0].split(separator: " ").map(String.init)
            guard parts.count > 1, let label = names.first, let name = names.last else { return nil }
            return .init(label: label, name: name, type: Self.split(parts[1], at: "=")[0])
        }
    }

    private var isProperty: Bool { ["var", "let"].contains(keyword) }

    /// What stands in the parentheses of a function, and what follows them.
    private var signature: (list: String, effects: String) {
        let parts = Self.split(String(text.drop { $0 != "(" }.dropFirst()), at: ")")
        return (parts[0], parts.dropFirst().joined(separator: ")"))
    }

    private static func identifier(_ text: String) -> String {
        String(text.prefix { $0.isLetter || $0.isNumber || $0 == "_" || $0 == "." })
    }

    /// Splits where the separator stands outside of all parentheses and square brackets.
    private static func split(_ text: String, at separator: Character) -> [String] {
        var (parts, depth) = ([""], 0)
        for character in text {
            if character == separator, depth <= 0 {
                parts.append("")
                continue
            }
            if "([".contains(character) { depth += 1 } else if ")]".contains(character) { depth -= 1 }
            parts[parts.count - 1].append(character)
        }
        return parts.map { $0.trimmingCharacters(in: .whitespaces) }
    }
}
