/// A type whose values can be put into a queue.
///
/// Strings and byte arrays are stored unchanged. A `Codable` type is stored as JSON; it only has to declare the
/// conformance, or be wrapped in ``Coded``. Other types implement the two conversions themselves.
public protocol QueueItem: Sendable {
    /// Decodes an item from a node's data, and throws if the data is invalid.
    init(queueBytes bytes: [UInt8]) throws

    /// Encodes the item as a node's data. The result must fit the server's frame limit, which is 1 MiB by default.
    func queueBytes() throws -> [UInt8]
}

/// The error for data in a queue that cannot be decoded as the expected item type.
public struct InvalidQueueItem: Error, Hashable, Sendable, CustomStringConvertible {
    /// A human-readable explanation that does not quote the data.
    public let description: String

    /// Creates an error with the given explanation.
    public init(_ description: String) { self.description = description }
}

extension QueueItem where Self: Codable {
    /// Decodes the item from JSON.
    public init(queueBytes bytes: [UInt8]) throws { self = try ValueCoding.json.value(bytes) }

    /// The item as JSON, keys sorted so that equal items give equal bytes.
    public func queueBytes() throws -> [UInt8] { try ValueCoding.json.bytes(self) }
}

extension String: QueueItem {
    /// Decodes the string from UTF-8.
    public init(queueBytes bytes: [UInt8]) throws {
        guard let text = String(validating: bytes, as: UTF8.self) else { throw InvalidQueueItem("not UTF-8") }
        self = text
    }

    /// The text as UTF-8.
    public func queueBytes() throws -> [UInt8] { Array(utf8) }
}

extension [UInt8]: QueueItem {
    /// Takes the bytes as they are.
    public init(queueBytes bytes: [UInt8]) throws { self = bytes }

    /// The bytes as they are.
    public func queueBytes() throws -> [UInt8] { self }
}
