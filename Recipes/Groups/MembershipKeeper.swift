import ConclaveClient
import ConclaveCore
import ConclaveSystem
import Synchronization

/// Creates a member's node, and recreates it after a deletion or a session loss until the membership ends.
final class MembershipKeeper: Sendable {
    /// What a join does if a persistent node already has the member's name.
    enum Leftovers {
        /// Leave the node alone, and treat the name as taken until another client removes the node.
        case respect
        /// Atomically replace the node with the member's ephemeral node if the closure accepts its data. Otherwise it
        /// belongs to another recipe, and the join fails.
        case replace(@Sendable ([UInt8]) -> Bool)
    }

    /// The sessions for whose node a join waits when the name is taken. A node of any other session fails the join.
    enum Waiting {
        case anySession
        case noSession
        /// Wait only for this member's own lost sessions, whose nodes will expire.
        case sessions(Set<SessionID>)

        func includes(_ owner: SessionID) -> Bool {
            switch self {
            case .anySession: true
            case .noSession: false
            case .sessions(let sessions): sessions.contains(owner)
            }
        }
    }

    private let sessions: any SessionSource
    let name: String
    let path: String
    let acl: [ACL]
    let ending = OneShot<Hold.Ending>()

    private struct State {
        /// The session on which the member's node is currently maintained.
        var client: ZooKeeperClient
        /// The session that last created the node. If this client has lost that session, the servers may not have
        /// expired it yet.
        var owner: SessionID?
        var payload: [UInt8]
        /// The zxid that created the current node.
        var incarnation: Zxid?
        var task: Task<Void, Never>?
        /// The removal of the node that an interrupted join may have created.
        var cleanup: Task<Void, Never>?
        /// Keeps the current session open while a body runs as this member.
        var scope: SessionScope?
    }

    private let state: Mutex<State>

    init(
        _ sessions: any SessionSource, _ client: ZooKeeperClient, parent: String, name: String, acl: [ACL],
        payload: [UInt8]
    ) {
        self.sessions = sessions
        self.name = name
        self.acl = acl
        path = NodePath.text(of: name, below: parent)
        state = Mutex(State(client: client, payload: payload))
    }

    /// The session on which the member's node is currently maintained.
    var client: ZooKeeperClient { state.withLock { $0.client } }

    var payload: [UInt8] { state.withLock { $0.payload } }

    var loss: HoldLoss? {
        guard case .lost(let loss) = ending.value else { return nil }
        return loss
    }

    /// Starts maintaining the node that was created at zxid `incarnation`. The task is detached, so cancelling the
    /// caller does not end the membership.
    func begin(_ incarnation: Zxid) {
        state.withLock { ($0.incarnation, $0.owner) = (incarnation, $0.client.sessionID) }
        let task = Task.detached(executorPreference: client.runtime.executor) { [self] in await keep() }
        state.withLock { $0.task = task }
        if ending.value != nil { task.cancel() }
    }

    var incarnation: Zxid? { state.withLock { $0.incarnation } }

    /// The session that last created the member's node.
    var owner: SessionID? { state.withLock { $0.owner } }

