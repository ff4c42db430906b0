/// A JSON value (RFC 8259) that can be edited and written again without changing any number or text.
///
/// Numbers keep their digits, so large integers and long decimals survive. Keys and strings are UTF-8 bytes, because
/// `String` would treat different keys as equal if they are canonically equivalent.
///
/// `JSONDecoder` cannot replace this tree and its parser. It reads numbers only as `Decimal` or `Double`, reports
/// neither a line and column nor a repeated key, and needs longer to build a tree than a whole decode takes here.
package enum JSONTree: Hashable, Sendable {
    package typealias Members = [[UInt8]: JSONTree]

    /// A string as it was written, if it has escapes. The spelling plays no part in comparisons.
    package struct Spelling: Hashable, Sendable {
        var quoted: [UInt8]?

        package static let standard = Spelling()
        package static func == (left: Spelling, right: Spelling) -> Bool { true }
        package func hash(into hasher: inout Hasher) {}
    }

    /// A number, `true`, `false` or `null`, as it was written.
    case literal([UInt8])
    /// A string, without quotes and escapes.
    case string([UInt8], Spelling = .standard)
    case array([JSONTree])
    case object(Members)

    package static let null = literal(Array("null".utf8))

    /// Parses a document, or returns `nil` if ``JSONDocument`` refuses it.
    package init?(_ document: [UInt8], depthLimit: Int = JSONDocument.depthLimit) {
        // Callers that need the reason use `JSONDocument`.
        guard let tree = try? JSONDocument(document, depthLimit: depthLimit).tree() else { return nil }
        self = tree
    }

    /// The value at a key, or `null` if this is no object with that key.
    package subscript(key: String) -> JSONTree { members?[Array(key.utf8)] ?? .null }

    package var members: Members? { if case .object(let members) = self { members } else { nil } }
    package var elements: [JSONTree]? { if case .array(let elements) = self { elements } else { nil } }
    package var asString: String? {
        if case .string(let text, _) = self { String(decoding: text, as: UTF8.self) } else { nil }
    }
    package var asLiteral: String? {
        if case .literal(let text) = self { String(decoding: text, as: UTF8.self) } else { nil }
    }
    package var asInteger: Int64? { asLiteral.flatMap { Int64($0) } }

    /// The members of an object in the order of their keys. Other values have none.
    package var sortedMembers: [Members.Element] { members?.sorted { $0.key.lexicographicallyPrecedes($1.key) } ?? [] }

    /// Applies a merge patch (RFC 7386): objects are merged, `null` removes a key, and any other value replaces the
    /// old.
    package func merging(_ patch: JSONTree) -> JSONTree {
        guard let changes = patch.members else { return patch }
        var merged = members ?? [:]
        for (key, change) in changes { merged[key] = change == .null ? nil : (merged[key] ?? .null).merging(change) }
        return .object(merged)
    }

    /// The value as compact JSON with sorted keys.
    package var bytes: [UInt8] {
        var output: [UInt8] = []
        write(to: &output)
        return output
    }

    private func write(to output: inout [UInt8]) {
        switch self {
        case .literal(let text): output += text
        case .string(let text, let spelling):
            if let quoted = spelling.quoted { output += quoted } else { Self.quote(text, to: &output) }
        case .array(let elements):
            output += "[".utf8
            for (index, element) in elements.enumerated() {
                if index > 0 { output += ",".utf8 }
                element.write(to: &output)
            }
            output += "]".utf8
        case .object:
            output += "{".utf8
            for (index, member) in sortedMembers.enumerated() {
                if index > 0 { output += ",".utf8 }
                Self.quote(member.key, to: &output)
                output += ":".utf8
                member.value.write(to: &output)
            }
            output += "}".utf8
        }
    }

    /// The characters that have a short escape, and the letter that follows the backslash.
    static let escapes = Array(zip("\"\\\u{8}\u{C}\n\r\t".utf8, #""\bfnrt"#.utf8))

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
}
