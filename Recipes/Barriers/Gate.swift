public import ConclaveClient
public import ConclaveCore
import RecipeLayouts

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
///   Its data is `closed gate`, followed by any identity.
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
    ///   - identity: a text to store in the node, such as who closed the gate and why.
    /// - Throws: `nodeExists` if the gate is closed only while a session lasts, and could open sooner than this call
    ///   asks; `dataInconsistency` if the node belongs to another recipe or is the parent of one; the error of a failed
    ///   request.
    public func close(whileSessionLasts: Bool = false, identity: String = "") async throws(ZooKeeperError) {
        try await Attempt.run(sessions, at: path, acl: acl) { attempt throws(ZooKeeperError) in
            let mode: CreateMode = whileSessionLasts ? .ephemeral : .persistent
            try await attempt.repeating { () throws(ZooKeeperError) in
                for _ in 0..<RecipeLimits.attempts.value {
                    if try await attempt.make(path, RecipeMarks.gate(closedBy: identity), mode) { return }
                    guard let found = try await closing(attempt.client) else { continue }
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

    /// Returns the `Stat` of the node that is in the way of a closing, and throws if it belongs to another recipe. A
    /// mere parent may be a container, whose automatic removal would open the gate.
    private func closing(_ client: ZooKeeperClient) async throws(ZooKeeperError) -> Stat? {
        do throws(ZooKeeperError) {
            guard let node = try await client.dataIfPresent(at: path) else { return nil }
            guard RecipeMarks.mayBeGate(node.bytes, node.stat) else { throw foreign }
            return node.stat
        } catch let error where error.code == .noAuth {
            // Another user may have closed the gate. Closing it again changes nothing, so the `Stat` is proof enough.
            guard let found = try await client.exists(path) else { return nil }
            guard found.version == 0, !found.isOnlyParent else { throw foreign }
            return found
        }
    }

    private var foreign: ZooKeeperError {
        ZooKeeperError(
            .dataInconsistency, path: path,
            message: "the node is not marked as a gate, so it may belong to another recipe; "
                + "if you know that it is a gate, delete it in the shell")
    }

    /// Opens the gate for all clients. Does nothing if it is open already. A retry after a lost reply leaves a later
    /// closing alone.
    ///
    /// It deletes only a node that ``close(whileSessionLasts:identity:)`` has marked, or one that looks like a gate of
    /// kazoo or Curator: it is empty or holds an IP address, and has never been written or had a child.
    ///
    /// - Throws: `dataInconsistency` at any other node; `noAuth` if the client may not read or delete the node.
    public func open() async throws(ZooKeeperError) {
        try await Attempt.run(sessions, at: path) { attempt throws(ZooKeeperError) in
            var closing: Zxid?
            try await attempt.repeating { () throws(ZooKeeperError) in
                guard let node = try await attempt.client.dataIfPresent(at: path, consistency: .latest),
                    node.stat.czxid == closing ?? node.stat.czxid
                else { return }
                guard RecipeMarks.mayBeGate(node.bytes, node.stat) else { throw foreign }
                closing = node.stat.czxid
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
