import ConclaveCore

/// A type that chooses its own bytes as a configuration, a shared value or a cached node.
///
/// A `Codable` type needs no conformance, and is stored as JSON. Strings, byte arrays and `Data` are stored unchanged.
public protocol ConfigurationValue: Sendable {
    /// Decodes a value from a node's data, and throws if the data is invalid.
    init(configurationBytes bytes: [UInt8]) throws

    /// Encodes the value as a node's data. The result must fit the server's frame limit, which is 1 MiB by default.
    func configurationBytes() throws -> [UInt8]
}

extension ConfigurationValue {
    /// Encodes one of the recipes' own records. That is not expected to fail, and a failure is reported as
    /// `marshallingError`.
    func bytes(for path: String) throws(ZooKeeperError) -> [UInt8] {
        do {
            return try configurationBytes()
        } catch {
            throw ZooKeeperError(.marshallingError, path: path, underlying: error)
        }
    }
}

/// The error for data that cannot be decoded as the expected configuration type.
public struct InvalidConfiguration: Error, Hashable, Sendable, CustomStringConvertible {
    /// A human-readable explanation that does not quote the data.
    public let description: String

    /// Creates an error with the given explanation.
    public init(_ description: String) { self.description = description }
}

extension ConfigurationValue where Self: Codable {
    /// Decodes the value from JSON, which may have comments, ISO 8601 dates and durations such as `"30s"`.
    public init(configurationBytes bytes: [UInt8]) throws { self = try ValueCoding.typedJSON.value(bytes) }

    /// The value as JSON, keys sorted so that equal values give equal bytes.
    public func configurationBytes() throws -> [UInt8] { try ValueCoding.json.bytes(self) }
}

extension String: ConfigurationValue {
    /// Decodes the string from UTF-8.
    public init(configurationBytes bytes: [UInt8]) throws {
        guard let text = String(validating: bytes, as: UTF8.self) else { throw InvalidConfiguration("not UTF-8") }
        self = text
    }

    /// The text as UTF-8.
    public func configurationBytes() throws -> [UInt8] { Array(utf8) }
}

extension [UInt8]: ConfigurationValue {
    /// Takes the bytes as they are.
    public init(configurationBytes bytes: [UInt8]) throws { self = bytes }

    /// The bytes as they are.
    public func configurationBytes() throws -> [UInt8] { self }
}
