public import ConclaveClient
public import ConclaveCore
import Synchronization

/// Runs a service in one elected process of a cluster, and fails over to another process if that one is lost.
///
/// ```swift
/// let billing = Singleton(ensemble, at: "/singletons/billing", identity: "host-7")
/// try await billing.run { term in try await runBilling(fencingToken: term.token) }
/// ```
///
/// Every process calls ``run(until:_:)``, and the service runs in one of them. This is the usual way to lead. If the
/// service throws, the singleton reports a warning and competes again, whereas a ``MasterElection`` throws the error.
///
/// - **Guarantee**: each term has one leader, and the service is cancelled when its term ends early (S10 in
///   `docs/reference/Safety.md`). Fence its reads and writes with the term's token; see ``FenceGuard``.
/// - **Cancellation** of ``run(until:_:)`` cancels the service, waits for it, resigns, and closes the session if the
///   singleton opened it. The call then returns.
/// - **Session loss**: the service is cancelled. When it has ended, the singleton rejoins the election on a new
///   session.
/// - **Cost**: see `docs/reference/RecipeCosts.md`.
public struct Singleton: Sendable {
    private let path: String
    private let identity: String
    private let restarts: RestartPolicy
    private let acl: [ACL]
    private let sessions: SessionLoop
    private let activeSessions = ActiveSessions()

    /// The sessions on which a singleton and its copies are competing or leading.
    private final class ActiveSessions: Sendable {
        let clients = Mutex<[ZooKeeperClient]>([])
    }

    /// Creates a singleton that opens its own sessions with these servers.
    ///
    /// Prefer this initialiser only if the singleton is the process's only recipe. Otherwise pass in the
    /// `EnsembleClient` that the other recipes use.
    ///
    /// - Parameters:
    ///   - servers: a connect string, see `ZooKeeperClient.connect(to:options:)`.
    ///   - options: the options of each session.
    ///   - path: the node below which candidates queue, as in ``MasterElection``.
    ///   - identity: what others see of this process.
    ///   - restarts: the backoff and the retry limit that apply after the service throws, and while no server can be
    ///     reached.
    ///   - acl: the access control list of the nodes that are created.
    public init(
        connectedTo servers: String, options: ZooKeeperClient.Options = .init(), at path: String, identity: String = "",
        restarts: RestartPolicy = .init(), acl: [ACL] = .clientDefault
    ) {
        self.path = path
        self.identity = identity
        self.restarts = restarts
        self.acl = acl
        sessions = .own(servers: servers, options)
    }

    /// Creates a singleton that uses the sessions of an `EnsembleClient`. With a `ZooKeeperClient`, the singleton ends
    /// when that client's session does.
    ///
    /// - Parameters:
    ///   - client: provides the sessions that take part in the election.
    ///   - path: the node below which candidates queue, as in ``MasterElection``.
    ///   - identity: what others see of this process.
    ///   - restarts: the backoff and the retry limit that apply after the service throws.
    ///   - acl: the access control list of the nodes that are created.
    public init(
        _ client: any SessionSource, at path: String, identity: String = "", restarts: RestartPolicy = .init(),
        acl: [ACL] = .clientDefault
    ) {
        self.path = path
        self.identity = identity
        self.restarts = restarts
        self.acl = acl
        sessions = .given(client)
    }

    /// Whether the service runs in this process now, under a valid term; see ``MasterElection/isLeader``.
    ///
    /// A singleton that opens its own sessions knows only of the calls of ``run(until:_:)`` on itself and its copies.
    public var isLeader: Bool {
        if case .given(let source) = sessions { return MasterElection(source, at: path).isLeader }
        return activeSessions.clients.withLock { $0 }.contains { MasterElection($0, at: path).isLeader }
    }

    /// Runs the service whenever this process is elected, until the service returns or the task is cancelled.
    ///
    /// If the service returns, this call returns too, and the next candidate starts the service in its own process. If
    /// the term is lost, the service is cancelled, and starts again when this process is re-elected. If the service
    /// throws for another reason, the process resigns so that others can try, and rejoins the election after a pause.
    /// Every error that leads to such a pause is reported to the client's instruments as a warning.
    ///
    /// - Parameters:
    ///   - end: requests a graceful shutdown by returning or throwing. No new term begins then, and the call resigns
    ///     and returns once a running service has finished.
    ///   - service: the work of the leader. A service that would run forever must observe the shutdown itself.
    /// - Throws: the last error from the service or from connecting, once the number of consecutive failures reaches
    ///   ``RestartPolicy/attempts``. `badArguments` and `invalidACL` are thrown at once if they concern the singleton's
    ///   own arguments, because no retry can cure them.
    public func run(
        until end: (@Sendable () async throws -> Void)? = nil, _ service: (LeadershipTerm) async throws -> Void
    ) async throws {
        try await RepeatedBody.track { runs in
            try await GracefulShutdown.run(at: end) { grace in
                try await compete(grace) { term in try await runs.run { try await service(term) } }
            }
        }
    }

