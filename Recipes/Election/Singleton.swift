public import ConclaveClient
public import ConclaveCore

/// Runs one service in the whole cluster: where it runs is elected, and when it is lost it starts elsewhere.
///
/// ```swift
/// let billing = Singleton(ensemble, at: "/singletons/billing", identity: "host-7")
/// try await billing.run { term in try await runBilling(fencingToken: term.token) }
/// ```
///
/// Every process calls ``run(_:)``; in one of them the service runs. Unlike ``MasterElection`` it starts a service again
/// that has failed.
///
/// - **Guarantee**: S10 of the safety statement: the service is cancelled when its term ends early. Fence its
///   reads and writes with the term's token; see ``FenceGuard``.
/// - **Cancellation** of ``run(_:)`` cancels the service, waits for it, resigns, and closes a session of its own.
/// - **Session loss**: the service is cancelled; when it has ended a new session stands as a candidate again.
/// - **Cost**: see `docs/LeaderElection.md`.
public struct Singleton: Sendable {
    private let path: String
    private let identity: String
    private let restarts: RestartPolicy
    private let acl: [ACL]
    private let sessions: SessionLoop

    /// A service at a path, over sessions with these servers.
    ///
    /// - Parameters:
    ///   - servers: a connect string, see `ZooKeeperClient.connect(to:options:)`.
    ///   - options: those of each session.
    ///   - path: the node below which candidates queue, as of ``MasterElection``.
    ///   - identity: what others see of this process.
    ///   - restarts: pauses and attempts after an error of the service, and while no server can be reached.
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

    /// A service at a path, over the sessions of an `EnsembleClient`; with a `ZooKeeperClient` it ends with its one session.
    ///
    /// - Parameters:
    ///   - client: whose sessions stand as candidates.
    ///   - path: the node below which candidates queue, as of ``MasterElection``.
    ///   - identity: what others see of this process.
    ///   - restarts: pauses and attempts after an error of the service.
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

    /// Runs the service whenever this process is elected, until it returns.
    ///
    /// A service that returns is done, and this call with it; elsewhere the next candidate starts it. One that is
    /// cancelled because its term was lost is started again when this process is elected again. One that throws for
    /// another reason gives up the term, so that others can try, and stands as a candidate again after a pause.
    ///
    /// - Throws: what the service has thrown, or why no session could be made, when ``RestartPolicy/attempts`` in a row
    ///   have failed; `CancellationError` when the task was cancelled.
    public func run(_ service: (LeadershipTerm) async throws -> Void) async throws {
        var failures = 0
        try await sessions.run { client -> Void? in
            try await lead(client, service) ? () : nil
        } backoff: { failure in
            try Task.checkCancellation()
            // Without another session there is nothing to try again with.
            if case .given(let source) = sessions, source.session.state.isOver { throw failure.error }
            failures = failure.isRepeated && failure.duration <= restarts.longestPause ? failures + 1 : 1
            guard let pause = restarts.pause(after: failures) else { throw failure.error }
            return pause
        }
    }

    /// The same, with a graceful end: when `end` has returned no term begins, and a service that runs comes to its end. Then the
    /// call resigns and returns. It also returns when the task is cancelled.
    ///
    /// - Parameters:
    ///   - end: is waited for; what it throws only means that it has ended.
    ///   - service: as in ``run(_:)``. One that has no end of its own must look for the shutdown too.
    public func run(
        until end: @escaping @Sendable () async throws -> Void,
        _ service: (LeadershipTerm) async throws -> Void
    ) async throws {
        try await GracefulEnd.run(at: end) { grace in
            try await run { term in try await grace.during(on: term.hold.client) { try await service(term) } }
        }
    }

    /// One session: `true` when the service has returned, `false` when the session is over.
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

/// How often, and after which pauses, something that has failed is started again.
public struct RestartPolicy: Hashable, Sendable {
    /// How many failures in a row are too many; `nil` for any number.
    public var attempts: Int?
    /// The pause after the first failure; each further one doubles it.
    public var firstPause: Duration
    /// The longest pause. A failure after a longer run than this counts as the first one.
    public var longestPause: Duration

    /// A policy; without arguments any number of times, after 100 milliseconds up to half a minute.
    public init(
        attempts: Int? = nil, firstPause: Duration = .milliseconds(100), longestPause: Duration = .seconds(30)
    ) {
        self.attempts = attempts
        self.firstPause = firstPause
        self.longestPause = longestPause
    }

    /// The pause after so many failures in a row, 1 or more; `nil` if it was one too many.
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
