/// The result of parsing JSON as people write it, in linear time.
///
/// The parser accepts `//` and `/* */` comments. Like `JSONDecoder`, it also accepts a byte order mark, UTF-16 and
/// trailing commas, and takes the first of several members with the same key.
package struct JSONDocument: Sendable {
    /// The place and the reason of a refusal. The text quotes nothing from the document.
    package struct SyntaxError: Error, CustomStringConvertible {
        package let description: String
        /// Whether the text begins like an object or a list, so that its author probably meant it to be JSON.
        package let resemblesJSON: Bool
    }

    /// How deeply objects and lists may be nested.
    package static let depthLimit = 128

    package let tree: JSONTree
    package let hasComments: Bool
    /// The first key that repeats an earlier key of its object, and its line and column.
    package let repetition: (key: [UInt8], place: String)?

    package init(_ document: [UInt8], depthLimit: Int = Self.depthLimit) throws(SyntaxError) {
        var parser = Parser(Self.utf8(of: document) ?? document[...], depthLimit: depthLimit)
        tree = try parser.document()
        (hasComments, repetition) = (parser.hasComments, parser.repetition)
    }

    /// Returns a document as UTF-8 without a byte order mark. JSON begins with an ASCII character, so a zero among the
    /// first two bytes reveals UTF-16.
    private static func utf8(of document: [UInt8]) -> ArraySlice<UInt8>? {
        var text = document
        let isBigEndian = document.starts(with: [0xFE, 0xFF]) || document.first == 0
        if isBigEndian || document.starts(with: [0xFF, 0xFE]) || document.dropFirst().first == 0 {
            guard document.count.isMultiple(of: 2) else { return nil }
            let units = stride(from: 0, to: document.count, by: 2).map { index -> UInt16 in
                let unit = UInt16(document[index]) << 8 | UInt16(document[index + 1])
                return isBigEndian ? unit : unit.byteSwapped
            }
            guard let string = String(validating: units, as: UTF16.self) else { return nil }
            text = Array(string.utf8)
        }
        return text.dropFirst(text.starts(with: [0xEF, 0xBB, 0xBF]) ? 3 : 0)
    }
}

/// A recursive descent parser. Each method consumes what it parses.
private struct Parser {
    typealias Failure = JSONDocument.SyntaxError

    private(set) var hasComments = false
    private(set) var repetition: (key: [UInt8], place: String)?
    private let text: ArraySlice<UInt8>
    private let depthLimit: Int
    private var index: Int
    private var resemblesJSON = false

    init(_ text: ArraySlice<UInt8>, depthLimit: Int) {
        (self.text, self.depthLimit, index) = (text, depthLimit, text.startIndex)
    }

    mutating func document() throws(Failure) -> JSONTree {
        let tree = try value(depth: 0)
        try skipBlanks()
        guard next == nil else { throw failure("there is text after the end of the value") }
        return tree
    }

    private var next: UInt8? { index < text.endIndex ? text[index] : nil }

    private mutating func pop() -> UInt8? {
        guard let next else { return nil }
        index += 1
        return next
    }

    private mutating func take(_ mark: Unicode.Scalar) -> Bool { next == UInt8(ascii: mark) && pop() != nil }

    private mutating func take(word: String) -> Bool {
        guard text[index...].starts(with: word.utf8) else { return false }
        index += word.utf8.count
        return true
    }

    private mutating func takeAfterBlanks(_ mark: Unicode.Scalar) throws(Failure) -> Bool {
        try skipBlanks()
        return take(mark)
    }

    private mutating func skipBlanks() throws(Failure) {
        while true {
            while let next, next == 0x20 || next == 0x09 || next == 0x0A || next == 0x0D { index += 1 }
            guard next == UInt8(ascii: "/") else { return }
            let start = index
            if take(word: "//") {
                while let next, next != 0x0A, next != 0x0D { index += 1 }
            } else if take(word: "/*") {
                while !take(word: "*/") { if pop() == nil { throw failure("the comment is not closed", at: start) } }
            } else {
                return
            }
            hasComments = true
        }
    }

    /// Describes an offset as an editor would. Columns count Unicode scalars.
    private func place(_ offset: Int) -> String {
        var (line, column, last) = (1, 1, UInt8(0))
        for byte in text[..<offset] {
            if byte == 0x0D || byte == 0x0A && last != 0x0D { (line, column) = (line + 1, 1) }
            if byte != 0x0D, byte != 0x0A, byte & 0xC0 != 0x80 { column += 1 }
            last = byte
        }
        return "line \(line), column \(column)"
    }

