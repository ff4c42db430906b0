import ConclaveCore

/// Decides when a server that does not hear its leader must close its clients' connections. A leader applies the same
/// rule to its quorum.
///
/// Curator and kazoo trust their session for as long as their server answers anything, even a read. They send a ping
/// after a third of the session timeout, so the leader may expire a session two thirds of its timeout after this server
/// has last heard that leader. The connection must be closed by then, whether it is served or kept through an election,
/// and however long `conclave.leaderTimeout` is.
struct LeaderContact: Sendable {
    /// When the leader was last heard. It is `.distantFuture` on a server that needs no leader.
    private var heardAt = Instant.distantFuture
    /// The shortest silence that means anything, because the leader has missed a PING.
    private var leastSilenceMilliseconds: Int64 = 0
    /// How long a leader may go on sending after it has stopped hearing this server.
    private var deafMilliseconds: Int64 = 0
    /// No established connection has a shorter session timeout than this.
    private var shortestTimeoutMilliseconds = Int32.max
    /// When the first connection may have to be closed.
    private(set) var deadline = Instant.distantFuture

    /// Starts afresh, because the server has begun to serve.
    /// - Parameters:
    ///   - pingMilliseconds: the longest time between two PINGs of the leader; `nil` if there is no leader.
    ///   - expiresExactly: whether the leader is another server that ends a session as soon as its timeout has passed.
    ///     One more PING can arrive from it although this server's reports are lost.
    mutating func begin(pingMilliseconds: Int64?, expiresExactly: Bool = false, now: Instant) {
        deafMilliseconds = expiresExactly ? pingMilliseconds ?? 0 : 0
        heardAt = pingMilliseconds == nil ? .distantFuture : now
        leastSilenceMilliseconds = pingMilliseconds.map { min($0, Int64(Int32.max)) * 5 / 4 } ?? 0
        deadline = end(of: shortestTimeoutMilliseconds)
    }

    mutating func heard(at moment: Instant) {
        heardAt = max(heardAt, moment)
        deadline = end(of: shortestTimeoutMilliseconds)
    }

    /// Takes a connection with this session timeout into account.
    mutating func add(timeoutMilliseconds: Int32) {
        shortestTimeoutMilliseconds = min(shortestTimeoutMilliseconds, timeoutMilliseconds)
        deadline = end(of: shortestTimeoutMilliseconds)
    }

    mutating func removeAll() { (shortestTimeoutMilliseconds, deadline) = (.max, .distantFuture) }

    /// When a connection with this session timeout must be closed. Five eighths leave the client time to notice.
    func end(of timeoutMilliseconds: Int32) -> Instant {
        guard timeoutMilliseconds < .max else { return .distantFuture }
        let silence = Int64(timeoutMilliseconds) * 5 / 8 - deafMilliseconds
        return heardAt.advanced(byMilliseconds: max(silence, leastSilenceMilliseconds))
    }
}
