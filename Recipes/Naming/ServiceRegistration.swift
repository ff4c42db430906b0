import ConclaveClient
public import ConclaveCore
import ConclaveSystem
import Synchronization

/// The registration of one service instance.
///
/// It ends when you call ``release()``, when its session is over, when another session takes its id, or when its last
/// reference is dropped, which releases it in the background.
public final class ServiceRegistration<Metadata: Codable & Sendable>: Sendable {
    /// Why a registration has ended.
    public enum Ending: Equatable, Sendable {
        /// The registration was released or dropped.
        case released
        /// Another session has registered the same id.
        case replaced
        /// The servers have rejected a request, or the session is over. In the latter case, registering again needs a
        /// new session.
        case failed(ZooKeeperError)
    }

    private struct State {
        var instance: ServiceInstance<Metadata>
        /// The instance, encoded as the data of its node.
        var data: [UInt8]
        var maintenance: Task<Void, Never>?
        /// The session that the node belongs to.
        var client: ZooKeeperClient
    }

    /// The path of the instance's node.
    public let path: String
    private let sessions: any SessionSource
    private let acl: [ACL]
    private let state: Mutex<State>
    private let ending = OneShot<Ending>()

    init(
        _ instance: ServiceInstance<Metadata>, _ sessions: any SessionSource, path: String, acl: [ACL]
    ) throws {
        state = Mutex(State(instance: instance, data: try instance.configurationBytes(), client: sessions.session))
        self.sessions = sessions
        self.path = path
        self.acl = acl
    }

    deinit {
        guard ending.fire(.released) else { return }
        let (maintenance, client) = state.withLock { ($0.maintenance, $0.client) }
        maintenance?.cancel()
        client.removeIfOwned(path)
    }

    /// The instance as it was registered or last changed.
    public var instance: ServiceInstance<Metadata> { state.withLock { $0.instance } }

    /// Whether the instance is still registered, as far as this client knows.
    public var isRegistered: Bool { ending.value == nil }

    /// Waits until the registration ends, and returns the reason. Throws if the waiting task is cancelled.
    public func ended() async throws(CancellationError) -> Ending { try await ending.wait() }

    /// Changes the registered description, for example to clear ``ServiceInstance/isEnabled`` before a shutdown.
    ///
    /// - Parameter change: edits the instance. Changes to the service name and the id are ignored.
    /// - Throws: the error from encoding the metadata or from a request; after `connectionLoss` the outcome is unknown.
    ///   `noNode` if the registration has ended, or if its node is being recreated, in which case the new node gets the
    ///   changed description.
    /// - Cost: two requests.
    public func update(_ change: @Sendable (inout ServiceInstance<Metadata>) -> Void) async throws {
        let (bytes, client) = try state.withLock { state in
            var changed = state.instance
            change(&changed)
            (changed.service, changed.id) = (state.instance.service, state.instance.id)
            state.data = try changed.configurationBytes()
            state.instance = changed
            return (state.data, state.client)
        }
        guard isRegistered, let stat = try await client.exists(path), stat.ephemeralOwner == client.sessionID else {
            throw ZooKeeperError(.noNode, path: path, message: "the instance is not currently registered")
        }
        try await client.setData(at: path, to: bytes, version: stat.version)
    }

    /// Ends the registration and waits until the node is deleted. If the connection is lost first, returns and deletes
    /// the node in the background.
    ///
    /// - Cost: three requests, because the node is deleted only after checking that this session owns it.
    public func release() async {
        guard ending.fire(.released) else { return }
        let (maintenance, client) = state.withLock { ($0.maintenance, $0.client) }
        maintenance?.cancel()
        await client.wait(for: client.removeIfOwned(path))
    }

    // MARK: - Maintaining the node

