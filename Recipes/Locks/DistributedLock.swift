public import ConclaveClient
public import ConclaveCore

/// An exclusive lock for all clients of an ensemble.
///
/// ```swift
/// let orders = DistributedLock(client, at: "/locks/orders")
/// try await orders.withLock(timeout: .seconds(5)) { grant in
///     try await store.write(order, fencingToken: grant.token)
/// }
/// ```
///
/// - **Guarantee**: only the first contender in the queue holds the lock, fencing tokens increase, and the body is
///   cancelled if the lock is lost (S1–S9 in `docs/reference/Safety.md`). Writes that are not fenced with a token are
///   protected only by the hold window, the time during which the holder's session cannot have expired.
/// - **Layout**: ephemeral nodes `<path>/_c_<uuid>-lock-<number>`, with the identity as data. The lock interoperates
///   with Curator's `InterProcessMutex` and kazoo's `Lock` (with `extra_lock_patterns=["-lock-"]`). A first-come lock
///   uses `<path>/lock`.
/// - **Cancellation and deadline** end the wait at once; the node is removed in the background.
/// - **Session loss**: holders lose their hold. A waiter throws `sessionExpired` if it uses a `ZooKeeperClient`, and
///   queues again on the next session if it uses an `EnsembleClient`. If only the connection is lost, waiters keep
///   waiting, and holders continue until the hold window lapses.
/// - **Cost**: see `docs/reference/RecipeCosts.md`.
/// - **Not reentrant** by default: a task that waits for a lock that it already holds gets `selfDeadlock` instead of
///   hanging. With `isReentrant`, nested scopes with the same path and client in one task tree share a hold, which ends
///   with the last scope. A nested `acquire` is still an error. Sibling scopes, such as those in a task group, run one
///   at a time.
/// - **Lock-delay**: if you set `lockDelay` and a holder loses the lock without releasing it, the next holder waits for
///   that time, because the previous holder's writes may still arrive. A holder loses the lock when its session ends,
///   its hold window lapses or its node is deleted. The delay is meant for resources that cannot check tokens (Chubby,
///   2.4). It costs one more request for each acquire. The delay starts when a contender first notices that the holder
///   is gone. Clients that were already waiting measure it on their own clock, and later clients use the clock of the
///   ensemble's leader. The delay is shortened only if that clock jumps forward. Clients of other libraries do not
///   wait.
/// - **Source**: ZooKeeper's recipe for locks; Curator's layout.
public struct DistributedLock: Sendable {
    /// The order in which waiters get the lock.
    public enum Order: Hashable, Sendable {
        /// First in, first out; a release wakes one waiter.
        case fair
        /// The first client to create the single lock node wins, and a release wakes all waiters. This is the simplest
        /// form, and works best with little contention.
        case firstCome
    }

    private let queue: Contenders
    /// The implementation of the first-come order, or `nil` for a fair lock.
    private let firstCome: FirstComeLock?
    private let isReentrant: Bool
    private let lockDelay: Duration?

    /// Creates a handle for the lock at a path. The lock's node is created on first use.
    ///
    /// - Parameters:
    ///   - client: the session that contends.
    ///   - path: the node below which contenders queue. Do not use it for anything else.
    ///   - order: which waiter is next. All clients of one path must use the same order, or `badArguments` is thrown.
    ///   - identity: what others see in ``contenders(limit:)``. The default is the host name and the process id.
    ///   - isReentrant: whether nested scopes share one hold.
    ///   - lockDelay: how long the next holder waits if a hold acquired here ends without a release. It requires the
    ///     fair order, and is at most an hour.
    ///   - acl: the access control list of the nodes that this lock creates.
    public init(
        _ client: any SessionSource, at path: String, order: Order = .fair, identity: String? = nil,
        isReentrant: Bool = false, lockDelay: Duration? = nil, acl: [ACL] = .clientDefault
    ) {
        self.isReentrant = isReentrant
        self.lockDelay = lockDelay
        queue = Contenders(client, at: path, identity: identity, acl: acl)
        firstCome = order == .firstCome ? FirstComeLock(contenders: queue) : nil
    }

    // MARK: - Scoped

    /// Waits for the lock, runs the body, releases the lock.
    ///
    /// The body keeps the caller's isolation, and may use values that are not `Sendable`. It runs in a child task that
    /// is cancelled when the hold is lost or the caller is cancelled; in either case the call returns only when the
    /// body has ended. By then the lock's node has normally been deleted. After a lost connection, a lost hold or a
    /// cancellation the delete may continue in the background, and other contenders wait until it succeeds or the
    /// session ends.
    ///
    /// - Parameters:
    ///   - timeout: how long to wait at most; `nil` waits without a limit, zero tries once.
    ///   - onPosition: is called with the place in the queue, see ``acquire(timeout:onPosition:)``.
    ///   - body: runs while the lock is held. The grant has the fencing token.
    /// - Throws: the body's error, or `holdLost` if the lock was lost before the body ended, with the body's error as
    ///   its cause. If the lock cannot be acquired, the call throws `deadlineExceeded`, `cancelled`, `sessionExpired`,
    ///   `selfDeadlock` or the error of a failed request. It throws `throttled` if the client's option
    ///   `maximumWaitersPerPath` allows no further call to wait.
    public func withLock<R>(
        timeout: Duration? = nil, onPosition: (@Sendable (QueuePosition) -> Void)? = nil,
        _ body: (LockGrant) async throws -> R
    ) async throws -> R {
        if let outer = outerScope {
            let turns = outer.turns
            let isTry = timeout.map { $0 <= .zero } ?? false
            if !isTry { try await turns.take(by: Deadline(after: timeout, on: sessions.runtime), path: path) }
            guard !isTry || turns.tryToTake() else { throw ZooKeeperError.timeout(at: path) }
            defer { turns.pass() }
            if let result = try await share(outer.hold, body) { return result }
        }
        let grant = try await acquire(timeout: timeout, onPosition: onPosition)
        return try await grant.hold.scope { try await body(grant) }
    }

