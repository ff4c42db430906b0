public import ConclaveClient
public import ConclaveCore

/// Elects one leader among the clients of an ensemble.
///
/// ```swift
/// let billing = MasterElection(client, at: "/masters/billing", identity: "host-7")
/// try await billing.run { term in
///     try await runBilling(term: term.token)
///     return .competeAgain
/// }
/// ```
///
/// - **Guarantee**: each term has one leader, and a fencing token that is greater than those of all earlier terms (S10
///   in `docs/reference/Safety.md`). The body is cancelled when the term ends early.
/// - **Layout**: ephemeral nodes `<path>/_c_<uuid>-latch-<number>` with the identity as data, as in Curator's
///   `LeaderLatch`. A candidate without an identity puts its host name and process id before `latch-`. In the
///   first-come order, the client that creates `<path>/lock` leads, and the others wait for that node's deletion.
/// - **Cancellation and deadline** end the candidacy at once; the node is removed in the background.
/// - **Session loss**: candidates throw `sessionExpired`, and a leader loses its term. A lost connection alone ends
///   neither. With an `EnsembleClient`, candidates rejoin the election on the next session instead of throwing.
/// - **Cost**: see `docs/reference/RecipeCosts.md`.
/// - **Source**: ZooKeeper's recipe for leader election; Curator's layout.
public struct MasterElection: Sendable {
    /// What ``run(until:_:)`` does after the body has finished a term.
    public enum NextStep: Hashable, Sendable {
        /// Queue again, behind the candidates that wait.
        case competeAgain
        /// Leave the election and return.
        case stop
    }

    let contenders: Contenders
    /// The implementation of the first-come order, or `nil` for a fair election.
    let firstCome: FirstComeLock?

    /// Creates a handle for the election at a path. The election's node is created on first use.
    ///
    /// - Parameters:
    ///   - client: the session that stands as a candidate.
    ///   - path: the node below which candidates queue. Do not use it for anything else.
    ///   - order: which candidate is elected next. All candidates of one path must use the same order. Prefer
    ///     `.firstCome` only if there are few candidates and their order does not matter; its leader cannot hand over
    ///     to a chosen successor.
    ///   - identity: what others see of this candidate, such as a host name and port. If it is empty, the tool and the
    ///     console show the host name and the process id of a fair election's candidate.
    ///   - acl: the access control list of the nodes that this election creates.
    public init(
        _ client: any SessionSource, at path: String, order: DistributedLock.Order = .fair, identity: String = "",
        acl: [ACL] = .clientDefault
    ) {
        contenders = Contenders(client, at: path, identity: identity, acl: acl)
        firstCome = order == .firstCome ? FirstComeLock(contenders: contenders) : nil
    }

    // MARK: - Scoped

    /// Waits to be elected, runs the body for one term, and resigns.
    ///
    /// Prefer this method to `run(until:_:)` if you want to lead for only one term, or to handle its loss yourself.
    ///
    /// The body runs in a child task that is cancelled when the term is lost or the caller is cancelled; the call
    /// returns only when the body has ended.
    ///
    /// - Parameters:
    ///   - timeout: how long to wait for the election at most; `nil` waits without a limit, zero tries once.
    ///   - body: runs while this client is the leader. The term has the fencing token.
    /// - Throws: the body's error; `holdLost` if the term was lost before the body ended, with the body's error as its
    ///   cause; otherwise the same errors as ``DistributedLock/withLock(timeout:onPosition:_:)``.
    public func whileLeader<R>(
        timeout: Duration? = nil, _ body: (LeadershipTerm) async throws -> R
    ) async throws -> R {
        let term = try await campaign(timeout: timeout)
        return try await term.hold.scope { try await body(term) }
    }

