import ConclaveCore

/// The state of a connection that has asked for a session on a server that enforces authentication, and has not
/// completed its login.
///
/// SASL starts only after the connect response, and anyone can compute a session's password from its id. A server
/// therefore resumes a session in two steps, of which only the second has an effect on the session:
///
/// ```
/// connect request ─▶ sync with the leader ─▶ look the session up ─▶ connect response, or "expired"
/// last SASL token ─▶ revalidate: restart the timeout, move the session, close its old connection ─▶ last SASL reply
/// ```
///
/// The last SASL reply must wait for the revalidation. On that reply, Conclave's clients of every release conclude
/// that the leader has restarted the session's timeout, and go on trusting their locks.
struct PendingLogin: Sendable {
    /// The last reply of a successful SASL login.
    struct Reply: Sendable {
        let request: Request
        let token: [UInt8]?
        /// The session timeout that the client was told in the connect response.
        let timeoutMilliseconds: Int32
    }

    /// The time at which the connection is closed.
    let deadline: Instant
    /// The reply that waits for the revalidation, or `nil` if the client has not logged in yet.
    var reply: Reply?
}
