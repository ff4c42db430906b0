import ConclaveClient
import ConclaveCore
import ConclaveSystem
import Synchronization

/// The ephemeral node of a group's member or of a service's instance. It is created again after a deletion or a session
/// loss, until it is released or another session has its name.
final class KeptNode: Sendable {
    enum Role {
        /// The node of a lost session is waited for, and a session can use a name only once at a time.
        case member
        /// The node of a lost session, or of this one, is replaced.
        case instance
    }

    /// For each path, the member that a session keeps or is creating, or the instance that it has registered last.
    private final class Names: SessionLocal {
        let taken = Mutex<[NodeName: ObjectIdentifier]>([:])
    }

    private struct State {
        var client: ZooKeeperClient
        var payload: [UInt8]
        var creation: (zxid: Zxid, owner: SessionID)?
        var task: Task<Void, Never>?
        /// Keeps the current session open while a body runs as this member.
        var scope: SessionScope?
        /// The table in which this node's path is reserved.
        var names: Names?
        /// Keeps the client from closing a session that it has given up, while that session may own an instance's node.
        /// The next session replaces the node in one transaction, so the instance stays in its directory.
        var ticket: OpenScopes.Ticket?
    }

    let sessions: any SessionSource
    let path: String
    /// Fires with the error that has ended the node, or with `nil` at a release.
    let ending = OneShot<ZooKeeperError?>()
    private let role: Role
    private let acl: [ACL]
    private let state: Mutex<State>

    init(_ role: Role, _ sessions: any SessionSource, at path: String, acl: [ACL], payload: [UInt8]) {
        (self.role, self.sessions, self.path, self.acl) = (role, sessions, path, acl)
        state = Mutex(State(client: sessions.session, payload: payload))
    }

    /// The session on which the node is currently maintained.
    var client: ZooKeeperClient { state.withLock { $0.client } }

    /// The last creation of the node. If this client has lost its owner, the servers may not have expired it yet.
    var creation: (zxid: Zxid, owner: SessionID)? { state.withLock { $0.creation } }

    /// The data with which the node is created. Setting it writes nothing.
    var payload: [UInt8] {
        get { state.withLock { $0.payload } }
        set { state.withLock { $0.payload = newValue } }
    }

    var isKept: Bool { ending.value == nil }

    /// Opens a scope for a body that runs as this member. The scope follows the node to each new session.
    func openScope() -> SessionScope {
        state.withLock { state in
            let scope = SessionScope(of: state.client, at: path)
            state.scope = scope
            return scope
        }
    }

    /// Reports an error that no caller receives, unless the program has closed the client.
    func report(_ error: any Error, _ consequence: @autoclosure () -> String) {
        guard (error as? ZooKeeperError)?.code != .closed else { return }
        client.report(error, of: role == .member ? .membership : .service, at: path, consequence())
    }

    /// Creates the node, and then maintains it in a detached task, which the caller's cancellation does not reach.
    func begin(
        by deadline: Deadline,
        resolving resolve: @escaping @Sendable (Stat) async throws(ZooKeeperError) -> Attempt.Resolution
    ) async throws(ZooKeeperError) {
        do throws(ZooKeeperError) {
            try await Attempt.run(sessions, at: path, acl: acl, by: deadline, afterLoss: .restarts) {
                attempt throws(ZooKeeperError) in
                try self.move(to: attempt.client)
                try await self.create(self.payload, attempt, resolving: resolve)
            }
        } catch {
            finish(error)
            throw error
        }
        let task = Task.detached(executorPreference: client.runtime.executor) { [self] in await keep() }
        state.withLock { $0.task = task }
    }

    /// Stops maintaining the node, without deleting it. Returns `false` if it had already ended.
    @discardableResult
    func finish(_ error: ZooKeeperError?) -> Bool {
        guard ending.fire(error) else { return false }
        stop()
        return true
    }

    /// Ends the node and deletes it in the background. Returns `nil` if there is nothing to delete.
    ///
    /// - Returns: a task that ends after the first attempt, or at once if there is no connection.
    @discardableResult
    func remove(after error: ZooKeeperError? = nil) -> Task<Void, Never>? {
        guard ending.fire(error) else { return nil }
        // The name becomes free only once the cleanup is pending, so that the next member waits for it.
        defer { stop() }
        let (client, task, names) = state.withLock { ($0.client, $0.task, $0.names) }
        // A later registration of this session has taken the node over.
        if let last = names?.taken.withLock({ $0[NodeName(path)] }), last != ObjectIdentifier(self) { return nil }
        return client.cleanUp(at: path) { [path] client throws(ZooKeeperError) in
            // The task may be creating the node again.
            await task?.value
            try await client.deleteIfOwned(path, incarnation: nil)
        }
    }

