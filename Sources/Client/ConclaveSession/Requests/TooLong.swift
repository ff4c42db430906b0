import ConclaveCore
import ConclaveWire

/// The sentences for what is longer than one side takes it: always with both numbers.
enum TooLong {
    /// This client's own limit.
    static func forClient(_ bytes: Int, limit: Int) -> String {
        "the request has \(bytes.grouped) bytes, this client sends at most \(limit.grouped) (maximumFrameBytes)"
    }

    /// The server has said so.
    ///
    /// - Parameter sentBytes: how long the request was. If the server names another length, the request would have become a
    ///   transaction of that length: with access control lists and identities copied into it.
    static func forServer(_ refusal: SizeRefusal, sentBytes: Int) -> String {
        let (length, limit) = (refusal.bytes.grouped, refusal.limit.grouped)
        return refusal.bytes == sentBytes
            ? "the request has \(length) bytes, the server takes \(limit) (jute.maxbuffer)"
            : "the transaction would have \(length) bytes, the servers take \(limit) (jute.maxbuffer.extrasize)"
    }

    /// Servers have closed the connection instead of saying so.
    static func forSilentServer(_ bytes: Int, from limit: Int) -> String {
        "the request has \(bytes.grouped) bytes; the servers close the connection on requests of \(limit.grouped) bytes, "
            + "as Apache ZooKeeper does above its jute.maxbuffer"
    }

    /// What a lost connection may mean.
    static func perhaps(_ bytes: Int) -> String {
        "a request of \(bytes.grouped) bytes may be longer than the server's jute.maxbuffer"
    }

    static func answer(_ bytes: Int, limit: Int) -> String {
        "the answer has \(bytes.grouped) bytes, this client takes at most \(limit.grouped) (maximumAnswerBytes)"
    }
}