    /// Runs the body and returns its result if the lock is free. Returns `nil` at once if the lock is taken.
    public func tryWithLock<R>(
        _ body: (LockGrant) async throws -> R
    ) async throws -> R? {
        if let outer = outerScope {
            let turns = outer.turns
            guard turns.tryToTake() else { return nil }
            defer { turns.pass() }
            if let result = try await share(outer.hold, body) { return result }
        }
        guard let grant = try await tryAcquire() else { return nil }
        return try await grant.hold.scope { try await body(grant) }
    }

    // MARK: - By handle

    /// Waits for the lock.
    ///
    /// - Parameters:
    ///   - timeout: how long to wait at most; `nil` waits without a limit, zero tries once.
    ///   - onPosition: is called with the place in the queue, at first and whenever it has changed. This costs one
    ///     request a second while the call waits. It is never called for a first-come lock, which has no queue.
    public func acquire(
        timeout: Duration? = nil, onPosition: (@Sendable (QueuePosition) -> Void)? = nil
    ) async throws(ZooKeeperError) -> LockGrant {
        if let timeout, timeout <= .zero {
            guard let grant = try await tryAcquire() else { throw ZooKeeperError.timeout(at: path) }
            return grant
        }
        return try await acquire(
            .init(after: timeout, on: sessions.runtime), isLimited: true, report: onPosition.map { PositionReport($0) })
    }

    /// Takes the lock if it is free. Otherwise returns `nil` and leaves no node behind.
    ///
    /// Throws instead of waiting when a request fails, and at once while there is no connection.
    ///
    /// - Cost: see `docs/reference/RecipeCosts.md`.
    public func tryAcquire() async throws(ZooKeeperError) -> LockGrant? {
        try await hold(patience: .once, deadline: .never).map(LockGrant.init)
    }

    /// Returns the holder and the waiters, in order. For a first-come lock it returns only the holder.
    public func contenders(
        limit: Int = Contenders.defaultListLimit
    ) async throws(ZooKeeperError) -> [Contender] {
        guard let firstCome else { return try await queue.list(limit: limit) }
        guard limit > 0, let holder = try await firstCome.holder() else { return [] }
        return [holder]
    }

    /// Asks a holder to release the lock; see ``Contenders/requestRevocation(of:)``.
    @discardableResult
    public func requestRevocation(of contender: Contender) async throws(ZooKeeperError) -> Bool {
        try await Contenders(sessions, at: path).requestRevocation(of: contender)
    }

    // MARK: - Private

    /// - Parameter isLimited: whether the client's option `maximumWaitersPerPath` applies. Other recipes pass `false`.
    func acquire(
        _ deadline: Deadline, isLimited: Bool, report: PositionReport? = nil
    ) async throws(ZooKeeperError) -> LockGrant {
        guard let hold = try await hold(patience: .wait, deadline: deadline, isLimited: isLimited, report: report)
        else {
            preconditionFailure("an attempt that waits ended without a hold and without an error")
        }
        return LockGrant(hold)
    }

    private func hold(
        patience: BlockingMode, deadline: Deadline, isLimited: Bool = false, report: PositionReport? = nil
    ) async throws(ZooKeeperError) -> Hold? {
        if let lockDelay, firstCome != nil || !(.zero...HoldMarker.delayLimit).contains(lockDelay) {
            throw ZooKeeperError(
                .badArguments, path: path,
                message: "a lock delay needs a fair lock, and must be at most \(HoldMarker.delayLimit)"
            )
        }
        if let firstCome {
            return try await firstCome.acquire(patience: patience, deadline: deadline, as: .lock, isLimited: isLimited)
        }
        return try await queue.acquire(
            .lock, patience: patience, deadline: deadline, delay: lockDelay, report: report, as: .lock,
            isLimited: isLimited)
    }

    /// The enclosing scope in which the calling task already holds this lock, if the lock is reentrant.
    private var outerScope: HeldScope? { isReentrant ? TaskHolds.exclusive(under: path, of: sessions.session) : nil }

    /// Runs the body under the hold of an enclosing scope. Returns `nil` if that hold has ended in the meantime.
    private func share<R>(
        _ hold: Hold, _ body: (LockGrant) async throws -> R
    ) async throws -> R? {
        guard hold.join() else { return nil }
        return try await hold.scope(isNested: true) { try await body(LockGrant(hold, isNested: true)) }
    }

    var sessions: any SessionSource { queue.sessions }

    private var path: String { queue.path }
}
