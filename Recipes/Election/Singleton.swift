public import ConclaveClient
public import ConclaveCore

/// Runs a service in one elected process of a cluster, and fails over to another process if that one is lost.
///
/// ```swift
/// let billing = Singleton(ensemble, at: "/singletons/billing", identity: "host-7")
/// try await billing.run { term in try await runBilling(fencingToken: term.token) }
/// ```
///
/// Every process calls ``run(_:)``, and the service runs in one of them. Prefer a singleton to ``MasterElection`` if
/// the service should restart automatically after it throws.
///
/// - **Guarantee**: each term has one leader, and the service is cancelled when its term ends early (S10 in
///   `docs/Safety.md`). Fence its reads and writes with the term's token; see ``FenceGuard``.
/// - **Cancellation** of ``run(_:)`` cancels the service, waits for it, resigns, and closes the session if the
///   singleton opened it.
/// - **Session loss**: the service is cancelled. When it has ended, the singleton rejoins the election on a new
///   session.
/// - **Cost**: see `docs/RecipeCosts.md`.
public struct Singleton: Sendable {
    private let path: String
    private let identity: String
    private let restarts: RestartPolicy
    private let acl: [ACL]
    private let sessions: SessionLoop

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

    /// Runs the service whenever this process is elected, until the service returns.
    ///
    /// If the service returns, this call returns too, and the next candidate starts the service in its own process. If
    /// the term is lost, the service is cancelled, and starts again when this process is re-elected. If the service
    /// throws for another reason, the process resigns so that others can try, and rejoins the election after a pause.
    ///
    /// - Throws: the last error from the service or from connecting, once the number of consecutive failures reaches
    ///   ``RestartPolicy/attempts``; `CancellationError` when the task was cancelled.
    public func run(_ service: (LeadershipTerm) async throws -> Void) async throws {
        var failures = 0
        try await sessions.run { client -> Void? in
            try await lead(client, service) ? () : nil
        } backoff: { failure in
            try Task.checkCancellation()
            // The caller's client has ended and provides no new session, so a retry cannot succeed.
            if case .given(let source) = sessions, source.session.state.isOver { throw failure.error }
            failures = failure.isRepeated && failure.duration <= restarts.longestPause ? failures + 1 : 1
            guard let pause = restarts.pause(after: failures) else { throw failure.error }
            return pause
        }
    }

    /// Runs the service like ``run(_:)``, with a graceful shutdown. Once `end` has returned, no new term begins and a
    /// running service may finish. Then the call resigns and returns. It also returns when the task is cancelled.
    ///
    /// - Parameters:
    ///   - end: requests the shutdown by returning or throwing.
    ///   - service: as in ``run(_:)``. A service that would run forever must observe the shutdown itself.
    public func run(
        until end: @escaping @Sendable () async throws -> Void,
        _ service: (LeadershipTerm) async throws -> Void
    ) async throws {
        try await GracefulShutdown.run(at: end) { grace in
            try await run { term in try await grace.during(on: term.hold.client) { try await service(term) } }
        }
    }

    /// Competes and runs the service on one session. Returns `true` if the service returned, or `false` if the session
    /// ended.
    private func lead(
        _ client: ZooKeeperClient, _ service: (LeadershipTerm) async throws -> Void
    ) async throws -> Bool {
        let election = MasterElection(client, at: path, identity: identity, acl: acl)
        while true {
            let term: LeadershipTerm
            do {
                term = try await election.campaign()
            } catch {
                if error.isSessionOver { return false }
                throw error
            }
            do {
                try await term.hold.scope { try await service(term) }
                return true
            } catch {
                // An error of the service while its term is being lost is a consequence of the loss.
                guard term.loss != nil, !Task.isCancelled else { throw error }
            }
        }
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
