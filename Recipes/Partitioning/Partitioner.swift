public import ConclaveClient
public import ConclaveCore
import ConclaveSystem
import RecipeLayouts

/// Divides named shares of work among members. As few shares as possible move, and each has a fencing token.
///
/// ```swift
/// let partitioner = Partitioner(client, at: "/jobs/orders", member: "host-7", shares: (0..<64).map { "p\($0)" })
/// try await partitioner.run { share in                       // once for each share that this member gets
///     while true { try await process(share.name, fencingToken: share.token) }
/// }
/// ```
///
/// Each share is a lock. An elected member writes the assignment of shares to members into one node. Every member reads
/// that node, releases the shares assigned to others, and acquires its own. A wrong or stale assignment can delay a
/// share, but the lock keeps the share from running on two members.
///
/// - **Guarantee**: each share has the lock guarantees S1 to S5 of `docs/reference/Safety.md`: one member runs it at a
///   time within the hold window, and its tokens grow. The members' share counts differ by at most one, and as few
///   shares as possible move. A dead member's shares move once its session has expired. A share is released before its
///   next owner takes it.
/// - **Layout**: members are in `path/members/<member>`, the election in `path/assigner`, and the assignment in
///   `path/assignment` as JSON. `path/shares/<share>` is a ``DistributedLock``.
/// - **Cancellation**: the member cancels each share's body, waits for the body to end, and releases the share's lock.
///   Then the member leaves the group.
/// - **Session loss**: every body is cancelled, and ``run(until:_:)`` throws `holdLost`. With an `EnsembleClient`, the
///   member instead rejoins on the next session.
/// - **Cost**: see `docs/reference/RecipeCosts.md`.
/// - **Source**: shares move as in Kafka's cooperative sticky assignment. The recipe is built on ``DistributedLock``
///   and ``MasterElection``.
public struct Partitioner: Sendable {
    private(set) var sessions: any SessionSource
    let path: String
    let member: String
    let shares: [String]
    private let hasLookalikes: Bool
    let settle: Duration
    let acl: [ACL]

    var membersPath: String { path + PartitionerChild.members.suffix }
    var assignmentPath: String { path + PartitionerChild.assignment.suffix }

    /// Creates one member of the partitioner at a path. The member joins when you call ``run(until:_:)``.
    ///
    /// - Parameters:
    ///   - client: the connection to the servers.
    ///   - path: the partitioner's node, which is the same for all members.
    ///   - member: this member's unique name, which must be a valid node name.
    ///   - shares: the names of all shares, which must be valid node names. If members give different lists, the
    ///     elected member's list is used. The names of shares and members must together fit into one node.
    ///   - settle: how long to wait for more new members before shares move to them. Shares of members that have left
    ///     move at once.
    ///   - acl: the access control list of the nodes that are created.
    public init(
        _ client: any SessionSource, at path: String, member: String, shares: some Sequence<String>,
        settle: Duration = .milliseconds(500), acl: [ACL] = .clientDefault
    ) {
        sessions = client
        self.path = path
        self.member = member
        let names = Set(names: shares)
        self.shares = names.map(\.text).sorted()
        hasLookalikes = Set(self.shares).count < names.count
        self.settle = settle
        self.acl = acl
    }

    /// A share of the work, for as long as this member has it.
    public struct Share: Sendable {
        /// The share's name.
        public let name: String
        /// The grant of the share's lock, which provides the hold window, notice of a loss, and guarded writes.
        public let grant: LockGrant

        /// A fencing token greater than the token of every earlier owner of this share.
        /// Record it in the storage before the first read, and send it with every write; see ``FenceGuard``.
        public var token: FencingToken { grant.token }
    }

    // MARK: - Taking part

    /// Joins the group and works on this member's shares until the task is cancelled.
    ///
    /// The body runs each time this member gets a share, in a child task that is cancelled when the share is reassigned
    /// or lost. The share is released only after the body has ended. If a body returns by itself, this member keeps the
    /// share, and nothing runs for it.
    ///
    /// - Parameters:
    ///   - end: requests a graceful shutdown by returning or throwing. No new body starts then, and the call releases
    ///     its shares and returns once the running bodies have ended.
    ///   - body: the work on one share. A body that would run forever must observe the shutdown itself.
    /// - Throws: a body's error, after all other bodies have been cancelled; `holdLost` when the session is over.
    ///   Errors from a body whose share is being taken away are ignored.
    public func run(
        until end: (@Sendable () async throws -> Void)? = nil, _ body: @escaping @Sendable (Share) async throws -> Void
    ) async throws {
        for share in shares { try NodeName(share).check(as: "a share", at: path) }
        // Share names are JSON keys in the assignment, and a decoder may merge keys that differ only in Unicode
        // normalisation.
        guard !hasLookalikes else {
            throw ZooKeeperError(
                .badArguments, path: path, message: "the names of two shares differ only in their Unicode normalisation"
            )
        }
        try await RepeatedBody.track { runs in
            try await GracefulShutdown.run(at: end) { grace in
                try await takePartInEachSession { share in
                    try await grace.during(on: share.grant.hold.client) { try await runs.run { try await body(share) } }
                }
            }
        }
    }

