/// A type that chooses its own bytes as a queue's item or an agreement's change.
///
/// A `Codable` type needs no conformance, and is stored as JSON. Strings, byte arrays and `Data` are stored unchanged.
public protocol QueueItem: Sendable {
    /// Decodes an item from a node's data, and throws if the data is invalid.
    init(queueBytes bytes: [UInt8]) throws

    /// Encodes the item as a node's data. The result must fit the server's frame limit, which is 1 MiB by default.
    func queueBytes() throws -> [UInt8]
}

extension QueueItem where Self: Codable {
    /// Decodes the item from JSON.
    public init(queueBytes bytes: [UInt8]) throws { self = try ValueCoding.json.value(bytes) }

    /// The item as JSON, keys sorted so that equal items give equal bytes.
    public func queueBytes() throws -> [UInt8] { try ValueCoding.json.bytes(self) }
}

extension String: QueueItem {
    /// Decodes the string from UTF-8.
    public init(queueBytes bytes: [UInt8]) throws { try self.init(configurationBytes: bytes) }

    /// The text as UTF-8.
    public func queueBytes() throws -> [UInt8] { Array(utf8) }
}

extension [UInt8]: QueueItem {
    /// Takes the bytes as they are.
    public init(queueBytes bytes: [UInt8]) throws { self = bytes }

    /// The bytes as they are.
    public func queueBytes() throws -> [UInt8] { self }
}
