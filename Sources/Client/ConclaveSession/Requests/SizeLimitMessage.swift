import ConclaveCore
import ConclaveWire

/// Builds the error messages for oversized requests and replies. They state the actual size and, if known, the limit.
enum SizeLimitMessage {
    /// Returns the message for a request that exceeds the client's own limit.
    static func forClient(_ bytes: Int, limit: Int) -> String {
        "the request has \(bytes.grouped) bytes, this client sends at most \(limit.grouped) (maximumFrameBytes)"
    }

    /// Returns the message for a request that the server has rejected as too large.
    ///
    /// - Parameter sentBytes: the size of the request. If the server reports a different size, it refers to the
    ///   resulting transaction, which also contains copies of ACLs and identities.
    static func forServer(_ refusal: SizeRefusal, sentBytes: Int) -> String {
        let (length, limit) = (refusal.bytes.grouped, refusal.limit.grouped)
        return refusal.bytes == sentBytes
            ? "the request has \(length) bytes, but the server's limit is \(limit) (jute.maxbuffer)"
            : "the transaction would have \(length) bytes, but the servers' limit is \(limit) (jute.maxbuffer.extrasize)"
    }

    /// Returns the message for a request that exceeds a limit inferred from servers closing the connection.
    static func forInferredLimit(_ bytes: Int, from limit: Int) -> String {
        "the request has \(bytes.grouped) bytes; the servers close the connection on requests of \(limit.grouped) bytes, "
            + "as Apache ZooKeeper does above its jute.maxbuffer"
    }

    /// Returns the hint that is added to a connection loss which a large request may have caused.
    static func connectionLossHint(_ bytes: Int) -> String {
        "a request of \(bytes.grouped) bytes may be longer than the server's jute.maxbuffer"
    }

    static func answer(_ bytes: Int, limit: Int) -> String {
        "the answer has \(bytes.grouped) bytes, this client accepts at most \(limit.grouped) (maximumAnswerBytes)"
    }
}