    /// Opens a scope for a body that runs as this member. The scope follows the membership to each new session.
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
        client.report(error, of: "membership", at: path, consequence())
    }

    // MARK: - Joining

    /// Creates the member's node. If another session has the name, waits for its node to disappear or throws
    /// `nodeExists`, depending on `others`.
    ///
    /// The name does not identify the attempt. An existing node counts as this attempt's only if a reply was lost, this
    /// session owns the node, *and* the node is newer than the last zxid seen before the attempt. An older node may
    /// belong to an earlier membership of this client that is still being removed.
    ///
    /// - Returns: the zxid that created the node.
    func join(
        _ attempt: Attempt, waitingFor others: Waiting, _ leftovers: Leftovers
    ) async throws(ZooKeeperError) -> Zxid {
        let client = attempt.client
        try await client.awaitCleanup(at: path)
        let seen = client.lastZxidSeen
        // `mayExist` is true while this attempt may have created the node without having learned its zxid.
        var (mayExist, rounds) = (false, 0)
        do throws(ZooKeeperError) {
            while rounds <= RecipeLimits.attempts.value {
                do throws(ZooKeeperError) {
                    if !mayExist, let made = try await make(attempt, &mayExist) { return made }
                    guard let found = try await attempt.watchExists(path) else {
                        mayExist = false
                        rounds += 1
                        continue
                    }
                    if mayExist, found.ephemeralOwner == client.sessionID, found.czxid > seen { return found.czxid }
                    mayExist = false
                    if found.ephemeralOwner == .none, case .replace(let isLeftover) = leftovers {
                        rounds += 1
                        mayExist = true
                        mayExist = try await replace(if: isLeftover, client)
                    } else if others.includes(found.ephemeralOwner) {
                        _ = try await attempt.wait()
                    } else {
                        throw ZooKeeperError(
                            .nodeExists, path: path, message: "another session is a member under that name")
                    }
                } catch {
                    // If only this client's watches were removed, loop again to read and set new ones.
                    if error.code != .noWatcher { try await attempt.recover(from: error) }
                }
            }
            throw ZooKeeperError(.nodeExists, path: path, message: "other clients re-created the node repeatedly")
        } catch {
            if mayExist, !error.isSessionOver { cleanUp(on: client, incarnation: nil) }
            throw error
        }
    }

    private func make(_ attempt: Attempt, _ mayExist: inout Bool) async throws(ZooKeeperError) -> Zxid? {
        do throws(ZooKeeperError) {
            return try await attempt.makeNode(payload)?.czxid
        } catch {
            mayExist = error.isOutcomeUnknown
            throw error
        }
    }

    /// Replaces a leftover persistent node with the member's node. Returns `false` if the leftover has changed since it
    /// was found.
    private func replace(if isLeftover: ([UInt8]) -> Bool, _ client: ZooKeeperClient) async throws(ZooKeeperError)
        -> Bool
    {
        guard let node = try await client.dataIfPresent(at: path), !node.stat.isOfSession else { return false }
        guard isLeftover(node.bytes) else {
            throw ZooKeeperError(.nodeExists, path: path, message: "another recipe has a persistent node of that name")
        }
        do throws(ZooKeeperError) {
            try await client.transaction([
                .delete(path, version: node.stat.version), .create(path, payload, mode: .ephemeral, acl: acl),
            ])
            return true
        } catch let error where [.badVersion, .noNode, .nodeExists].contains(error.code) {
            return false
        }
    }

    // MARK: - Maintaining the node

    private func keep() async {
        var lost: Set<SessionID> = []
        while true {
            let client = client
            let attempt = Attempt(client, path, acl)
            do throws(ZooKeeperError) {
                // The servers may not have expired the lost sessions yet, so wait for the old node to disappear.
                if !lost.isEmpty { try await join(again: attempt, waitingFor: .sessions(lost)) }
                lost = []
                while ending.value == nil, let incarnation {
                    try await waitUntilGone(incarnation, attempt)
                    try await join(again: attempt, waitingFor: .noSession)
                }
                return
            } catch {
                if error.code == .cancelled { return }
                // Move to the next session if there is one. An error on a live session means that another client has
                // the name or that the node cannot be created, which ends the membership.
                guard let next = try? sessions.successor(of: client, after: error),
                    MembershipRegistry.shared.insert(path, of: next)
                else {
                    if ending.value == nil { report(error, "the member has dropped out") }
                    return end(error.isSessionOver ? .sessionOver : .nodeRemoved)
                }
                MembershipRegistry.shared.remove(path, of: client)
                lost.insert(client.sessionID)
                let scope = state.withLock { state in
                    state.client = next
                    return state.scope
                }
                scope?.move(to: next)
                if ending.value != nil { MembershipRegistry.shared.remove(path, of: next) }
            }
        }
    }

    private func join(again attempt: Attempt, waitingFor others: Waiting) async throws(ZooKeeperError) {
        let next = try await join(attempt, waitingFor: others, .respect)
        state.withLock { ($0.incarnation, $0.owner) = (next, attempt.client.sessionID) }
        // If the member has left during the rejoin, delete the node that was just created.
        if ending.value != nil { cleanUp(on: attempt.client, incarnation: next) }
    }

    private func cleanUp(on client: ZooKeeperClient, incarnation: Zxid?) {
        let cleanup = client.removeIfOwned(path, incarnation: incarnation)
        state.withLock { $0.cleanup = cleanup }
    }

    /// Waits until the node created at zxid `incarnation` no longer exists.
    ///
    /// It uses a child watch. An ephemeral node has no children, so that watch fires only on deletion, and not on every
    /// write of the data.
    private func waitUntilGone(_ incarnation: Zxid, _ attempt: Attempt) async throws(ZooKeeperError) {
        while true {
            do throws(ZooKeeperError) {
                guard try await attempt.watchChildren(of: path).stat.czxid == incarnation else { return }
                _ = try await attempt.wait()
            } catch {
                switch error.code {
                case .noNode: return
                // This client's watches were removed, so read again and set new ones.
                case .noWatcher: continue
                default: try await attempt.recover(from: error)
                }
            }
        }
    }

    // MARK: - Ending

    private func end(_ loss: HoldLoss) { finish(.lost(loss)) }

    /// Marks the membership as lost if its last session is over, or if the client is closing although the caller was
    /// not cancelled. A body can finish before the background task has noticed either.
    func confirm() {
        let client = client
        let isOver = client.state.isOver && sessions.session === client
        if isOver || client.scopes.isClosing && !Task.isCancelled { end(.sessionOver) }
    }

    /// Ends the membership without deleting its node. Returns `false` if it had already ended.
    @discardableResult
    func finish(_ how: Hold.Ending) -> Bool {
        guard ending.fire(how) else { return false }
        MembershipRegistry.shared.remove(path, of: client)
        state.withLock { $0.task }?.cancel()
        return true
    }

    /// Writes a new payload. With `nil`, rewrites the current payload as a heartbeat.
    func write(_ new: [UInt8]?) async throws(ZooKeeperError) {
        guard ending.value == nil else { throw lostError() }
        if let new { state.withLock { $0.payload = new } }
        let client = client
        do {
            // Each retry writes the newest payload, and first checks that the membership still holds the name.
            try await client.ask { client throws(ZooKeeperError) in
                guard ending.value == nil else { throw lostError() }
                try await client.setData(at: path, to: payload)
            }
        } catch {
            // If the node is missing or a new session follows, the background task recreates the node with the new
            // payload.
            if error.code == .noNode { return }
            guard error.isSessionOver else { throw error }
            // If there is no next session, the loss of this one is thrown below.
            if (try? sessions.successor(of: client, after: error)) != nil { return }
            // A cancelled task is not given the next session, so its absence does not prove that the membership is
            // lost.
            if Task.isCancelled { throw ZooKeeperError(.cancelled, path: path) }
            end(.sessionOver)
            throw lostError(underlying: error)
        }
    }

    func leave() async {
        guard finish(.released) else { return }
        let client = client
        let removal = client.removeIfOwned(path, incarnation: incarnation)
        let all = Task.detached(executorPreference: client.runtime.executor) { [self] in
            await removal.value
            // A rejoin in progress may have created a newer node, whose removal it starts before it ends.
            await state.withLock { $0.task }?.value
            await state.withLock { $0.cleanup }?.value
        }
        await client.wait(for: all)
    }

    func abandon() {
        guard finish(.released) else { return }
        client.removeIfOwned(path, incarnation: incarnation)
    }

    func lostError(underlying: (any Error)? = nil) -> ZooKeeperError {
        let reason = loss?.description ?? "the member had left"
        return ZooKeeperError(
            .holdLost, path: path, message: "the membership has ended: \(reason)", underlying: underlying)
    }
}

/// Tracks the member names that each client in this process holds or is acquiring, so that no client uses a name twice
/// at once.
///
/// A node that a joining client's own session owns is therefore either from that join, or left over from an earlier
/// membership.
final class MembershipRegistry: Sendable {
    static let shared = MembershipRegistry()

    private struct Key: Hashable {
        let client: ObjectIdentifier
        let path: NodeName
    }

    private let taken = Mutex<Set<Key>>([])

    /// Reserves a member's path for a client. Returns `false` if that client has already reserved it.
    func insert(_ path: String, of client: ZooKeeperClient) -> Bool {
        taken.withLock { $0.insert(Key(client: ObjectIdentifier(client), path: NodeName(path))).inserted }
    }

    func remove(_ path: String, of client: ZooKeeperClient) {
        _ = taken.withLock { $0.remove(Key(client: ObjectIdentifier(client), path: NodeName(path))) }
    }
}
