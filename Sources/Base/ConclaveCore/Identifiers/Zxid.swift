/// The position of a transaction in the total order of an ensemble.
///
/// The upper 32 bits are the leader's epoch, and the lower 32 bits are a counter that restarts in each epoch. A
/// standalone server uses epoch 0. As in the protocol, zxids are compared as signed numbers.
public struct Zxid: RawRepresentable, Hashable, Comparable, Sendable {
    /// The number as it travels on the wire, 8 bytes big-endian.
    public let rawValue: Int64

    /// Creates a zxid from its wire representation.
    @inlinable
    public init(rawValue: Int64) { self.rawValue = rawValue }

    /// Creates a zxid from an epoch and a counter.
    package init(epoch: UInt32, counter: UInt32) {
        rawValue = Int64(bitPattern: UInt64(epoch) << 32 | UInt64(counter))
    }

    /// The zxid that precedes every transaction.
    package static let zero = Zxid(rawValue: 0)

    /// The epoch of the leader that proposed the transaction.
    public var epoch: UInt32 { UInt32(truncatingIfNeeded: rawValue >> 32) }

    /// The transaction's sequence number within its epoch.
    public var counter: UInt32 { UInt32(truncatingIfNeeded: rawValue) }

    /// The zxid after this one in the same epoch, or `nil` when the counter is used up.
    ///
    /// The last counter value is never given out, so that a leader steps down before it wraps (ZOOKEEPER-1277).
    package var successor: Zxid? {
        counter >= UInt32.max - 1 ? nil : Zxid(rawValue: rawValue + 1)
    }

    /// Returns whether `next` can directly follow this zxid in a log without a gap. It must be either the next number
    /// or the first transaction of a later epoch.
    package func isFollowed(by next: Zxid) -> Bool {
        next.rawValue == rawValue &+ 1 || (next > self && next.epoch != epoch && next.counter == 1)
    }

    /// Compares as the protocol does, as signed numbers.
    @inlinable
    public static func < (left: Zxid, right: Zxid) -> Bool { left.rawValue < right.rawValue }
}

extension Zxid: CustomStringConvertible {
    /// The zxid in hexadecimal with a `0x` prefix, as Apache ZooKeeper prints it.
    public var description: String { "0x" + String(UInt64(bitPattern: rawValue), radix: 16) }
}
