public import ConclaveClient
public import ConclaveCore
import RecipeLayouts

/// A counting semaphore, which shares a limited number of leases among all clients of an ensemble.
///
/// ```swift
/// let imports = DistributedSemaphore(client, at: "/semaphores/imports", limit: 4)
/// try await imports.withLease(timeout: .seconds(30)) { lease in
///     try await importNextFile(fencingToken: lease.token)
/// }
/// ```
///
/// - **Guarantee**: leases are granted only if the total then stays within the current limit. Waiters are served in
///   the order in which they reach the servers, and fencing tokens increase with each grant. The lock guarantees S3 and
///   S5–S9 in `docs/reference/Safety.md` also apply to leases.
/// - **Limit**: either a fixed number, or a node that can be changed at any time. If the clients' limits differ, as
///   they do during a deploy, a grant obeys the lowest among its own and those of the present holders. Raising a stored
///   limit admits waiters at once, and lowering it revokes no lease.
/// - **Layout**: as in Curator's `InterProcessSemaphoreV2`: `<path>/locks/_c_<uuid>-lock-<n>` is a waiter, and
///   `<path>/leases/_c_<uuid>-<limit>-lease-<n>` is a lease. Both nodes are ephemeral and hold the client's identity.
///   The limit's node holds four big-endian bytes, as in Curator's `SharedCount`.
/// - **Cancellation and deadline** end the wait at once; the nodes are removed in the background.
/// - **Session loss**: waiters throw `sessionExpired`, and holders lose their leases. A lost connection alone ends
///   neither. With an `EnsembleClient`, waiters instead keep waiting on the next session.
/// - **Cost**: see `docs/reference/RecipeCosts.md`.
/// - **Source**: Curator's layout. Curator creates a lease and then waits, whereas this recipe waits and then takes its
///   leases in one transaction.
public struct DistributedSemaphore: Sendable {
    let sessions: any SessionSource
    private let plan: SemaphorePlan

    /// Creates a semaphore with a fixed limit.
    ///
    /// - Parameters:
    ///   - client: the session that contends.
    ///   - path: the node reserved for the queue and the leases. It is created when it is first needed.
    ///   - limit: how many leases may be held while this client holds one.
    ///   - identity: what others see in ``contenders(limit:)``. The default is the host name and the process id.
    ///   - acl: the access control list of the nodes that this semaphore creates.
    public init(
        _ client: any SessionSource, at path: String, limit: Int, identity: String? = nil, acl: [ACL] = .clientDefault
    ) {
        self.init(client, SemaphorePlan(path: path, limit: .fixed(limit), identity: identity, acl: acl))
    }

    /// A semaphore whose limit is in a node and can be changed at any time.
    ///
    /// - Parameters:
    ///   - client: the session that contends.
    ///   - path: the node reserved for the queue and the leases.
    ///   - limitPath: the node of the limit, outside of `path/locks` and `path/leases`.
    ///   - initialLimit: the limit to store if the node at `limitPath` does not exist yet.
    ///   - identity: what others see in ``contenders(limit:)``. The default is the host name and the process id.
    ///   - acl: the access control list of the nodes that this semaphore creates.
    public init(
        _ client: any SessionSource, at path: String, limitAt limitPath: String, initially initialLimit: Int32,
        identity: String? = nil, acl: [ACL] = .clientDefault
    ) {
        let limit = SemaphorePlan.Limit.shared(limitPath, initially: initialLimit)
        self.init(client, SemaphorePlan(path: path, limit: limit, identity: identity, acl: acl))
    }

    private init(_ client: any SessionSource, _ plan: SemaphorePlan) {
        sessions = client
        self.plan = plan
    }

    // MARK: - Scoped

    /// Waits for leases, runs the body, and releases the leases.
    ///
    /// The body runs in a child task that is cancelled when a lease is lost or the caller is cancelled; the call
    /// returns only when the body has ended.
    ///
    /// - Parameters:
    ///   - permits: the number of leases, which are granted together or not at all.
    ///   - timeout: how long to wait at most; `nil` waits without a limit, zero tries once.
    ///   - onPosition: is called with the place in the queue, see ``acquire(permits:timeout:onPosition:)``.
    ///   - body: runs while the leases are held. The grant has the fencing token.
    /// - Throws: as ``DistributedLock/withLock(timeout:onPosition:_:)``.
    public func withLease<R>(
        permits: Int = 1, timeout: Duration? = nil, onPosition: (@Sendable (QueuePosition) -> Void)? = nil,
        _ body: (LockGrant) async throws -> R
    ) async throws -> R {
        let grant = try await acquire(permits: permits, timeout: timeout, onPosition: onPosition)
        return try await grant.hold.scope { try await body(grant) }
    }

    /// Runs the body if the leases are free and returns its result; otherwise returns `nil` at once.
    public func tryWithLease<R>(
        permits: Int = 1, _ body: (LockGrant) async throws -> R
    ) async throws -> R? {
        guard let grant = try await tryAcquire(permits: permits) else { return nil }
        return try await grant.hold.scope { try await body(grant) }
    }

    // MARK: - By handle

