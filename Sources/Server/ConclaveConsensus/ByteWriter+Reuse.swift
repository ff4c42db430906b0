import ConclaveCore

extension ByteWriter {
    /// Empties the writer for the next batch of packets. This allocates nothing if the previous batch had a similar
    /// size and has been released. A much larger buffer is freed, because queue limits count bytes, not capacity.
    mutating func reset(expecting count: Int) {
        guard (count...4 * count + 64).contains(bytes.capacity) else { return self = ByteWriter(capacity: count) }
        bytes.removeAll(keepingCapacity: true)
    }
}
