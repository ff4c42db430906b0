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
}

extension ValueCoding where Value: Codable & Sendable {
    /// The JSON coding. Keys are sorted, so that equal values give equal bytes.
    static var json: Self {
        Self {
            try JSONDecoder().decode(Value.self, from: Data($0))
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
