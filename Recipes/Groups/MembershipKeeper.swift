import ConclaveClient
import ConclaveCore
import ConclaveSystem
import Synchronization

/// Keeps the node of a member in its place until the membership ends.
final class MembershipKeeper: Sendable {
    /// What to do with a node that belongs to no session.
    enum Leftovers {
        /// Wait until somebody removes it.
        case respect
        /// Put the ephemeral one in its place, in one transaction, if its data is of this kind. Others are another recipe's.
        case replace(@Sendable ([UInt8]) -> Bool)
    }

    /// For whom an attempt waits that finds another session's node.
    enum Waiting {
        case everybody
        case nobody
        /// Those sessions, which are lost.
        case sessions(Set<SessionID>)

        func includes(_ owner: SessionID) -> Bool {
            switch self {
            case .everybody: true
            case .nobody: false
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
        /// The session of the present node.
        var client: ZooKeeperClient
        /// The session of the last node that was made. If that is a lost one, the servers may not know it yet.
        var owner: SessionID?
        var payload: [UInt8]
        /// The transaction that made the present node.
        var incarnation: Zxid?
        var task: Task<Void, Never>?
        /// Keeps the present session open for a body.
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

    /// The session of the present node.
    var client: ZooKeeperClient { state.withLock { $0.client } }

    var payload: [UInt8] { state.withLock { $0.payload } }

    var loss: HoldLoss? {
        guard case .lost(let loss) = ending.value else { return nil }
        return loss
    }

    /// Starts to look after the node that this transaction has made. Detached: the caller's cancellation ends nothing.
    func begin(_ incarnation: Zxid) {
        state.withLock { ($0.incarnation, $0.owner) = (incarnation, $0.client.sessionID) }
        let task = Task.detached(executorPreference: client.runtime.executor) { [self] in await keep() }
        state.withLock { $0.task = task }
        if ending.value != nil { task.cancel() }
    }

    var incarnation: Zxid? { state.withLock { $0.incarnation } }

    /// The session that made the last node.
    var owner: SessionID? { state.withLock { $0.owner } }

    /// A scope for a body that works as this member, which moves on with it from session to session.
    func openScope() -> SessionScope {
        state.withLock { state in
            let scope = SessionScope(of: state.client, at: path)
            state.scope = scope
            return scope
        }
    }

    // MARK: - Joining

    /// Makes the node. Of two sessions that want the name the second waits until the node of the first has gone, or is told
    /// `nodeExists` if it is not to wait.
    ///
    /// The name does not tell whose node it is. One that is found counts as this attempt's only if this session owns it, an
    /// answer was lost *and* it is younger than all that was seen before: an earlier membership of this client may still be
    /// on its way out.
    ///
    /// - Returns: the transaction that made it.
    func join(
        _ attempt: Attempt, waitingFor others: Waiting, _ leftovers: Leftovers
    ) async throws(ZooKeeperError) -> Zxid {
        let client = attempt.client
        let seen = client.lastZxidSeen
        // Whether the answer is missing that tells of a node that was made.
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
                    // Somebody has removed this client's watches: it looks again.
                    if error.code != .noWatcher { try await attempt.recover(from: error) }
                }
            }
            throw ZooKeeperError(.nodeExists, path: path, message: "other clients re-created the node repeatedly")
        } catch {
            if mayExist, !error.isSessionOver { client.cleaner.disown(path) }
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

    /// - Returns: `false` if the node has changed since it was found.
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

    // MARK: - Staying

    private func keep() async {
        var lost: Set<SessionID> = []
        while true {
            let client = client
            let attempt = Attempt(client, path, acl)
            do throws(ZooKeeperError) {
                // The servers may not know yet that the session is lost.
                if !lost.isEmpty { try await join(again: attempt, waitingFor: .sessions(lost)) }
                lost = []
                while ending.value == nil, let incarnation {
                    try await waitUntilGone(incarnation, attempt)
                    try await join(again: attempt, waitingFor: .nobody)
                }
                return
            } catch {
                if error.code == .cancelled { return }
                // If the session lives, the name is another one's now, or the node cannot be made.
                guard let next = try? sessions.successor(of: client, after: error),
                    MembershipRegistry.shared.insert(path, of: next)
                else { return end(error.isSessionOver ? .sessionOver : .nodeRemoved) }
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
        // Left in the meantime: what has just been made goes again.
        if ending.value != nil { attempt.client.cleaner.disown(path, incarnation: next) }
    }

    /// Returns when there is no node of this incarnation at the path any more.
    ///
    /// The watch is one on the node's children: an ephemeral node never has any, so it fires when the node is deleted and
    /// not each time its data is written.
    private func waitUntilGone(_ incarnation: Zxid, _ attempt: Attempt) async throws(ZooKeeperError) {
        while true {
            do throws(ZooKeeperError) {
                guard try await attempt.watchChildren(of: path).stat.czxid == incarnation else { return }
                _ = try await attempt.wait()
            } catch {
                switch error.code {
                case .noNode: return
                // Somebody has removed this client's watches.
                case .noWatcher: continue
                default: try await attempt.recover(from: error)
                }
            }
        }
    }

    // MARK: - The end

    private func end(_ loss: HoldLoss) { finish(.lost(loss)) }

    /// Ends it as lost if its session is over and there is no other, or is being closed behind the caller's back. The end of
    /// a body may come here before the keeper has woken.
    func confirm() {
        let client = client
        let isOver = client.state.isOver && sessions.session === client
        if isOver || client.scopes.isClosing && !Task.isCancelled { end(.sessionOver) }
    }

    /// Ends it, unless it has ended already; the node stays where it is.
    @discardableResult
    func finish(_ how: Hold.Ending) -> Bool {
        guard ending.fire(how) else { return false }
        MembershipRegistry.shared.remove(path, of: client)
        state.withLock { $0.task }?.cancel()
        return true
    }

    /// Writes a new payload, or the present one again.
    func write(_ new: [UInt8]?) async throws(ZooKeeperError) {
        guard ending.value == nil else { throw lostError() }
        if let new { state.withLock { $0.payload = new } }
        let client = client
        do {
            // What is repeated is the newest payload, and only while the name is still this membership's.
            try await client.ask { client throws(ZooKeeperError) in
                guard ending.value == nil else { throw lostError() }
                try await client.setData(at: path, to: payload)
            }
        } catch {
            // Without a node, or with another session, the keeper makes it again, with the new payload.
            if error.code == .noNode { return }
            guard error.isSessionOver else { throw error }
            if (try? sessions.successor(of: client, after: error)) != nil { return }
            // Whoever is cancelled is not told of the next session.
            if Task.isCancelled { throw ZooKeeperError(.cancelled, path: path) }
            end(.sessionOver)
            throw lostError(underlying: error)
        }
    }

    func leave() async {
        guard finish(.released) else { return }
        let client = client
        await client.wait(for: client.cleaner.disown(path, incarnation: incarnation))
    }

    func abandon() {
        guard finish(.released) else { return }
        client.cleaner.disown(path, incarnation: incarnation)
    }

    func lostError(underlying: (any Error)? = nil) -> ZooKeeperError {
        let reason = loss?.description ?? "the member had left"
        return ZooKeeperError(
            .holdLost, path: path, message: "the membership has ended: \(reason)", underlying: underlying)
    }
}

/// The names under which the clients of this process are members or about to be: no client is twice under one.
///
/// So a node of the own session at a path is either what this attempt has made, or what an earlier one leaves behind.
final class MembershipRegistry: Sendable {
    static let shared = MembershipRegistry()

    private struct Key: Hashable {
        let client: ObjectIdentifier
        let path: NodeName
    }

    private let taken = Mutex<Set<Key>>([])

    /// Whether the name was free; then it is taken.
    func insert(_ path: String, of client: ZooKeeperClient) -> Bool {
        taken.withLock { $0.insert(Key(client: ObjectIdentifier(client), path: NodeName(path))).inserted }
    }

    func remove(_ path: String, of client: ZooKeeperClient) {
        _ = taken.withLock { $0.remove(Key(client: ObjectIdentifier(client), path: NodeName(path))) }
    }
}
