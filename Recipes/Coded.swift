/// Wraps any `Codable` value for use as a configuration, a queue item or an agreement's change, without a further
/// conformance.
///
/// ```swift
/// let maintenance = SharedConfiguration<Coded<Bool>>(ensemble, at: "/config/maintenance")
/// try await maintenance.publish(true)
/// try await DistributedQueue<Coded<[String: Int]>>(ensemble, at: "/queues/orders").put(Coded(["apples": 3]))
/// ```
///
/// The wrapper does not affect the stored bytes. `Data` is stored unchanged, a type that conforms to ``QueueItem`` or
/// ``ConfigurationValue`` uses that encoding, and all other types use JSON. So programs with and without the wrapper
/// can share a path.
@dynamicMemberLookup
public struct Coded<Content: Codable & Sendable>: Sendable {
    /// The wrapped value.
    public var content: Content

    /// Wraps a value.
    public init(_ content: Content) { self.content = content }

    /// Reads a property of the wrapped value.
    public subscript<Member>(dynamicMember member: KeyPath<Content, Member>) -> Member { content[keyPath: member] }
}

extension Coded: QueueItem {
    /// Decodes the value from the bytes of a queue item.
    public init(queueBytes bytes: [UInt8]) throws { content = try ValueCoding.codableItem.value(bytes) }

    /// Encodes the value as a queue item.
    public func queueBytes() throws -> [UInt8] { try ValueCoding.codableItem.bytes(content) }
}

extension Coded: ConfigurationValue {
    /// Decodes the value from the bytes of a configuration.
    public init(configurationBytes bytes: [UInt8]) throws {
        content = try ValueCoding.codableConfiguration.value(bytes)
    }

    /// Encodes the value as a configuration.
    public func configurationBytes() throws -> [UInt8] { try ValueCoding.codableConfiguration.bytes(content) }
}

extension Coded: Equatable where Content: Equatable {}
extension Coded: Hashable where Content: Hashable {}

extension Coded: ExpressibleByBooleanLiteral where Content: ExpressibleByBooleanLiteral {
    /// Wraps a literal.
    public init(booleanLiteral value: Content.BooleanLiteralType) { content = Content(booleanLiteral: value) }
}

extension Coded: ExpressibleByIntegerLiteral where Content: ExpressibleByIntegerLiteral {
    /// Wraps a literal.
    public init(integerLiteral value: Content.IntegerLiteralType) { content = Content(integerLiteral: value) }
}

extension Coded: ExpressibleByFloatLiteral where Content: ExpressibleByFloatLiteral {
    /// Wraps a literal.
    public init(floatLiteral value: Content.FloatLiteralType) { content = Content(floatLiteral: value) }
}