    /// Takes part in the election, and runs the body each time this client is elected.
    ///
    /// The usual way to lead is a ``Singleton``, which also restarts a body that has thrown. Here, the client rejoins
    /// the election only if it loses its term, or if the body returns `.competeAgain`.
    ///
    /// The call returns when the body returns ``NextStep/stop``, and when the task is cancelled. It throws when the
    /// body throws, or when the session is over and no new session follows. However, if the term has been lost, the
    /// body's error is treated as a result of that loss, and is only reported to the client's instruments.
    ///
    /// - Parameters:
    ///   - end: requests a graceful shutdown by returning or throwing. No new term begins then, and the call resigns
    ///     and returns once a running body has finished.
    ///   - body: the work of one term. A body that would run forever must observe the shutdown itself.
    public func run(
        until end: (@Sendable () async throws -> Void)? = nil, _ body: (LeadershipTerm) async throws -> NextStep
    ) async throws {
        try await GracefulShutdown.run(at: end) { grace in
            var term = try await campaign()
            while try await lead(term, grace, body) != .stop {
                do throws(ZooKeeperError) {
                    // After a loss, the next campaign waits for a connection, or throws if the session is over.
                    term = try await campaign()
                } catch {
                    // The body has run, so the call has had an effect.
                    throw error.afterWrite()
                }
            }
        }
    }

    /// Runs the body for one term, and resigns. Returns `nil` if the term was lost.
    func lead<R>(_ term: LeadershipTerm, _ grace: GracefulShutdown, _ body: (LeadershipTerm) async throws -> R)
        async throws -> R?
    {
        try await term.hold.scopeUnlessLost { try await grace.during(on: term.hold.client) { try await body(term) } }
    }

    // MARK: - By handle

    /// Waits to be elected, and returns the term.
    ///
    /// Prefer this method to `run(until:_:)` only if the term must outlive a closure. You must then keep a reference to
    /// the term, stop your work when its `lost()` returns, and call its `resign()` when you are done.
    ///
    /// - Parameters:
    ///   - timeout: how long to wait at most; `nil` waits without a limit, zero tries once.
    ///   - onPosition: is called with the place among the candidates, see
    ///     ``DistributedLock/acquire(timeout:onPosition:)``.
    public func campaign(
        timeout: Duration? = nil, onPosition: (@Sendable (QueuePosition) -> Void)? = nil
    ) async throws(ZooKeeperError) -> LeadershipTerm {
        let isTry = timeout.map { $0 <= .zero } ?? false
        let hold = try await hold(
            patience: isTry ? .once : .wait,
            deadline: isTry ? .never : .init(after: timeout, on: contenders.sessions.runtime),
            report: onPosition.map { PositionReport($0) })
        guard let hold else { throw ZooKeeperError.timeout(at: contenders.path) }
        return LeadershipTerm(hold, acl: contenders.acl)
    }

    /// Takes leadership if there is no candidate. Otherwise returns `nil` and leaves no node behind.
    ///
    /// Prefer this method to `campaign()` if the process should not stand by while another one leads.
    public func tryCampaign() async throws(ZooKeeperError) -> LeadershipTerm? {
        try await hold(patience: .once, deadline: .never).map { LeadershipTerm($0, acl: contenders.acl) }
    }

    private func hold(
        patience: BlockingMode, deadline: Deadline, report: PositionReport? = nil
    ) async throws(ZooKeeperError) -> Hold? {
        if let firstCome { return try await firstCome.acquire(patience: patience, deadline: deadline, as: .election) }
        return try await contenders.acquire(
            .latch, patience: patience, deadline: deadline, report: report, as: .election,
            using: ElectionContender.self)
    }

    // MARK: - Observing

    /// Whether this client leads the election now, through this handle or any other for the same path.
    ///
    /// The property sends no request, so a request handler can read it. It is `false` as soon as the term's
    /// ``LeadershipTerm/validUntil`` has passed. The answer can be out of date at once, so fence writes with the token.
    public var isLeader: Bool { HoldRegistry.shared.hasValidHold(at: contenders.path, of: contenders.sessions.session) }

    /// Returns the leader and then the other candidates, in order. In the first-come order it returns only the leader.
    public func candidates(
        limit: Int = Contenders.defaultListLimit
    ) async throws(ZooKeeperError) -> [Contender] {
        guard firstCome != nil else { return try await contenders.list(limit: limit) }
        guard limit > 0, let leader = try await leader() else { return [] }
        return [leader]
    }

    /// Returns the leader, or `nil` if there is no candidate. It costs two requests, or one in the first-come order.
    public func leader() async throws(ZooKeeperError) -> Contender? {
        if let firstCome { return try await firstCome.holder() }
        return try await contenders.list(limit: 1).first
    }
}