    /// Ends the node, and waits until it is deleted or the connection is lost.
    func release() async { if let removal = remove() { await client.wait(for: removal) } }

    private func stop() {
        let (names, task, ticket) = state.withLock { ($0.names.take(), $0.task, $0.ticket.take()) }
        unlist(from: names)
        ticket?.leave()
        task?.cancel()
    }

    private func unlist(from names: Names?) {
        names?.taken.withLock { if $0[NodeName(path)] == ObjectIdentifier(self) { $0[NodeName(path)] = nil } }
    }

    private func move(to next: ZooKeeperClient) throws(ZooKeeperError) {
        let names = next.locals[Names.self]
        let scope = try state.withLock { state throws(ZooKeeperError) in
            guard isKept else { throw ZooKeeperError(.cancelled, path: path) }
            let isFree =
                role == .instance
                || names.taken.withLock {
                    $0[NodeName(path)] == nil && $0.updateValue(ObjectIdentifier(self), forKey: NodeName(path)) == nil
                }
            guard isFree else {
                throw ZooKeeperError(
                    .nodeExists, path: path, message: "this client is a member under that name already")
            }
            unlist(from: state.names)
            (state.client, state.names) = (next, names)
            return state.scope
        }
        scope?.move(to: next)
    }

    private func create(
        _ data: [UInt8], _ attempt: Attempt,
        resolving resolve: (Stat) async throws(ZooKeeperError) -> Attempt.Resolution
    ) async throws(ZooKeeperError) {
        let creation = (try await attempt.claim(data, resolving: resolve), attempt.client.sessionID)
        state.withLock { state in
            state.creation = creation
            state.names?.taken.withLock { $0[NodeName(path)] = ObjectIdentifier(self) }
        }
        if role == .instance { protectSession(of: attempt.client) }
    }

    /// Moves ``State/ticket`` to the session that owns the node now.
    private func protectSession(of owner: ZooKeeperClient) {
        let closing = OneShot<Void>()
        let ticket = owner.scopes.enter(closing)
        // A client that the program closes need not wait, because no body runs under this ticket.
        closing.observe { [weak ticket] in ticket?.leave() }
        state.withLock { isKept ? exchange(&$0.ticket, with: ticket) : ticket }?.leave()
    }

    private func keep() async {
        let following = SessionFollower(tracking: Attempt(client, path, acl), from: sessions)
        // The sessions that were lost since the last creation, and the data of a creation that has just happened.
        var (lost, made): (Set<SessionID>, [UInt8]?) = ([], nil)
        do throws(ZooKeeperError) {
            _ = try await following.next { cause throws(ZooKeeperError) -> Never? in
                let attempt = following.attempt
                if cause == .newSession {
                    lost.insert(client.sessionID)
                    try move(to: attempt.client)
                }
                if lost.isEmpty, let found = try await watch(attempt), found.ephemeralOwner == client.sessionID {
                    // Apply an update that arrived while the node was being created.
                    if let made, made != payload { _ = try await attempt.replaceNode(found, by: payload) }
                    made = nil
                    _ = try await attempt.wait()
                } else {
                    let data = payload
                    try await create(data, attempt) { resolve($0, lost: lost) }
                    (lost, made) = ([], data)
                }
                return nil
            }
        } catch {
            guard isKept else { return }
            report(error, role == .member ? "the member has dropped out" : "the registration has ended")
            if error.isSessionOver || error.code == .nodeExists { finish(error) } else { remove(after: error) }
        }
    }

    /// Decides about a node that is in the way of a new creation. Another client's node is newer, and wins.
    private func resolve(_ found: Stat, lost: Set<SessionID>) -> Attempt.Resolution {
        let isLost = found.isOfSession && lost.contains(found.ephemeralOwner)
        if role == .member { return isLost ? .wait : .refuse("another session is a member under that name") }
        return isLost || found.ephemeralOwner == client.sessionID
            ? .replace : .refuse("another session has registered this id")
    }

    /// A member uses a child watch, which fires only on the deletion of an ephemeral node and not on each heartbeat.
    private func watch(_ attempt: Attempt) async throws(ZooKeeperError) -> Stat? {
        do {
            return role == .member
                ? try await attempt.watchChildren(of: path).stat : try await attempt.watchExists(path)
        } catch let error where error.code == .noNode {
            return nil
        }
    }
}
