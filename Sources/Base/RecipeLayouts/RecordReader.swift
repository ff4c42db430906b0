import ConclaveCore

/// A small JSON parser for the data in recipes' nodes, because this module does not use Foundation. It runs in linear
/// time.
struct RecordReader {
    private static let depthLimit = 16
    private static let escapes: [Unicode.Scalar: UInt16] = [
        "\"": 0x22, "\\": 0x5C, "/": 0x2F, "b": 8, "f": 12, "n": 10, "r": 13, "t": 9,
    ]

    private var rest: ArraySlice<UInt8>

    /// Parses `bytes`. Returns `nil` unless they contain exactly one complete JSON value.
    static func read(_ bytes: [UInt8]) -> JSON? {
        var reader = RecordReader(rest: bytes[...])
        let value = reader.value(depth: 0)
        return reader.rest.allSatisfy { $0 <= 0x20 } ? value : nil
    }

    private mutating func take(_ mark: Unicode.Scalar) -> Bool {
        rest = rest.drop { $0 <= 0x20 }
        guard rest.first == UInt8(ascii: mark) else { return false }
        rest = rest.dropFirst()
        return true
    }

    private mutating func take(while belongs: (UInt8) -> Bool) -> String {
        let run = rest.prefix(while: belongs)
        rest = rest.dropFirst(run.count)
        return String(decoding: run, as: UTF8.self)
    }

    private mutating func value(depth: Int) -> JSON? {
        guard depth < Self.depthLimit else { return nil }
        if take("\"") { return string().map(JSON.string) }
        if take("[") { return members(until: "]", depth: depth).map { .array($0.map(\.value)) } }
        if take("{") { return members(until: "}", depth: depth).map(JSON.object) }
        let word = take(while: { $0 > 0x20 && !",]}".utf8.contains($0) })
        if word == "null" { return JSON.null }
        if let flag = Bool(word) { return .bool(flag) }
        return Int64(word).map(JSON.integer) ?? Double(word).map(JSON.number)
    }

    /// Parses the members of an object or array up to the closing bracket. Array elements get empty keys.
    private mutating func members(until end: Unicode.Scalar, depth: Int) -> [(key: String, value: JSON)]? {
        var members: [(key: String, value: JSON)] = []
        if take(end) { return members }
        repeat {
            var key = ""
            if end == "}" {
                guard take("\""), let name = string(), take(":") else { return nil }
                key = name
            }
            guard let value = value(depth: depth + 1) else { return nil }
            members.append((key, value))
        } while take(",")
        return take(end) ? members : nil
    }

    /// Parses a string whose opening quote has already been consumed.
    private mutating func string() -> String? {
        var units: [UInt16] = []
        while true {
            let run = take(while: { $0 != UInt8(ascii: "\"") && $0 != UInt8(ascii: "\\") })
            if take("\"") { return String(decoding: units, as: UTF16.self) + run }
            guard take("\\"), let letter = rest.popFirst() else { return nil }
            var unit = Self.escapes[Unicode.Scalar(letter)]
            if letter == UInt8(ascii: "u") {
                unit = UInt16(String(decoding: rest.prefix(4), as: UTF8.self), radix: 16)
                rest = rest.dropFirst(4)
            }
            guard let unit else { return nil }
            units.append(contentsOf: run.utf16)
            units.append(unit)
        }
    }
}

extension JSON {
    subscript(key: String) -> JSON { asObject.first { $0.key == key }?.value ?? .null }

    var asObject: [(key: String, value: JSON)] { if case .object(let members) = self { members } else { [] } }
    var asArray: [JSON] { if case .array(let values) = self { values } else { [] } }
    var asString: String? { if case .string(let text) = self { text } else { nil } }
    var asInteger: Int64? { if case .integer(let number) = self { number } else { nil } }
}
