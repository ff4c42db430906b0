import ConclaveCore
import ConclaveTree

/// The sessions that only this server knows. They are created and closed without transactions.
///
/// ```
///   created ──▶ local ──▶ ended: by its client, or when its time is over
///                 │
///                 └─ wants an ephemeral node ─▶ upgrading ──▶ global: no longer in here
/// ```
/// A session stops being local as soon as its upgrade begins. If the leader is lost meanwhile, the upgrade's outcome is
/// unknown, and a session must never be both local and global (ZOOKEEPER-3471).
/// Source: ClientProtocol.md, section 12; QuorumProtocol.md, section 8.
struct LocalSessions: Sendable {
    private(set) var expiry: SessionExpiry
    /// The sessions that are becoming global, each with the cxid of the request that triggered the upgrade.
    private var upgrading: [SessionID: Int32] = [:]
    /// Recently ended global sessions, which a leader must not mistake for other servers' local sessions.
    var endedElsewhere = EndedSessions()

    init(_ options: ServerOptions) { expiry = SessionExpiry(bucketMilliseconds: options.expiryBucketMilliseconds) }

    var isEmpty: Bool { expiry.count == 0 }
    var count: Int { expiry.count }

    func contains(_ session: SessionID) -> Bool { !isEmpty && expiry.contains(session) }

    func isUpgrading(_ session: SessionID) -> Bool { !upgrading.isEmpty && upgrading[session] != nil }

    /// Whether the session id is in use.
    func isTaken(_ session: SessionID) -> Bool { contains(session) || isUpgrading(session) }

    // MARK: Time

    var nextDeadline: Instant? { expiry.nextDeadline }

    /// Returns a local session's timeout; `nil` if the session is not local.
    func timeoutMilliseconds(of session: SessionID) -> Int32? {
        expiry.timeoutMilliseconds(of: session).map { Int32(clamping: $0) }
    }

    /// Adds a session, or restarts its timeout.
    mutating func add(_ session: SessionID, timeoutMilliseconds: Int32, now: Instant) {
        expiry.add(session, timeoutMilliseconds: Int64(timeoutMilliseconds), now: now)
    }

    mutating func touch(_ session: SessionID, now: Instant) { expiry.touch(session, now: now) }

    mutating func extendUnproven(_ session: SessionID, extraMilliseconds: Int64, now: Instant) -> Bool {
        expiry.extendUnproven(session, extraMilliseconds: extraMilliseconds, now: now)
    }

    mutating func remove(_ session: SessionID) { expiry.remove(session) }

    /// Removes and returns the expired sessions, sorted.
    mutating func expire(now: Instant) -> [SessionID] { expiry.expire(now: now) }

    /// Restarts every session's timeout, because clients could not reach the server while it was not serving.
    mutating func restart(now: Instant) { expiry.restart(now: now) }

    // MARK: Becoming global

    /// Removes a session from the local sessions because it is becoming global.
    ///
    /// - Parameter request: the cxid of the triggering write, by whose reply the global session must exist; `nil` if
    ///   this server is the leader and already knows the session.
    mutating func upgrade(_ session: SessionID, for request: Int32?) {
        expiry.remove(session)
        if let request { upgrading[session] = request }
    }

    /// Returns the cxid of the request that triggered a session's pending upgrade.
    func upgradingRequest(of session: SessionID) -> Int32? { upgrading.isEmpty ? nil : upgrading[session] }

    /// Records that a session's upgrade has succeeded or failed.
    mutating func upgraded(_ session: SessionID) { if !upgrading.isEmpty { upgrading[session] = nil } }

    mutating func forgetUpgrades() { upgrading = [:] }
}

/// The 16,384 most recently ended global sessions.
struct EndedSessions: Sendable {
    static let limit = 16_384

    private var known: Set<SessionID> = []
    private var order = RingBuffer<SessionID>()

    func contains(_ session: SessionID) -> Bool { known.contains(session) }

    mutating func insert(_ session: SessionID) {
        guard known.insert(session).inserted else { return }
        order.append(session)
        if order.count > Self.limit, let oldest = order.popFirst() { known.remove(oldest) }
    }
}