    /// Waits for leases.
    ///
    /// A client that wants many leases waits at the head of the queue until enough are free. Those behind it wait too.
    ///
    /// - Parameters:
    ///   - permits: the number of leases, which are granted together or not at all.
    ///   - timeout: how long to wait at most; `nil` waits without a limit, zero tries once.
    ///   - onPosition: is called with the place in the queue. The number ahead counts the earlier waiters plus the
    ///     leases that must be returned first.
    /// - Throws: `badArguments` for more permits than a fixed limit, or fewer than one; otherwise the same errors as
    ///   ``DistributedLock/acquire(timeout:onPosition:)``.
    public func acquire(
        permits: Int = 1, timeout: Duration? = nil, onPosition: (@Sendable (QueuePosition) -> Void)? = nil
    )
        async throws(ZooKeeperError) -> LockGrant
    {
        let isTry = timeout.map { $0 <= .zero } ?? false
        let hold = try await hold(
            permits, patience: isTry ? .once : .wait,
            deadline: isTry ? .never : .init(after: timeout, on: sessions.runtime),
            report: onPosition.map { PositionReport($0) })
        guard let hold else { throw ZooKeeperError.timeout(at: plan.path) }
        return LockGrant(hold)
    }

    /// Takes leases if no client is waiting and enough are free. Otherwise returns `nil` and leaves no node behind.
    public func tryAcquire(permits: Int = 1) async throws(ZooKeeperError) -> LockGrant? {
        try await hold(permits, patience: .once, deadline: .never).map(LockGrant.init)
    }

    // MARK: - Limit

    /// Returns the limit. For a limit in a node, that is the node's value, or the initial limit if it has none yet.
    public func currentLimit() async throws(ZooKeeperError) -> Int {
        switch plan.limit {
        case .fixed(let limit): return limit
        case .shared(let path, let initially):
            do {
                let node = try await sessions.ask { client throws(ZooKeeperError) in try await client.data(at: path) }
                return node.stat.isOnlyParent ? Int(initially) : try SharedLimit.decode(node.bytes, at: path)
            } catch let error where error.code == .noNode {
                return Int(initially)
            }
        }
    }

    /// Changes a shared limit for all clients. Raising it admits waiters at once, and lowering it revokes no lease.
    ///
    /// - Throws: `badArguments` if the limit is fixed; otherwise the error of a failed request.
    public func setLimit(_ limit: Int32) async throws(ZooKeeperError) {
        guard case .shared(let path, _) = plan.limit else {
            throw ZooKeeperError(.badArguments, path: plan.path, message: "the limit of this semaphore is fixed")
        }
        _ = try await LastingNode(sessions.session, at: path, acl: plan.acl).put(SharedLimit.encode(limit))
    }

    // MARK: - Observing

    /// Returns one entry for each lease and then one for each waiter, both in the order of arrival.
    ///
    /// - Parameter limit: the maximum number of leases, and of waiters, to read.
    public func contenders(limit: Int = Contenders.defaultListLimit) async throws(ZooKeeperError) -> [Contender] {
        var holders = try await Contenders(sessions, at: plan.leases).list(limit: limit)
        let waiters = try await Contenders(sessions, at: plan.locks).list(limit: limit)
        if let lease = holders.max(by: { $0.token < $1.token }), let head = waiters.first,
            LeaseMarks.isPending(
                NodePath(lease.path).name, (lease.session, lease.token.zxid), head: (head.session, head.token.zxid))
        {
            holders.removeAll { $0 == lease }
        }
        return holders.enumerated().map { $1.asLease(holds: true, position: $0) }
            + waiters.map { $0.asLease(holds: false, position: holders.count + $0.position) }
    }

    /// Asks a holder to give its leases back; see ``Contenders/requestRevocation(of:)``.
    @discardableResult
    public func requestRevocation(of contender: Contender) async throws(ZooKeeperError) -> Bool {
        try await Revocation.request(contender.path, with: sessions.session)
    }

    private func hold(
        _ permits: Int, patience: BlockingMode, deadline: Deadline, report: PositionReport? = nil
    ) async throws(ZooKeeperError) -> Hold? {
        let most = if case .fixed(let limit) = plan.limit { limit } else { Self.permitLimit }
        guard (1...Self.permitLimit).contains(permits), permits <= most else {
            throw ZooKeeperError(
                .badArguments, path: plan.path, message: "invalid number of leases: \(permits) (the limit is \(most))")
        }
        return try await Hold.acquire(
            .semaphore, from: sessions, at: plan.path, acl: plan.acl, by: deadline, patience, countingAt: [plan.path]
        ) { attempt throws(ZooKeeperError) -> Hold? in
            guard let leases = try await SemaphoreContender(attempt, plan, permits: permits, report: report).run()
            else { return nil }
            let hold = Hold(
                client: attempt.client,
                nodes: leases.paths.map { HeldNode(parent: plan.leases, path: $0, isShared: true) },
                token: FencingToken(leases.czxid), removal: .byName, recipeTrace: attempt.recipeTrace)
            hold.begin(ownWatch: nil)
            return hold
        }
    }

    /// The most leases that one acquire may ask for.
    package static let permitLimit = RecipeLimits.permits.value
}
