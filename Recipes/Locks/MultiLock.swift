public import ConclaveClient
public import ConclaveCore

/// Several locks that are held together or not at all.
///
/// ```swift
/// let transfer = MultiLock(client, at: ["/locks/account-7", "/locks/account-9"])
/// try await transfer.withLock { grant in try await move(fencingToken: grant.token) }
/// ```
///
/// - **Guarantee**: each path is locked as by a single lock (S1–S9 in `docs/reference/Safety.md`): conflicting holds
///   exclude each other, fencing tokens increase, and the body is cancelled if the hold is lost. One token covers all
///   paths, and the hold ends if any of its nodes is deleted. Multi-locks cannot deadlock with each other, in whatever
///   order they name their paths: each joins all its queues in one transaction, so two of them have the same order in
///   every shared queue. This requires a task to take all its locks with one multi-lock. Nested multi-locks can
///   deadlock.
/// - **Layout**: each path gets the node of a ``DistributedLock`` or ``ReadWriteLock``, so a multi-lock interoperates
///   with those and with Curator's and kazoo's locks.
/// - **Cancellation and deadline** end the wait at once; all nodes are removed in the background.
/// - **Session loss**: a holder loses all its locks. A waiter throws `sessionExpired` if it uses a `ZooKeeperClient`,
///   and queues again on the next session if it uses an `EnsembleClient`.
/// - **Cost**: see `docs/reference/RecipeCosts.md`.
/// - **Source**: ZooKeeper's recipe for locks, and the total order of transactions that atomic broadcast provides.
public struct MultiLock: Sendable {
    /// One of the locks, and how it is held.
    public struct Member: Hashable, Sendable {
        let path: String
        let kind: ContenderKind

        /// A ``DistributedLock`` in fair order.
        public static func lock(_ path: String) -> Member { Member(path: path, kind: .lock) }
        /// A ``ReadWriteLock``, for reading.
        public static func read(_ path: String) -> Member { Member(path: path, kind: .read) }
        /// A ``ReadWriteLock``, for writing.
        public static func write(_ path: String) -> Member { Member(path: path, kind: .write) }
    }

    /// The most locks that can be held together.
    static let memberLimit = RecipeLimits.multiLockMembers.value

    let sessions: any SessionSource
    private let members: [Member]
    private let identity: String?
    private let acl: [ACL]

    /// Creates a multi-lock of exclusive locks at `paths`; see ``init(_:_:identity:acl:)``.
    public init(_ client: any SessionSource, at paths: [String], identity: String? = nil, acl: [ACL] = .clientDefault) {
        self.init(client, paths.map { .lock($0) }, identity: identity, acl: acl)
    }

    /// Creates a multi-lock from exclusive, read and write locks.
    ///
    /// - Parameters:
    ///   - client: the session that contends.
    ///   - members: 1 to 1,000 locks in any order, no path twice.
    ///   - identity: what others see in the contenders' lists. The default is the host name and the process id.
    ///   - acl: the access control list of the nodes that are created.
    public init(_ client: any SessionSource, _ members: [Member], identity: String? = nil, acl: [ACL] = .clientDefault)
    {
        sessions = client
        self.members = members.sorted { NodePath($0.path) < NodePath($1.path) }
        self.identity = identity
        self.acl = acl
    }

    /// Waits for all the locks, runs the body, releases them; see ``DistributedLock/withLock(timeout:onPosition:_:)``.
    public func withLock<R>(
        timeout: Duration? = nil, onPosition: (@Sendable (QueuePosition) -> Void)? = nil,
        _ body: (LockGrant) async throws -> R
    ) async throws -> R {
        let grant = try await acquire(timeout: timeout, onPosition: onPosition)
        return try await grant.hold.scope { try await body(grant) }
    }

    /// Runs the body if all the locks are free and returns its result; returns `nil` at once if one is not.
    public func tryWithLock<R>(
        _ body: (LockGrant) async throws -> R
    ) async throws -> R? {
        guard let grant = try await tryAcquire() else { return nil }
        return try await grant.hold.scope { try await body(grant) }
    }

    /// Waits for all the locks.
    ///
    /// - Parameters:
    ///   - timeout: how long to wait at most; `nil` waits without a limit, zero tries once.
    ///   - onPosition: is called with the place in the queue that has the most contenders ahead.
    /// - Throws: `badArguments` for no locks, too many, or the same path twice; otherwise the same errors as
    ///   ``DistributedLock/acquire(timeout:onPosition:)``.
    public func acquire(timeout: Duration? = nil, onPosition: (@Sendable (QueuePosition) -> Void)? = nil)
        async throws(ZooKeeperError) -> LockGrant
    {
        let isTry = timeout.map { $0 <= .zero } ?? false
        let hold = try await hold(
            patience: isTry ? .once : .wait, deadline: isTry ? .never : .init(after: timeout, on: sessions.runtime),
            report: onPosition.map { PositionReport($0) })
        guard let hold else { throw ZooKeeperError.timeout(at: members.first?.path) }
        return LockGrant(hold)
    }

    /// Takes all the locks if none of them requires waiting. Otherwise returns `nil` and leaves no node behind.
    public func tryAcquire() async throws(ZooKeeperError) -> LockGrant? {
        try await hold(patience: .once, deadline: .never).map(LockGrant.init)
    }

    private func hold(patience: BlockingMode, deadline: Deadline, report: PositionReport? = nil)
        async throws(ZooKeeperError) -> Hold?
    {
        guard let first = members.first, members.count <= Self.memberLimit else {
            throw ZooKeeperError(
                .badArguments, message: "a multi-lock needs 1 to \(Self.memberLimit) locks, not \(members.count)")
        }
        for (member, next) in zip(members, members.dropFirst()) where member.path.isSameNode(as: next.path) {
            throw ZooKeeperError(.badArguments, path: member.path, message: "the same lock is named twice")
        }
        return try await Hold.acquire(
            .multiLock, from: sessions, at: first.path, acl: acl, by: deadline, patience,
            countingAt: members.map(\.path)
        ) { attempt throws(ZooKeeperError) -> Hold? in
            let data = attempt.client.nodeData(forIdentity: identity)
            let queue = MultiLockContender(attempt, members, identity: data, report: report)
            guard let first = try await queue.run() else { return nil }
            let hold = Hold(
                client: attempt.client, nodes: first.nodes, token: FencingToken(first.czxid),
                removal: .byName, recipeTrace: attempt.recipeTrace)
            hold.begin(ownWatch: nil)
            return hold
        }
    }
}