    private func compete(_ grace: GracefulShutdown, _ service: (LeadershipTerm) async throws -> Void) async throws {
        if let violation = NodePath(path).violation {
            throw ZooKeeperError(.badArguments, path: path, message: "\(violation)")
        }
        var failures = 0
        var latest: ZooKeeperClient?
        let end = try await sessions.run { client in
            latest = client
            return try await lead(client, grace, service)
        } backoff: { failure in
            try Task.checkCancellation()
            // The caller's client has ended and provides no new session, so a retry cannot succeed.
            if case .given(let source) = sessions, source.session.state.isOver { throw failure.error }
            // The connect string or the options are invalid. Once they have worked, a file may just be changing.
            if latest == nil, (failure.error as? ZooKeeperError)?.code == .badArguments { throw failure.error }
            failures = failure.isRepeated && failure.duration <= restarts.longestPause ? failures + 1 : 1
            guard let pause = restarts.pause(after: failures) else { throw failure.error }
            report(failure.error, through: latest, "the singleton competes again in \(pause.wholeMilliseconds) ms")
            return pause
        }
        try end.get()
    }

    /// Competes and runs the service on one session.
    ///
    /// - Returns: success if the service returned, a failure that no retry can cure, or `nil` if the session ended.
    /// - Throws: an error after which the singleton may try again.
    private func lead(
        _ client: ZooKeeperClient, _ grace: GracefulShutdown, _ service: (LeadershipTerm) async throws -> Void
    ) async throws -> Result<Void, ZooKeeperError>? {
        let election = MasterElection(client, at: path, identity: identity, acl: acl)
        activeSessions.clients.withLock { $0.append(client) }
        defer { activeSessions.clients.withLock { $0.removeAll { $0 === client } } }
        while true {
            let term: LeadershipTerm
            do {
                term = try await election.campaign()
            } catch {
                if error.code.isWorthNewSession {
                    report(error, through: client, "the singleton waits for a new session")
                }
                if error.isSessionOver { return nil }
                if error.code == .badArguments || error.code == .invalidACL { return .failure(error) }
                throw error
            }
            if try await election.lead(term, grace, service) != nil { return .success(()) }
        }
    }

    /// - Parameter client: the latest session, or `nil` if the singleton has not been able to open one yet.
    private func report(_ error: any Error, through client: ZooKeeperClient?, _ consequence: String) {
        if case .given(let source) = sessions, source.session.scopes.isClosing { return }
        if let client { return client.report(error, of: .singleton, at: path, consequence) }
        guard case .own(_, let options) = sessions else { return }
        options.instruments?.happened(
            RecipeEvent(.failed, of: .singleton, at: path, reason: "\(consequence): \(error.descriptionForEvents)"))
    }
}

/// The retry limit and the exponential backoff for restarting after a failure.
public struct RestartPolicy: Hashable, Sendable {
    /// The number of consecutive failures after which to give up, or `nil` to retry forever.
    public var attempts: Int?
    /// The pause after the first failure. Each further failure doubles the pause.
    public var firstPause: Duration
    /// The longest pause. A run that lasts longer than this resets the count of failures.
    public var longestPause: Duration

    /// Creates a policy. By default it retries forever, with pauses that grow from 100 milliseconds to 30 seconds.
    public init(
        attempts: Int? = nil, firstPause: Duration = .milliseconds(100), longestPause: Duration = .seconds(30)
    ) {
        self.attempts = attempts
        self.firstPause = firstPause
        self.longestPause = longestPause
    }

    /// Returns the pause after this many consecutive failures (at least 1), or `nil` if the limit is reached.
    package func pause(after failures: Int) -> Duration? {
        if let attempts, failures >= attempts { return nil }
        var pause = firstPause
        for _ in 1..<max(1, min(failures, 64)) {
            guard pause < longestPause else { break }
            pause *= 2
        }
        return min(pause, longestPause)
    }
}
