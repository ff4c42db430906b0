import ConclaveCore

/// The state of a connection that has asked for a session on a server that enforces authentication, and has not
/// completed its login.
///
/// SASL starts only after the connect response, and anyone can compute a session's password from its id. But the Java
/// client and kazoo take that response to mean that the session's timeout has restarted, and go on trusting their
/// locks. A server therefore resumes a session in two steps:
///
/// ```
/// connect request ─▶ restart the timeout, for a bounded time only ─▶ connect response
/// last SASL token ─▶ last SASL reply ─▶ move the session, and close its old connection ─▶ further requests
/// ```
///
/// The last SASL reply does not wait for the move. The move can fail, and kazoo takes a connection that closes in
/// place of a SASL reply to mean that its password is wrong.
struct PendingLogin: Sendable {
    /// The time at which the connection is closed.
    let deadline: Instant
    /// The session and the timeout of the connect response, if the session is still on another connection.
    var resumed: (session: SessionID, timeoutMilliseconds: Int32)?
}

/// The logins that are not complete yet, by the slot of their connection.
struct PendingLogins: Sendable {
    private var logins: [Int: PendingLogin] = [:]
    private var slotsOfSession: [SessionID: Set<Int>] = [:]

    var isEmpty: Bool { logins.isEmpty }

    subscript(slot: Int) -> PendingLogin? { logins[slot] }

    /// Starts or restarts the time that a connection has for its login.
    mutating func begin(_ slot: Int, deadline: Instant) {
        logins[slot] = PendingLogin(deadline: deadline, resumed: logins[slot]?.resumed)
    }

    /// Records the connect response that a connection has been sent ahead of its login.
    mutating func resumed(_ session: SessionID, timeoutMilliseconds: Int32, _ slot: Int) {
        logins[slot]?.resumed = (session, timeoutMilliseconds)
        slotsOfSession[session, default: []].insert(slot)
    }

    mutating func end(_ slot: Int) {
        guard !isEmpty, let session = logins.removeValue(forKey: slot)?.resumed?.session else { return }
        slotsOfSession[session]?.remove(slot)
        if slotsOfSession[session]?.isEmpty == true { slotsOfSession[session] = nil }
    }

    /// Returns the slots of the connections that wait to take over a session, sorted.
    func slots(resuming session: SessionID) -> [Int] { isEmpty ? [] : slotsOfSession[session]?.sorted() ?? [] }

    /// Returns the slots of the connections whose time is up, sorted.
    func slots(lateAt now: Instant) -> [Int] { logins.filter { $0.value.deadline <= now }.keys.sorted() }
}