    private func takePartInEachSession(_ body: @escaping @Sendable (Share) async throws -> Void) async throws {
        while true {
            // Bind a copy to one session, so that the membership, the election and the shares are all lost together.
            var part = self
            let client = sessions.session
            part.sessions = client
            do {
                return try await part.takePart(body)
            } catch {
                guard sessions.successor(of: client, for: path) != nil else { throw error }
                let own = error as? ZooKeeperError
                guard !error.isCancellation, own?.isInterruption != true, own?.code != .holdLost else { continue }
                client.report(error, of: .partitioner, at: path, "the member joins again with a new session")
            }
        }
    }

    private func takePart(_ body: @escaping @Sendable (Share) async throws -> Void) async throws {
        var group = Group(sessions, at: membersPath, acl: acl)
        // The lock of each share reports the user's body.
        group.overrunWarning = nil
        try await group.withMembership(as: member) { _ in
            try await withThrowingTaskGroup(of: Void.self) { tasks in
                tasks.addTask { try await assign() }
                tasks.addTask { try await follow(body) }
                defer { tasks.cancelAll() }
                try await tasks.next()
            }
        }
    }

    /// Follows the assignment, starting the shares that this member gains and stopping those that it loses.
    private func follow(_ body: @escaping @Sendable (Share) async throws -> Void) async throws {
        let failure = OneShot<any Error>()
        let result = await Scope.run {
            try await withThrowingTaskGroup(of: Void.self) { tasks in
                var running: [NodeName: OneShot<Void>] = [:]
                for try await revision in SharedConfiguration<Partitioner.Assignment>(sessions, at: assignmentPath)
                    .updates
                {
                    let own = Set(names: revision.value.shares(of: member))
                    for share in running.keys.sorted() where !own.contains(share) {
                        running[share]?.fire(())
                        running[share] = nil
                    }
                    for share in own.sorted() where running[share] == nil {
                        let stop = OneShot<Void>()
                        running[share] = stop
                        tasks.addTask { await keep(share.text, until: stop, failure: failure, body) }
                    }
                }
                tasks.cancelAll()
            }
        } until: { () async throws(CancellationError) in
            _ = try await failure.wait()
            return true
        }
        if let error = failure.value { throw error }
        try result.get()
        try Task.checkCancellation()
    }

    /// Acquires one share's lock and runs the body, again after each loss of the lock, until `stop` fires.
    private func keep(
        _ share: String, until stop: OneShot<Void>, failure: OneShot<any Error>,
        _ body: @escaping @Sendable (Share) async throws -> Void
    ) async {
        let lock = DistributedLock(
            sessions, at: path + PartitionerChild.shares.suffix + "/" + share, identity: member, acl: acl)
        let result = await Scope.run {
            while true {
                let grant = try await lock.acquire(.never, isLimited: false)
                // After a loss, the next acquire waits for a connection, or throws if the session is over.
                _ = try await grant.hold.scopeUnlessLost {
                    try await body(Share(name: share, grant: grant))
                    // Keep the lock after the body has returned, because finishing the work does not free the share
                    // for other members.
                    try await OneShot<Void>().wait()
                }
            }
        } until: { () async throws(CancellationError) in
            try await stop.wait()
            return true
        }
        // An error of a body that has been told to stop is that body's way of reporting the cancellation.
        if case .failure(let error) = result, stop.value == nil, !Task.isCancelled { failure.fire(error) }
    }

    // MARK: - Inspecting

    /// Returns the current assignment of shares to members; `nil` before the first one is written. Costs one request.
    public func assignment() async throws -> Partitioner.Assignment? {
        try await SharedConfiguration<Partitioner.Assignment>(sessions, at: assignmentPath).current()?.value
    }

    /// Returns the member that holds a share, followed by the members that wait for it.
    public func holders(of share: String) async throws(ZooKeeperError) -> [Contender] {
        try NodeName(share).check(as: "a share", at: path)
        return try await Contenders(sessions, at: path + PartitionerChild.shares.suffix + "/" + share).list()
    }
}
