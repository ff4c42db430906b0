/// The id of a client's session, assigned by the server that created the session.
///
/// It is an opaque 64-bit value. Ids with the top bit set are valid, and come from servers with an id above 127.
public struct SessionID: RawRepresentable, Hashable, Sendable {
    /// The number as it travels on the wire; 0 stands for "no session".
    public let rawValue: Int64

    /// Creates an id from its wire representation.
    @inlinable
    public init(rawValue: Int64) { self.rawValue = rawValue }

    /// The absence of a session. A client sends this to request a new session, and it is the owner of every
    /// non-ephemeral node.
    public static let none = SessionID(rawValue: 0)
}

extension SessionID: Comparable {
    /// Orders ids as unsigned numbers, so that output can be sorted deterministically.
    public static func < (left: SessionID, right: SessionID) -> Bool {
        UInt64(bitPattern: left.rawValue) < UInt64(bitPattern: right.rawValue)
    }
}

extension SessionID: CustomStringConvertible {
    /// The id in hexadecimal with a `0x` prefix, as Apache ZooKeeper prints it.
    public var description: String { "0x" + String(UInt64(bitPattern: rawValue), radix: 16) }
}
