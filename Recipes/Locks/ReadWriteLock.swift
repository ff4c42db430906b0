public import ConclaveClient
public import ConclaveCore

/// A lock that many clients may hold for reading, or one client for writing.
///
/// The lock is granted in the order in which calls reach the servers. A reader that comes after a waiting writer waits
/// behind it, so writers do not starve.
///
/// - **Guarantee**: a reader holds the lock when no writer is ahead of it, and a writer when no contender is ahead of
///   it (S1–S9 in `docs/reference/Safety.md`). A reader's token is lower than the token of every later writer.
/// - **Layout**: `<path>/_c_<uuid>-__READ__<number>` and `…-__WRIT__<number>`, those of Curator's
///   `InterProcessReadWriteLock`. The `__rlock__` nodes of kazoo count as readers, and any other sequential child
///   counts as a writer.
/// - **Cancellation, deadline, session loss, self-deadlock**: as for ``DistributedLock``. A task that holds the write
///   lock and requests the read lock gets `selfDeadlock`; use ``downgrade(_:)`` instead.
/// - **Cost**: see `docs/reference/RecipeCosts.md`.
/// - **Source**: ZooKeeper's recipe for shared locks; Curator's layout.
public struct ReadWriteLock: Sendable {
    let contenders: Contenders

    /// Creates a handle for the lock at a path. The lock's node is created on first use.
    ///
    /// - Parameters:
    ///   - client: the session that contends.
    ///   - path: the node below which contenders queue. Do not use it for anything else.
    ///   - identity: what others see in ``contenders(limit:)``. The default is the host name and the process id.
    ///   - acl: the access control list of the nodes that this lock creates.
    public init(_ client: any SessionSource, at path: String, identity: String? = nil, acl: [ACL] = .clientDefault) {
        contenders = Contenders(client, at: path, identity: identity, acl: acl)
    }

    // MARK: - Scoped

    /// Waits for the read lock, runs the body, and releases the lock; see
    /// ``DistributedLock/withLock(timeout:onPosition:_:)``.
    public func withReadLock<R>(
        timeout: Duration? = nil, onPosition: (@Sendable (QueuePosition) -> Void)? = nil,
        _ body: (LockGrant) async throws -> R
    ) async throws -> R {
        let grant = try await acquireRead(timeout: timeout, onPosition: onPosition)
        return try await grant.hold.scope { try await body(grant) }
    }

    /// Waits for the write lock, runs the body, and releases the lock; see
    /// ``DistributedLock/withLock(timeout:onPosition:_:)``.
    public func withWriteLock<R>(
        timeout: Duration? = nil, onPosition: (@Sendable (QueuePosition) -> Void)? = nil,
        _ body: (LockGrant) async throws -> R
    ) async throws -> R {
        let grant = try await acquireWrite(timeout: timeout, onPosition: onPosition)
        return try await grant.hold.scope { try await body(grant) }
    }

    /// Waits for a read lock that can be upgraded to the write lock, and runs the body; see
    /// ``acquireUpgradableRead(timeout:onPosition:)``.
    public func withUpgradableReadLock<R>(
        timeout: Duration? = nil, onPosition: (@Sendable (QueuePosition) -> Void)? = nil,
        _ body: (LockGrant) async throws -> R
    ) async throws -> R {
        let grant = try await acquireUpgradableRead(timeout: timeout, onPosition: onPosition)
        return try await grant.hold.scope { try await body(grant) }
    }

    /// Runs the body under the read lock if no writer holds the lock or waits for it. Otherwise returns `nil` at once.
    public func tryWithReadLock<R>(_ body: (LockGrant) async throws -> R) async throws -> R? {
        guard let grant = try await tryAcquireRead() else { return nil }
        return try await grant.hold.scope { try await body(grant) }
    }

    /// Runs the body under the write lock if the lock has no holder or waiter. Otherwise returns `nil` at once.
    public func tryWithWriteLock<R>(_ body: (LockGrant) async throws -> R) async throws -> R? {
        guard let grant = try await tryAcquireWrite() else { return nil }
        return try await grant.hold.scope { try await body(grant) }
    }

    // MARK: - By handle

    /// Waits for the read lock, which is granted when no writer is ahead in the queue.
    ///
    /// - Parameters:
    ///   - timeout: how long to wait at most; `nil` waits without a limit, zero tries once.
    ///   - onPosition: is called with the place in the queue, see ``DistributedLock/acquire(timeout:onPosition:)``.
    public func acquireRead(timeout: Duration? = nil, onPosition: (@Sendable (QueuePosition) -> Void)? = nil)
        async throws(ZooKeeperError) -> LockGrant
    {
        try await acquire(.read, timeout: timeout, onPosition)
    }

    /// Waits for the write lock, which is granted when no contender is ahead in the queue.
    ///
    /// - Parameters:
    ///   - timeout: how long to wait at most; `nil` waits without a limit, zero tries once.
    ///   - onPosition: is called with the place in the queue, see ``DistributedLock/acquire(timeout:onPosition:)``.
    public func acquireWrite(timeout: Duration? = nil, onPosition: (@Sendable (QueuePosition) -> Void)? = nil)
        async throws(ZooKeeperError) -> LockGrant
    {
        try await acquire(.write, timeout: timeout, onPosition)
    }

