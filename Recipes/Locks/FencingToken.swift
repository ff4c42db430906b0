public import ConclaveCore

/// A number that increases with each grant. Pass it to the resource that a lock protects, so that the resource can
/// reject late writes of earlier holders.
///
/// Record it in the storage before the first read, and send it with every write; ``FenceGuard`` explains why.
///
/// The token is the zxid of the transaction that created the holder's node, as an unsigned 64-bit number. It is unique
/// in an ensemble, never reused, and greater than the token of every earlier grant of the same lock or election (S2 in
/// `docs/reference/Safety.md`). A reader's token is below that of every later writer. Do not compare tokens from
/// different ensembles, or from before and after an ensemble's data was wiped.
public struct FencingToken: RawRepresentable, Hashable, Sendable {
    /// The number. For a token that an ensemble has given, `Int64(rawValue)` fits a signed 64-bit column.
    public let rawValue: UInt64

    /// Creates a token from its number, for example one that a resource received with a request.
    public init(rawValue: UInt64) { self.rawValue = rawValue }

    /// The token of a node created by this transaction.
    public init(_ zxid: Zxid) { rawValue = UInt64(bitPattern: zxid.rawValue) }

    /// The zxid of the transaction that created the holder's node.
    package var zxid: Zxid { Zxid(rawValue: Int64(bitPattern: rawValue)) }
}

extension FencingToken: Comparable {
    /// Orders by the number: the smaller token is the older grant.
    public static func < (left: FencingToken, right: FencingToken) -> Bool { left.rawValue < right.rawValue }
}

extension FencingToken: LosslessStringConvertible {
    /// Parses a token from the decimal form that ``description`` returns.
    public init?(_ description: String) {
        guard let rawValue = UInt64(description) else { return nil }
        self.rawValue = rawValue
    }

    /// The number in decimal, the form to put into a header, a column or an environment variable.
    public var description: String { String(rawValue) }
}

extension FencingToken: Codable {
    /// Decodes a token from a single number.
    public init(from decoder: any Decoder) throws {
        rawValue = try decoder.singleValueContainer().decode(UInt64.self)
    }

    /// Encodes the token as a single number.
    public func encode(to encoder: any Encoder) throws {
        var container = encoder.singleValueContainer()
        try container.encode(rawValue)
    }
}
