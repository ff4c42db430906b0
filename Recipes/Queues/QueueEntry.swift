/// A snapshot of one item in a queue.
public struct QueueEntry: Hashable, Sendable {
    /// The name of the item's node.
    public let name: String
    /// The item's bytes.
    public let bytes: [UInt8]
    /// How many times the item has been delivered to a consumer. For a dead letter, it is the original item's count.
    public let deliveries: Int
    /// When the item was put or last returned from a pause, in milliseconds since 1970 by the server's clock.
    package let sinceMilliseconds: Int64
    /// The item's priority, or its due time in milliseconds since 1970; `nil` in a FIFO queue.
    public let rank: Int64?
    /// The identity of the consumer that has claimed the item; `nil` if the item is free.
    public internal(set) var consumer: String?
    /// When that consumer claimed the item, in milliseconds since 1970 by the server's clock.
    package internal(set) var claimedMilliseconds: Int64?
    /// When the item's pause ends, in milliseconds since 1970; `nil` if the item is not paused.
    package internal(set) var retryMilliseconds: Int64?
    /// The name that a dead letter had in its queue, by which the log knows it.
    public internal(set) var originalName: String?
    /// Why the last delivery of a paused item or a dead letter failed, in the words of the log and in at most 512
    /// bytes.
    public internal(set) var lastFailure: String?
    /// When that delivery failed, in milliseconds since 1970 by the consumer's clock.
    package internal(set) var failedMilliseconds: Int64?
}
