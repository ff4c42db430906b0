import ConclaveCore

#if canImport(FoundationEssentials)
import FoundationEssentials
#else
import Foundation
#endif

// The values that have no fields of their own, and the ways in which people type them.

extension TreeDecoder {
    /// The types that `JSONDecoder` reads, so that its rules for them apply unchanged. A time zone, a locale and a
    /// calendar are encoded as objects, but their keys must not be mixed with those of a default.
    private static let leafTypes: Set<ObjectIdentifier> = {
        let types: [Any.Type] = [
            Bool.self, String.self, Double.self, Float.self, Int.self, Int8.self, Int16.self, Int32.self, Int64.self,
            Int128.self, UInt.self, UInt8.self, UInt16.self, UInt32.self, UInt64.self, UInt128.self, Decimal.self,
            URL.self, Data.self, TimeZone.self, Locale.self, Calendar.self,
        ]
        return Set(types.map(ObjectIdentifier.init))
    }()

    static func isLeaf(_ type: Any.Type) -> Bool { leafTypes.contains(ObjectIdentifier(type)) }

    /// Decodes a value that has no fields. Returns `nil` for a type that decodes itself.
    func leaf<Value: Decodable>(_ type: Value.Type) throws -> Value? {
        if type == Date.self { return try date() as? Value }
        if type == Duration.self { return try duration() as? Value }
        guard Self.isLeaf(type) else { return nil }
        if let value = document.plain(type, at: index) { return value }
        do {
            return try JSONDecoder().decode(type, from: Data(tree.bytes))
        } catch Swift.DecodingError.dataCorrupted {
            throw Swift.DecodingError.dataCorrupted(context(requiring: "a valid \(type)"))
        } catch {
            throw mismatch(type)
        }
    }

    private func date() throws -> Date {
        let requirement = #"a Date such as "2027-03-01" or "2027-03-01T09:30:00Z""#
        guard let text = tree.asString else {
            do { return try Date(from: self) } catch { throw mismatch(Date.self, requiring: requirement) }
        }
        guard let date = Date(typed: text) else {
            throw Swift.DecodingError.dataCorrupted(context(requiring: requirement))
        }
        return date
    }

    private func duration() throws -> Duration {
        if tree.elements != nil { return try Duration(from: self) }
        if let duration = tree.asString.flatMap(Duration.init(typed:)) { return duration }
        throw mismatch(
            Duration.self, requiring: #"a Duration such as "30s", in quotes and with the unit ms, s, m, h or d"#)
    }
}

extension JSONDocument {
    func isNull(at index: Int) -> Bool {
        tokens[index].kind == .literal && text[tokens[index].content.lowerBound] == UInt8(ascii: "n")
    }

    /// Reads the most common values without the cost of a decoder. Returns `nil` for all others, and for errors.
    func plain<Value>(_ type: Value.Type, at index: Int) -> Value? {
        switch tokens[index].kind {
        case .array, .object: return nil
        case .string:
            if type == String.self { return string(at: index) as? Value }
            return type == URL.self ? URL(string: string(at: index)).flatMap { $0 as? Value } : nil
        case .literal:
            let text = string(at: index)
            if type == Int.self { return Int(text).flatMap { $0 as? Value } }
            if type == Bool.self { return Bool(text).flatMap { $0 as? Value } }
            if type == Double.self { return Double(text).flatMap { $0.isNormal || text == "0" ? $0 as? Value : nil } }
            if type == Float.self { return Float(text).flatMap { $0.isNormal || text == "0" ? $0 as? Value : nil } }
            return TreeDecoder.isLeaf(type) ? (type as? any FixedWidthInteger.Type)?.init(text) as? Value : nil
        }
    }
}

extension Date {
    init?(typed text: String) {
        guard let seconds = TimestampText.seconds(text) else { return nil }
        self.init(timeIntervalSince1970: seconds)
    }
}

extension Duration {
    /// The tool's options take a bare number as seconds, but the author of a setting may as well mean milliseconds.
    fileprivate init?(typed text: String) {
        guard text.last?.isLetter == true, let duration = WrittenDuration.parse(text) else { return nil }
        // Less than a millisecond would silently become zero.
        guard duration > .zero || !text.contains(where: { $0.isNumber && $0 != "0" }) else { return nil }
        self = duration
    }
}

extension JSONTree {
    /// Whether this is a duration with a unit, such as `"30s"`.
    var isTypedDuration: Bool { asString.flatMap(Duration.init(typed:)) != nil }

    /// The same value with a unit, if this is a duration as `Codable` writes it, and the text would be exact.
    var asTypedDuration: JSONTree? {
        guard elements?.count == 2, let duration = try? ValueCoding<Duration>.json.value(bytes) else { return nil }
        let text = WrittenDuration.text(of: duration)
        return Duration(typed: text) == duration ? .string(Array(text.utf8)) : nil
    }

    /// A form that is the same for a value as it was typed and as `Codable` writes it again.
    var meaning: JSONTree {
        func number(_ text: String) -> JSONTree {
            .literal(Array((Int(text)?.description ?? Decimal(string: text)?.description ?? text).utf8))
        }
        if let members { return .object(members.filter { $0.value != .null }.mapValues(\.meaning)) }
        if let elements { return .array(elements.map(\.meaning)) }
        guard let text = asString else { return asLiteral.map(number) ?? self }
        if let date = Date(typed: text) { return number("\(date.timeIntervalSinceReferenceDate)") }
        if let id = UUID(uuidString: text) { return .string(Array(id.uuidString.utf8)) }
        // A duration can always be encoded.
        return Duration(typed: text).flatMap { try? JSONTree(ValueCoding.json.bytes($0)) } ?? self
    }
}
