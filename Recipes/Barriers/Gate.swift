public import ConclaveClient
public import ConclaveCore

/// A gate at which all clients wait while it is closed.
///
/// ```swift
/// let migration = Gate(client, at: "/gates/migration")
/// try await migration.close()
/// …
/// try await migration.pass()                  // in other programs: returns when it is open
/// ```
///
/// - **Guarantee**: `pass` returns only after the gate was open at some moment. Waiters may miss a gate that opens only
///   briefly.
/// - **Layout**: the node exists while the gate is closed, as in Curator's `DistributedBarrier` and kazoo's `Barrier`.
/// - **Session loss**: waiters throw. With an `EnsembleClient`, waiters instead keep waiting on the next session. The
///   gate stays as it is, unless it was closed with `whileSessionLasts`.
/// - **Cancellation** and deadlines end waiting; nothing is left behind. If a call that closes or opens the gate is
///   cancelled, its outcome is unknown.
/// - **Cost**: see `docs/reference/RecipeCosts.md`.
/// - **Source**: the barrier recipe of ZooKeeper's documentation.
public struct Gate: Sendable {
    private let sessions: any SessionSource
    private let path: String
    private let acl: [ACL]

    /// Creates a handle for the gate at a path.
    ///
    /// - Parameters:
    ///   - client: the session that closes, opens and passes.
    ///   - path: the gate's node, which must not be used for anything else.
    ///   - acl: the access control list of new nodes.
    public init(_ client: any SessionSource, at path: String, acl: [ACL] = .clientDefault) {
        sessions = client
        self.path = path
        self.acl = acl
    }

    /// Closes the gate. After the call has returned, the gate stays closed until a client opens it, or with
    /// `whileSessionLasts` at least until this session ends. Does nothing if the gate is already closed for that long.
    ///
    /// - Parameters:
    ///   - whileSessionLasts: whether the gate reopens when this client's session ends.
    ///   - identity: the node's data, such as who closed it and why.
    /// - Throws: `nodeExists` if the gate is closed only while a session lasts, and could open sooner than this call
    ///   asks; `dataInconsistency` if the node belongs to another recipe or is the parent of one; the error of a failed
    ///   request.
    public func close(whileSessionLasts: Bool = false, identity: String = "") async throws(ZooKeeperError) {
        try await Attempt.run(sessions, at: path, acl: acl) { attempt throws(ZooKeeperError) in
            let (data, mode): ([UInt8], CreateMode) = (
                Array(identity.utf8), whileSessionLasts ? .ephemeral : .persistent
            )
            try await attempt.repeating { () throws(ZooKeeperError) in
                for _ in 0..<RecipeLimits.attempts.value {
                    if try await attempt.make(path, data, mode) { return }
                    guard let found = try await attempt.client.exists(path) else { continue }
                    // Reject another recipe's node. A mere parent may be a container, whose automatic removal would
                    // open the gate.
                    guard found.version == 0, !found.isOnlyParent else { throw foreign }
                    if !found.isOfSession || whileSessionLasts && found.ephemeralOwner == attempt.client.sessionID {
                        return
                    }
                    // Replacing the node would let kazoo's waiters pass, and could cut the other closing short.
                    throw ZooKeeperError(
                        .nodeExists, path: path,
                        message: "the gate is closed only until session \(found.ephemeralOwner) ends; "
                            + "wait until it opens, and close it again")
                }
                throw ZooKeeperError(.noNode, path: path, message: "the node was deleted repeatedly")
            }
        }
    }

    private var foreign: ZooKeeperError {
        ZooKeeperError(
            .dataInconsistency, path: path,
            message: "the node is not a gate; it belongs to another recipe or is the parent of one")
    }

    /// Opens the gate for all clients. Does nothing if it is open already. A retry after a lost reply leaves a later
    /// closing alone.
    ///
    /// - Throws: `dataInconsistency` if the node's data has been changed. A gate never changes its data, so such a node
    ///   belongs to another recipe and is not deleted.
    public func open() async throws(ZooKeeperError) {
        try await Attempt.run(sessions, at: path) { attempt throws(ZooKeeperError) in
            var closing: Zxid?
            try await attempt.repeating { () throws(ZooKeeperError) in
                do throws(ZooKeeperError) {
                    guard let found = try await attempt.client.exists(path, consistency: .latest),
                        found.czxid == closing ?? found.czxid
                    else { return }
                    closing = found.czxid
                } catch let error where error.code == .noAuth && closing == nil {
                    // A client that may not read the node gets one try.
                    closing = .zero
                }
                do throws(ZooKeeperError) {
                    try await attempt.client.delete(path, version: 0)
                } catch {
                    if error.code != .noNode { throw error.code == .badVersion ? foreign : error }
                }
            }
        }
    }

    /// Returns whether the gate was open when the server handled the request.
    public func isOpen() async throws(ZooKeeperError) -> Bool {
        try await sessions.ask { client throws(ZooKeeperError) in try await client.exists(path) } == nil
    }

    /// Waits until the gate is open. A lost connection does not end the wait. A timeout of zero checks once.
    ///
    /// - Throws: `deadlineExceeded`, `cancelled`, `sessionExpired` or the error of a failed request.
    public func pass(timeout: Duration? = nil) async throws(ZooKeeperError) {
        let deadline = Deadline(after: timeout, on: sessions.runtime)
        try await Attempt.run(sessions, at: path, by: deadline, afterLoss: .restarts) {
            attempt throws(ZooKeeperError) in
            try await attempt.repeating { () throws(ZooKeeperError) in
                while try await attempt.watchExists(path) != nil { _ = try await attempt.wait() }
            }
        }
    }
}
