// JSON and `Data` need Foundation.
#if canImport(FoundationEssentials)
import FoundationEssentials
#else
import Foundation
#endif

/// Converts values to and from the bytes of a node. Conformances are looked up at run time, so a type has the same
/// encoding even where generic code knows it only as `Codable`.
struct ValueCoding<Value>: Sendable {
    /// The type's conversions, which know nothing of defaults.
    let read: @Sendable ([UInt8]) throws -> Value
    let write: @Sendable (Value) throws -> [UInt8]
    /// The values of the fields that stored JSON lacks. Only a live setting has them.
    var defaults: DefaultFields?

    /// Encodes a value. `Codable` leaves out a field that is `nil`, which would then be read as its default, so such a
    /// field is written as `null`.
    func bytes(_ value: Value) throws -> [UInt8] {
        let bytes = try write(value)
        guard let filled = defaults?.completeWithNulls(bytes), filled != bytes else { return bytes }
        // A hand-written map or enum has no fields, and its decoder says so by refusing the nulls.
        return (try? self.value(filled)) == nil && (try? self.value(bytes)) != nil ? bytes : filled
    }

    /// Decodes a value. A `DecodingError` keeps its case and its keys, and its description also names `place`.
    func decode(_ bytes: [UInt8], in place: @autoclosure () -> String) throws -> Value {
        do {
            return try value(bytes)
        } catch let error as Swift.DecodingError {
            throw error.naming(place())
        }
    }
}

extension Swift.DecodingError {
    func naming(_ place: String) -> Self {
        func named(_ context: Context) -> Context {
            Context(
                codingPath: context.codingPath, debugDescription: "In \(place): \(context.debugDescription)",
                underlyingError: context.underlyingError)
        }
        return switch self {
        case .typeMismatch(let type, let context): .typeMismatch(type, named(context))
        case .valueNotFound(let type, let context): .valueNotFound(type, named(context))
        case .keyNotFound(let key, let context): .keyNotFound(key, named(context))
        case .dataCorrupted(let context): .dataCorrupted(named(context))
        @unknown default: self
        }
    }
}

/// Returns whether a value is stored unchanged, so that it has no fields even if its bytes are JSON.
func isRawBytes(_ value: some Any) -> Bool { value is String || value is [UInt8] || value is Data }

/// Encodes a value as JSON. Keys are sorted, so that equal values give equal bytes.
func standardJSON(of value: some Encodable) throws -> [UInt8] {
    let encoder = JSONEncoder()
    encoder.outputFormatting = [.sortedKeys, .withoutEscapingSlashes]
    return Array(try encoder.encode(value))
}

/// Returns whether `JSONDecoder` accepts a document. It does not check the values that a type leaves unread.
func isAcceptedByJSONDecoder(_ document: [UInt8]) -> Bool {
    struct Anything: Decodable {
        init(from decoder: any Decoder) {}
    }
    // The error is the answer.
    return (try? JSONDecoder().decode(Anything.self, from: Data(document))) != nil
}

/// Decodes a date from seconds since 2001, which is how `Codable` writes it, or from ISO 8601 text.
@Sendable private func decodeDate(from decoder: any Decoder) throws -> Date {
    do {
        return try Date(from: decoder)
    } catch Swift.DecodingError.typeMismatch {
        let container = try decoder.singleValueContainer()
        guard let date = Date(typed: try container.decode(String.self)) else {
            throw Swift.DecodingError.dataCorruptedError(
                in: container, debugDescription: "Expected an ISO 8601 date such as 2027-03-01T09:30:00Z.")
        }
        return date
    }
}

extension ValueCoding where Value: Codable & Sendable {
    /// The JSON coding for values that programs exchange.
    static var json: Self {
        Self {
            let decoder = JSONDecoder()
            decoder.dateDecodingStrategy = .custom(decodeDate)
            return try decoder.decode(Value.self, from: Data($0))
        } write: {
            try standardJSON(of: $0)
        }
    }

    /// The type's ``QueueItem`` coding if it conforms. Otherwise `Data` is stored unchanged, and other types as JSON.
    static var codableItem: Self { (Value.self as? any QueueItem.Type)?.itemCoding as? Self ?? data ?? json }

    /// The type's ``ConfigurationValue`` coding if it conforms. Otherwise `Data` is stored unchanged, and other types
    /// as JSON.
    static var codableConfiguration: Self {
        (Value.self as? any ConfigurationValue.Type)?.configurationCoding as? Self ?? data ?? typedJSON
    }

    private static var data: Self? {
        ValueCoding<Data> {
            Data($0)
        } write: {
            Array($0)
        } as? Self
    }
}

extension ValueCoding where Value: QueueItem {
    static var item: Self {
        Self {
            try Value(queueBytes: $0)
        } write: {
            try $0.queueBytes()
        }
    }
}

extension ValueCoding where Value: ConfigurationValue {
    static var configuration: Self {
        Self {
            try Value(configurationBytes: $0)
        } write: {
            try $0.configurationBytes()
        }
    }
}

extension QueueItem {
    fileprivate static var itemCoding: Any { ValueCoding<Self>.item }
}

extension ConfigurationValue {
    fileprivate static var configurationCoding: Any { ValueCoding<Self>.configuration }
}
