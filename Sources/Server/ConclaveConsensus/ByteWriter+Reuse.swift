import ConclaveCore

extension ByteWriter {
    /// Begins the next batch of packets. That allocates nothing if the last batch was of a similar size and has been released.
    /// A much larger buffer is let go: the limits of queues count bytes, not capacity.
    mutating func reset(expecting count: Int) {
        guard (count...4 * count + 64).contains(bytes.capacity) else { return self = ByteWriter(capacity: count) }
        bytes.removeAll(keepingCapacity: true)
    }
}
