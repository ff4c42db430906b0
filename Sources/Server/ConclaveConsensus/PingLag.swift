import ConclaveCore

/// The data of a PING from a server that is itself out of touch: a leader with its quorum, or a relay with its leader.
///
/// Without it, the learners in a minority would go on hearing their leader until that server gives up its role. The data
/// is `int milliseconds`, by which the learner dates back what it hears. Apache's servers ignore it.
enum PingLag {
    /// A shorter lag is ordinary delay, and is not sent.
    private static let leastMilliseconds: Int64 = 250

    static func data(milliseconds: Int64) -> [UInt8]? {
        guard milliseconds >= leastMilliseconds else { return nil }
        var writer = ByteWriter(capacity: 4)
        writer.writeInt32(Int32(clamping: milliseconds))
        return writer.bytes
    }

    static func milliseconds(in data: [UInt8]?) -> Int64 {
        guard let data else { return 0 }
        var reader = ByteReader(data)
        // Data that is too short reports no lag, like a PING without data.
        return Int64(max(0, (try? reader.readInt32()) ?? 0))
    }
}