    private func failure(_ reason: String, at offset: Int? = nil) -> Failure {
        Failure(description: "at \(place(offset ?? index)), \(reason)", resemblesJSON: resemblesJSON)
    }

    private mutating func value(depth: Int) throws(Failure) -> JSONTree {
        try skipBlanks()
        let start = index
        if take("{") || take("[") {
            let isObject = text[start] == UInt8(ascii: "{")
            // A letter after a bracket suggests a section of an INI or TOML file.
            if depth == 0 { resemblesJSON = isObject || !(0x61...0x7A).contains((next ?? 0) | 0x20) }
            guard depth < depthLimit else { throw failure("the nesting exceeds \(depthLimit) levels", at: start) }
            return isObject ? try object(depth: depth + 1) : try array(depth: depth + 1)
        }
        if take("\"") {
            let content = try string()
            return .string(
                content, .init(quoted: content.count + 2 == index - start ? nil : Array(text[start..<index])))
        }
        guard take(word: "true") || take(word: "false") || take(word: "null") || number() else {
            throw failure("a JSON value is expected", at: start)
        }
        return .literal(Array(text[start..<index]))
    }

    private mutating func object(depth: Int) throws(Failure) -> JSONTree {
        var members: JSONTree.Members = [:]
        while try !takeAfterBlanks("}") {
            let start = index
            guard take("\"") else { throw failure("a key in double quotes or } is expected") }
            let key = try string()
            guard try takeAfterBlanks(":") else { throw failure("a colon is expected") }
            if let first = members.updateValue(try value(depth: depth), forKey: key) {
                members[key] = first
                if repetition == nil { repetition = (key, place(start)) }
            }
            try separator(before: "}")
        }
        return .object(members)
    }

    private mutating func array(depth: Int) throws(Failure) -> JSONTree {
        var elements: [JSONTree] = []
        while try !takeAfterBlanks("]") {
            elements.append(try value(depth: depth))
            try separator(before: "]")
        }
        return .array(elements)
    }

    private mutating func separator(before end: Unicode.Scalar) throws(Failure) {
        guard try takeAfterBlanks(",") || next == UInt8(ascii: end) else {
            throw failure("a comma or \(end) is expected")
        }
    }

    private mutating func number() -> Bool {
        _ = take("-")
        guard take("0") || digits() else { return false }
        if take("."), !digits() { return false }
        guard take("e") || take("E") else { return true }
        _ = take("+") || take("-")
        return digits()
    }

    private mutating func digits() -> Bool {
        let start = index
        while let next, next >= 0x30, next <= 0x39 { index += 1 }
        return index > start
    }

    /// Parses a string whose opening quote has been consumed.
    private mutating func string() throws(Failure) -> [UInt8] {
        let quote = index - 1
        var content: [UInt8] = []
        while true {
            let start = index
            while let next, next >= 0x20, next != UInt8(ascii: "\""), next != UInt8(ascii: "\\") { index += 1 }
            content += text[start..<index]
            if take("\"") { break }
            let backslash = index
            guard take("\\") else { throw failure("the string is not closed, or has a control character", at: quote) }
            guard let scalar = escape() else { throw failure("the escape is not valid", at: backslash) }
            content += String(scalar).utf8
        }
        guard String(validating: content, as: UTF8.self) != nil else {
            throw failure("the string is not UTF-8", at: quote)
        }
        return content
    }

    /// Parses what follows a backslash, and the second escape of a surrogate pair.
    private mutating func escape() -> Unicode.Scalar? {
        if take("/") { return "/" }
        guard take("u") else {
            let letter = pop()
            return JSONTree.escapes.first { $0.1 == letter }.map { Unicode.Scalar($0.0) }
        }
        guard let first = codeUnit() else { return nil }
        guard (0xD800..<0xDC00).contains(first) else { return Unicode.Scalar(first) }
        guard take(word: "\\u"), let second = codeUnit(), (0xDC00..<0xE000).contains(second) else { return nil }
        let offset: UInt32 = (first - 0xD800) << 10 | (second - 0xDC00)
        return Unicode.Scalar(0x10000 + offset)
    }

    private mutating func codeUnit() -> UInt32? {
        var unit: UInt32 = 0
        for _ in 0..<4 {
            guard let byte = pop(), let digit = Character(Unicode.Scalar(byte)).hexDigitValue else {
                return nil
            }
            unit = unit << 4 | UInt32(digit)
        }
        return unit
    }
}