    /// Creates the instance's node, and starts a task that recreates the node whenever it is deleted.
    func begin(_ deadline: Deadline) async throws(ZooKeeperError) {
        let data = state.withLock { $0.data }
        let (sessions, path, acl) = (sessions, path, acl)
        let client: ZooKeeperClient
        do throws(ZooKeeperError) {
            client = try await Attempt.run(sessions, at: path, acl: acl, by: deadline, afterLoss: .restarts) {
                attempt throws(ZooKeeperError) in
                try await attempt.register(data)
                return attempt.client
            }
        } catch {
            // The failed attempt is already removing any node that it created.
            ending.fire(.failed(error))
            throw error
        }
        state.withLock { $0.client = client }
        // The task holds the registration weakly, because dropping the registration must end it.
        let maintenance = Task.detached(executorPreference: client.runtime.executor) { [weak self] in
            let error = await Self.maintain(sessions, from: client, at: path, acl) { client in
                self?.state.withLock { state in
                    state.client = client
                    return state.data
                }
            }
            // `cancelled` means that the registration was released, and the release deletes the node.
            guard error?.code != .cancelled, let self, ending.fire(error.map { .failed($0) } ?? .replaced),
                error?.code != .closed
            else { return }
            let last = state.withLock { $0.client }
            let cause = error ?? ZooKeeperError(.nodeExists, message: "another session has registered this id")
            last.report(cause, of: "service", at: path, "the registration has ended")
            if let error, !error.isSessionOver { last.removeIfOwned(path) }
        }
        state.withLock { $0.maintenance = maintenance }
    }

    /// Maintains the node across sessions.
    ///
    /// - Parameter data: is given the session that will own the node, and returns the node's current data, or `nil` to
    ///   stop.
    /// - Returns: the error that stopped the maintenance; `nil` if another session has taken the id.
    private static func maintain(
        _ sessions: any SessionSource, from first: ZooKeeperClient, at path: String, _ acl: [ACL],
        _ data: (ZooKeeperClient) -> [UInt8]?
    ) async -> ZooKeeperError? {
        var client = first
        // The sessions that have been lost since the node was last registered.
        var lost: Set<SessionID> = []
        while true {
            do throws(ZooKeeperError) {
                if !lost.isEmpty {
                    let attempt = Attempt(client, path, acl)
                    // If another session has registered the id meanwhile, that registration is newer and wins.
                    guard try await !isTaken(attempt, besides: lost), let now = data(client) else { return nil }
                    try await attempt.register(now)
                    lost = []
                }
                try await maintain(Attempt(client, path, acl)) { data(client) }
                return nil
            } catch {
                // Without a next session, `successor` only rethrows the error, which the caller reports.
                guard let next = try? sessions.successor(of: client, after: error) else { return error }
                lost.insert(client.sessionID)
                client = next
            }
        }
    }

    /// Returns whether another session owns the node. This client's lost sessions do not count, since their nodes may
    /// not have expired yet.
    private static func isTaken(
        _ attempt: Attempt, besides lost: Set<SessionID>
    ) async throws(ZooKeeperError) -> Bool {
        let (client, path) = (attempt.client, attempt.path)
        func isForeign(_ found: Stat?) -> Bool {
            found.map { $0.isOfSession && !lost.contains($0.ephemeralOwner) } ?? false
        }
        return try await attempt.repeating { () async throws(ZooKeeperError) in
            guard isForeign(try await client.exists(path)) else { return false }
            // A lagging or read-only server can still show a node that this registration has since replaced.
            try await client.sync(path)
            return isForeign(try await client.exists(path))
        }
    }

    /// Recreates the node whenever it is deleted, until another session owns it.
    ///
    /// - Parameter data: returns the node's current data, or `nil` to stop.
    private static func maintain(_ attempt: Attempt, _ data: () -> [UInt8]?) async throws(ZooKeeperError) {
        // The data with which this loop has just recreated the node.
        var made: [UInt8]?
        while let now = data() {
            do throws(ZooKeeperError) {
                guard let found = try await attempt.watchExists(attempt.path) else {
                    made = now
                    _ = try await attempt.makeNode(now)
                    continue
                }
                guard found.ephemeralOwner == attempt.client.sessionID else { return }
                // Apply an update that arrived while the node was being recreated. If another write comes first, the
                // watch fires.
                if let old = made, old != now { _ = try await attempt.replaceNode(found, by: now) }
                made = nil
                _ = try await attempt.wait()
            } catch {
                // If only this client's watches were removed, loop again to read and set new ones.
                if error.code != .noWatcher { try await attempt.recover(from: error) }
            }
        }
    }
}
