/// A JSON value (RFC 8259) that can be edited and written again without changing any number or text.
///
/// Numbers keep their digits, so large integers and long decimals survive. Keys and strings are UTF-8 bytes, because
/// `String` would treat different keys as equal if they are canonically equivalent.
package enum JSONTree: Hashable, Sendable {
    package typealias Members = [[UInt8]: JSONTree]

    /// A number, `true`, `false` or `null`, as it was written.
    case literal([UInt8])
    /// A string, without quotes and escapes.
    case string([UInt8])
    case array([JSONTree])
    case object(Members)

    static let null = literal(Array("null".utf8))

    /// Parses a document; returns `nil` if it is not JSON, or is nested deeper than `RecipeLimits.nesting`.
    ///
    /// Like `JSONDecoder`, the parser accepts a byte order mark, UTF-16 and trailing commas, and takes the first of
    /// several members with the same key.
    package init?(_ document: [UInt8]) {
        guard let text = Self.utf8(of: document) else { return nil }
        var parser = Parser(rest: text)
        guard let tree = parser.value(depth: 0) else { return nil }
        parser.skipBlanks()
        guard parser.rest.isEmpty else { return nil }
        self = tree
    }

    /// The value as compact JSON with sorted keys.
    var bytes: [UInt8] {
        var output: [UInt8] = []
        write(to: &output)
        return output
    }

    private func write(to output: inout [UInt8]) {
        switch self {
        case .literal(let text): output += text
        case .string(let text): Self.quote(text, to: &output)
        case .array(let elements):
            output += "[".utf8
            for (index, element) in elements.enumerated() {
                if index > 0 { output += ",".utf8 }
                element.write(to: &output)
            }
            output += "]".utf8
        case .object(let members):
            output += "{".utf8
            for (index, member) in members.sorted(by: { $0.key.lexicographicallyPrecedes($1.key) }).enumerated() {
                if index > 0 { output += ",".utf8 }
                Self.quote(member.key, to: &output)
                output += ":".utf8
                member.value.write(to: &output)
            }
            output += "}".utf8
        }
    }

    /// The characters that have a short escape, and the letter that follows the backslash.
    fileprivate static let escapes = Array(zip("\"\\\u{8}\u{C}\n\r\t".utf8, #""\bfnrt"#.utf8))

    private static func quote(_ text: [UInt8], to output: inout [UInt8]) {
        output += "\"".utf8
        for byte in text {
            if byte >= 0x20, byte != UInt8(ascii: "\""), byte != UInt8(ascii: "\\") {
                output.append(byte)
            } else if let escape = escapes.first(where: { $0.0 == byte }) {
                output += [UInt8(ascii: "\\"), escape.1]
            } else {
                output += ((byte < 16 ? "\\u000" : "\\u00") + String(byte, radix: 16)).utf8
            }
        }
        output += "\"".utf8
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

/// A recursive descent parser. Each method consumes what it parses, and returns `nil` if the text is malformed.
private struct Parser {
    var rest: ArraySlice<UInt8>

    mutating func skipBlanks() { rest = rest.drop { $0 == 0x20 || $0 == 0x09 || $0 == 0x0A || $0 == 0x0D } }

    mutating func value(depth: Int) -> JSONTree? {
        skipBlanks()
        if take("{") { return depth < RecipeLimits.nesting.value ? object(depth: depth + 1) : nil }
        if take("[") { return depth < RecipeLimits.nesting.value ? array(depth: depth + 1) : nil }
        if take("\"") { return string().map(JSONTree.string) }
        let start = rest
        guard take("true") || take("false") || take("null") || number() else { return nil }
        return .literal(Array(start[..<rest.startIndex]))
    }

    private mutating func take(_ text: String) -> Bool {
        guard rest.starts(with: text.utf8) else { return false }
        rest = rest.dropFirst(text.utf8.count)
        return true
    }

    private mutating func takeAfterBlanks(_ text: String) -> Bool {
        skipBlanks()
        return take(text)
    }

    private mutating func object(depth: Int) -> JSONTree? {
        var members: JSONTree.Members = [:]
        while !takeAfterBlanks("}") {
            guard take("\""), let key = string(), takeAfterBlanks(":"), let value = value(depth: depth),
                takeAfterBlanks(",") || rest.first == UInt8(ascii: "}")
            else { return nil }
            if members[key] == nil { members[key] = value }
        }
        return .object(members)
    }

    private mutating func array(depth: Int) -> JSONTree? {
        var elements: [JSONTree] = []
        while !takeAfterBlanks("]") {
            guard let value = value(depth: depth), takeAfterBlanks(",") || rest.first == UInt8(ascii: "]") else {
                return nil
            }
            elements.append(value)
        }
        return .array(elements)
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
        let count = rest.count
        rest = rest.drop { (0x30...0x39).contains($0) }
        return rest.count < count
    }

    /// Parses a string whose opening quote has been consumed.
    private mutating func string() -> [UInt8]? {
        var text: [UInt8] = []
        while let byte = rest.popFirst(), byte >= 0x20 {
            if byte == UInt8(ascii: "\"") { return String(validating: text, as: UTF8.self) == nil ? nil : text }
            if byte != UInt8(ascii: "\\") {
                text.append(byte)
            } else if take("/") {
                text += "/".utf8
            } else if take("u") {
                guard let scalar = scalar() else { return nil }
                text += String(scalar).utf8
            } else {
                let letter = rest.popFirst()
                guard let escape = JSONTree.escapes.first(where: { $0.1 == letter }) else { return nil }
                text.append(escape.0)
            }
        }
        return nil
    }

    /// Parses the digits of a `\u` escape, and the second escape of a surrogate pair.
    private mutating func scalar() -> Unicode.Scalar? {
        guard let first = codeUnit() else { return nil }
        guard (0xD800..<0xDC00).contains(first) else { return Unicode.Scalar(first) }
        guard take("\\u"), let second = codeUnit(), (0xDC00..<0xE000).contains(second) else { return nil }
        let offset: UInt32 = (first - 0xD800) << 10 | (second - 0xDC00)
        return Unicode.Scalar(0x10000 + offset)
    }

    private mutating func codeUnit() -> UInt32? {
        var unit: UInt32 = 0
        for _ in 0..<4 {
            guard let byte = rest.popFirst(), let digit = Character(Unicode.Scalar(byte)).hexDigitValue else {
                return nil
            }
            unit = unit << 4 | UInt32(digit)
        }
        return unit
    }
}