    /// Takes the lock for reading if no writer holds or waits; else returns `nil` and leaves nothing behind.
    public func tryAcquireRead() async throws(ZooKeeperError) -> LockGrant? {
        try await contenders.acquire(.read, patience: .once, deadline: .never, as: .readLock).map(LockGrant.init)
    }

    /// Takes the write lock if the lock has no holder or waiter. Otherwise returns `nil` and leaves no node behind.
    public func tryAcquireWrite() async throws(ZooKeeperError) -> LockGrant? {
        try await contenders.acquire(.write, patience: .once, deadline: .never, as: .writeLock).map(LockGrant.init)
    }

    // MARK: - Changing the mode

    /// Waits until no writer is ahead, and takes the read lock with the right to upgrade it to the write lock.
    ///
    /// An upgradable reader queues as a writer, but reads together with the readers ahead of it. Later contenders wait,
    /// so no write can come between its read and its write, and two upgradable readers cannot deadlock. The holder
    /// continues with ``upgrade(_:timeout:)``, with ``downgrade(_:)``, which admits the readers behind it, or with a
    /// release. ``contenders(limit:)`` does not show it as a holder while readers are ahead of it.
    ///
    /// - Parameters:
    ///   - timeout: how long to wait at most; `nil` waits without a limit, zero tries once.
    ///   - onPosition: is called with the place in the queue, see ``DistributedLock/acquire(timeout:onPosition:)``.
    public func acquireUpgradableRead(timeout: Duration? = nil, onPosition: (@Sendable (QueuePosition) -> Void)? = nil)
        async throws(ZooKeeperError) -> LockGrant
    {
        try await acquire(.write, isShared: true, timeout: timeout, onPosition)
    }

    /// Waits until all earlier readers have released, and turns an upgradable grant into a write lock with the same
    /// token.
    ///
    /// ```swift
    /// try await catalogue.withUpgradableReadLock { grant in
    ///     guard try await isOutdated() else { return }
    ///     // Waits until all earlier readers have released the lock.
    ///     try await catalogue.upgrade(grant)
    ///     try await save(token: grant.token)
    /// }
    /// ```
    ///
    /// The grant remains a read lock during the wait, and after any error other than `holdLost`.
    ///
    /// - Parameters:
    ///   - grant: an upgradable grant.
    ///   - timeout: how long to wait at most; `nil` waits without a limit, zero tries once.
    /// - Throws: `deadlineExceeded`, `cancelled` or `holdLost`; `selfDeadlock` if the calling task is itself one of the
    ///   earlier readers; `badArguments` for a grant that is not upgradable.
    /// - Cost: one request if there are no other readers, plus two watches and a listing for each awaited reader.
    public func upgrade(_ grant: LockGrant, timeout: Duration? = nil) async throws(ZooKeeperError) {
        let isTry = timeout.map { $0 <= .zero } ?? false
        let isDone = try await contenders.upgrade(
            grant, patience: isTry ? .once : .wait,
            deadline: isTry ? .never : .init(after: timeout, on: contenders.sessions.runtime))
        guard isDone else { throw ZooKeeperError.timeout(at: contenders.path) }
    }

    /// Turns a write lock or an upgradable read lock into a read lock. No writer can acquire the lock in between.
    ///
    /// One transaction replaces the writer's node with a reader's node at the same place in the queue. This admits the
    /// readers behind it, and keeps waiting writers from overtaking it (the bug reported in CURATOR-621). The read lock
    /// keeps the writer's token, which is lower than the tokens of later writers.
    ///
    /// Inside a scope such as `withWriteLock`, the call returns the same grant, which is a read lock until the body
    /// ends. A grant from an `acquire` method is released, and a new grant is returned.
    ///
    /// - Throws: `holdLost` if the hold had ended; `badArguments` for a grant that is not for writing at this path;
    ///   otherwise the transaction's error. A rejected transaction changes nothing. If the outcome is unknown, the lock
    ///   is given up entirely, which a scope sees as a loss.
    /// - Cost: one request.
    public func downgrade(_ grant: LockGrant) async throws(ZooKeeperError) -> LockGrant {
        try await contenders.downgrade(grant)
    }

    /// Returns the holders and the waiters, in order.
    public func contenders(
        limit: Int = Contenders.defaultListLimit
    ) async throws(ZooKeeperError) -> [Contender] {
        try await contenders.list(limit: limit)
    }

    /// Asks a holder to release the lock; see ``Contenders/requestRevocation(of:)``.
    @discardableResult
    public func requestRevocation(of contender: Contender) async throws(ZooKeeperError) -> Bool {
        try await contenders.requestRevocation(of: contender)
    }

    private func acquire(
        _ kind: ContenderKind, isShared: Bool? = nil, timeout: Duration?,
        _ onPosition: (@Sendable (QueuePosition) -> Void)?
    ) async throws(ZooKeeperError) -> LockGrant {
        let patience: BlockingMode = if let timeout, timeout <= .zero { .once } else { .wait }
        guard
            let hold = try await contenders.acquire(
                kind, isShared: isShared, patience: patience,
                deadline: patience == .once ? .never : .init(after: timeout, on: contenders.sessions.runtime),
                report: onPosition.map { PositionReport($0) },
                as: kind == .read || isShared == true ? .readLock : .writeLock, isLimited: true)
        else { throw ZooKeeperError.timeout(at: contenders.path) }
        return LockGrant(hold)
    }
}
