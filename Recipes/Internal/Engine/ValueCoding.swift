// JSON and `Data` need Foundation.
#if canImport(FoundationEssentials)
import FoundationEssentials
#else
import Foundation
#endif

/// Converts values to and from the bytes of a node. Conformances are looked up at run time, so a type has the same
/// encoding even where generic code knows it only as `Codable`.
struct ValueCoding<Value>: Sendable {
    let value: @Sendable ([UInt8]) throws -> Value
    let bytes: @Sendable (Value) throws -> [UInt8]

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
    fileprivate func naming(_ place: String) -> Self {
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
        guard let seconds = TimestampText.seconds(try container.decode(String.self)) else {
            throw Swift.DecodingError.dataCorruptedError(
                in: container, debugDescription: "Expected an ISO 8601 date such as 2027-03-01T09:30:00Z.")
        }
        return Date(timeIntervalSince1970: seconds)
    }
}

extension ValueCoding where Value: Codable & Sendable {
    /// The JSON coding. Keys are sorted, so that equal values give equal bytes.
    static var json: Self {
        Self {
            let decoder = JSONDecoder()
            decoder.dateDecodingStrategy = .custom(decodeDate)
            return try decoder.decode(Value.self, from: Data($0))
        } bytes: {
            let encoder = JSONEncoder()
            encoder.outputFormatting = [.sortedKeys, .withoutEscapingSlashes]
            return Array(try encoder.encode($0))
        }
    }

    /// The type's ``QueueItem`` coding if it conforms. Otherwise `Data` is stored unchanged, and other types as JSON.
    static var codableItem: Self { (Value.self as? any QueueItem.Type)?.itemCoding as? Self ?? ordinary }

    /// The type's ``ConfigurationValue`` coding if it conforms. Otherwise `Data` is stored unchanged, and other types
    /// as JSON.
    static var codableConfiguration: Self {
        (Value.self as? any ConfigurationValue.Type)?.configurationCoding as? Self ?? ordinary
    }

    private static var ordinary: Self {
        ValueCoding<Data> {
            Data($0)
        } bytes: {
            Array($0)
        } as? Self ?? json
    }
}

extension ValueCoding where Value: QueueItem {
    static var item: Self {
        Self {
            try Value(queueBytes: $0)
        } bytes: {
            try $0.queueBytes()
        }
    }
}

extension ValueCoding where Value: ConfigurationValue {
    static var configuration: Self {
        Self {
            try Value(configurationBytes: $0)
        } bytes: {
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
