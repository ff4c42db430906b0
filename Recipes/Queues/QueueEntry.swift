/// A snapshot of one item in a queue.
public struct QueueEntry: Hashable, Sendable {
    /// The name of the item's node.
    public let name: String
    /// The item's bytes.
    public let bytes: [UInt8]
    /// How many times the item has been delivered to a consumer.
    public let deliveries: Int
    /// When the item was put, in milliseconds since 1970 by the server's clock.
    public let sinceMilliseconds: Int64
    /// The item's priority, or its due time in milliseconds since 1970; `nil` in a FIFO queue.
    public let rank: Int64?
    /// The identity of the consumer that has claimed the item; `nil` if the item is free.
    public let consumer: String?
}
