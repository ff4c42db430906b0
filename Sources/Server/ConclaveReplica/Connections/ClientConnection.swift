import ConclaveCore
import ConclaveWire

/// Identifies an accepted client connection. Ids are not reused while the server runs.
package struct ConnectionID: Hashable, Comparable, Sendable {
    package let rawValue: UInt64

    package init(rawValue: UInt64) { self.rawValue = rawValue }

    package static func < (left: ConnectionID, right: ConnectionID) -> Bool { left.rawValue < right.rawValue }
}

/// What the server knows about one client connection. Only the ``ConnectionTable`` changes it.
struct ClientConnection: Sendable {
    enum Phase: Sendable, Equatable {
        /// The connection is new. A connect request or a four-letter word must arrive before the deadline.
        case fresh(deadline: Instant)
        /// The client has sent a four-letter word, and waits for the answer. Nothing more is read.
        case command
        /// The session is being created, looked up or moved to this server. Nothing is read meanwhile.
        case creating(SessionID)
        /// The client has its connect response, but gets the session only after a SASL login; see ``PendingLogin``.
        case loggingIn(SessionID)
        case established(SessionID)
        /// The last bytes are being sent; whatever arrives is dropped.
        case closing
    }

    /// Why the connection's next request has to wait.
    enum Delay: Sendable {
        case none
        /// The connection has spent its share of the ``TurnBudget``.
        case untilTurn
        /// The connection waits until all of its outstanding requests are answered.
        case untilAnswered
        /// The connection waits for the next leader to confirm its session; see ``KeptConnection``.
        case untilConfirmed
    }

    let id: ConnectionID
    let peer: String
    /// The peer's address without its port, for the `ip` scheme and for limits per address.
    let peerAddress: String
    let established: WallTime
    var phase: Phase
    var decoder: FrameDecoder
    var credentials: Credentials
    var output = ByteWriter()
    var order = ReplyOrder()
    var share = TurnBudget.Share()
    var delay = Delay.none
    /// Whether back-pressure holds the next request. The socket may still be read to find the pings behind that
    /// request.
    var isHeld = false
    var pings = PingScanner()
    var isReadingPaused = false
    var isQueuedForResume = false
    var isDirty = false
    /// Whether the client is known to have closed its side of the connection, although input may still be unread.
    var isAbandoned = false
    /// Whether all input has been read, up to the end of the stream.
    var hasInputEnded = false
    /// How many received bytes the request throttle is holding, and since when.
    var throttled = (bytes: 0, since: Instant.start)
    /// Whether the client's handshake has the read-only byte, which old clients lack.
    var handshakeHasReadOnly = true
    var sessionTimeoutMilliseconds: Int32 = 0
    /// Before this time, a request would not change the session's expiry, so the session need not be touched.
    var touchedUntil = Instant(nanoseconds: .min)
    var statistics = ConnectionStatistics()

    var isClosing: Bool { if case .closing = phase { true } else { false } }

    var isLoggingIn: Bool { if case .loggingIn = phase { true } else { false } }

    var isKept: Bool { delay == .untilConfirmed }

    /// Whether the connection may outlast its server's role, because no request on it has an unknown outcome.
    var mayBeKept: Bool {
        guard case .established = phase else { return false }
        return order.outstanding == 0 && credentials.isAdmitted && !isAbandoned && !isKept
    }

    /// Whether everything that the client has sent so far is answered.
    var isFinished: Bool { phase != .command && order.outstanding == 0 && !decoder.hasFrame }

    /// While a mebibyte of replies waits for the client, no more of its requests are processed.
    @inline(__always) var hasRoomForReplies: Bool { output.count < 1 << 20 }

    /// Whether pings behind held requests are answered out of order. That is unnecessary if the connection only waits
    /// for the next turn.
    var getsPingsEarly: Bool {
        guard case .established = phase else { return false }
        return credentials.isAdmitted && delay != .untilTurn && hasRoomForReplies
    }

    /// A standalone server answers pings in order, as Apache's does, but lets none wait longer than this for a slow
    /// disk.
    var longestPingWaitMilliseconds: Int64 { Int64(sessionTimeoutMilliseconds) / 10 }

    func pingDeadline(now: Instant) -> Instant { now.advanced(byMilliseconds: longestPingWaitMilliseconds) }

    mutating func takeLatePings(now: Instant, nextDeadline: inout Instant) -> [Request] {
        guard !isClosing, order.hasDeferred else { return [] }
        return order.takePings(afterMilliseconds: longestPingWaitMilliseconds, now: now, nextDeadline: &nextDeadline)
    }

    mutating func nextHeldPing() -> RequestHeader? { pings.next(in: decoder) }

    var session: SessionID? {
        switch phase {
        case .established(let session), .creating(let session), .loggingIn(let session): session
        case .fresh, .command, .closing: nil
        }
    }
}
