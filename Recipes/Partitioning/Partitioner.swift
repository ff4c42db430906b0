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
/// Each share is a lock. An elected member writes into one node who should have which share. Every member reads it,
/// releases the shares of others and waits for its own. A wrong or old assignment can make a share wait, but never run
/// twice, because the lock prevents that.
///
/// - **Guarantee**: S1 to S5 for each share, with *share* for *lock*: one member runs it at a time within the hold
///   window, tokens grow. Members differ by at most one share; only the fewest possible shares move. The shares of a
///   member that dies are with others once its session is over; a share that moves is let go before it is taken.
/// - **Layout**: members `path/members/<member>`, election `path/assigner`, assignment `path/assignment` (JSON),
///   shares `path/shares/<share>/…-lock-<n>`: that of ``DistributedLock``.
/// - **Cancellation**: every share's body is cancelled and waited for, its lock released, then the group is left.
/// - **Session loss**: every body is cancelled, ``run(_:)`` throws `holdLost`; with an `EnsembleClient` it takes part
///   again with the next session.
/// - **Cost**: see `docs/WorkPartitioning.md`.
/// - **Source**: Kafka's cooperative sticky assignment for what moves; ``DistributedLock`` and ``MasterElection`` for
///   the rest.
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

    /// Takes part in the division of work at a path.
    ///
    /// - Parameters:
    ///   - client: the connection to the servers.
    ///   - path: the node below which the members meet; the same for all members.
    ///   - member: the name of this member, unique among them: a node's name.
    ///   - shares: the names of all shares, each a node's name; the same for all members. If they disagree, the
    ///     leader's list is used. Together with the members' names they must fit into one node.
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
        /// Its name.
        public let name: String
        /// The lock that stands for it: its hold window, its loss and its guarded writes.
        public let grant: LockGrant

        /// A token that is higher than that of every earlier owner of this share.
        /// Record it in the storage before the first read, and send it with every write; see ``FenceGuard``.
        public var token: FencingToken { grant.token }
    }

    // MARK: - Taking part

    /// Takes part until the task is cancelled.
    ///
    /// The body runs once for each share whenever this member gets it, in a child task that is cancelled when the share
    /// goes to another member or is lost; only when it has ended does the share go on. If a body returns by itself,
    /// this member keeps the share, and nothing runs for it.
    ///
    /// - Throws: what a body throws, after all others have been cancelled; `holdLost` when the session is over;
    ///   `cancelled`. Errors of a body whose share is being taken away do not count.
    public func run(_ body: @escaping @Sendable (Share) async throws -> Void) async throws {
        for share in shares { try NodeName(share).check(as: "a share", at: path) }
        // The assignment is JSON, whose readers may take names that look alike for one.
        guard !hasLookalikes else {
            throw ZooKeeperError(
                .badArguments, path: path, message: "the names of two shares differ only in their Unicode normalisation"
            )
        }
        while true {
            // One session for members, election and shares: they are lost together.
            var part = self
            let client = sessions.session
            part.sessions = client
            do {
                return try await part.takePart(body)
            } catch {
                guard sessions.successor(of: client) != nil else { throw error }
            }
        }
    }

    /// The same, with a graceful end: when `end` has returned no body begins, and those that run come to their end. Then the call
    /// gives its shares up and returns. It also returns when the task is cancelled.
    ///
    /// - Parameters:
    ///   - end: is waited for; what it throws only means that it has ended.
    ///   - body: as in ``run(_:)``. One that has no end of its own must look for the shutdown too.
    public func run(
        until end: @escaping @Sendable () async throws -> Void, _ body: @escaping @Sendable (Share) async throws -> Void
    ) async throws {
        try await GracefulEnd.run(at: end) { grace in
            try await run { share in try await grace.during(on: share.grant.hold.client) { try await body(share) } }
        }
    }

    private func takePart(_ body: @escaping @Sendable (Share) async throws -> Void) async throws {
        let group = Group(sessions, at: membersPath, acl: acl)
        try await group.withMembership(as: member) { _ in
            try await withThrowingTaskGroup(of: Void.self) { tasks in
                tasks.addTask { try await assign() }
                tasks.addTask { try await follow(body) }
                defer { tasks.cancelAll() }
                try await tasks.next()
            }
        }
    }

    /// Runs what the newest assignment gives to this member, and stops what it gives to others.
    private func follow(_ body: @escaping @Sendable (Share) async throws -> Void) async throws {
        let failure = OneShot<any Error>()
        let result = await Scope.run {
            try await withThrowingTaskGroup(of: Void.self) { tasks in
                var running: [NodeName: OneShot<Void>] = [:]
                for try await revision in SharedConfiguration<ShareAssignment>(sessions, at: assignmentPath).updates {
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

    /// Has one share, again after each loss, until it is told to stop.
    private func keep(
        _ share: String, until stop: OneShot<Void>, failure: OneShot<any Error>,
        _ body: @escaping @Sendable (Share) async throws -> Void
    ) async {
        let lock = DistributedLock(
            sessions, at: path + PartitionerChild.shares.suffix + "/" + share, identity: member, acl: acl)
        let result = await Scope.run {
            while true {
                let grant = try await lock.acquire()
                do {
                    try await grant.hold.scope {
                        try await body(Share(name: share, grant: grant))
                        // Nobody else gets it for that the work on it is done.
                        try await OneShot<Void>().wait()
                    }
                } catch {
                    // The next acquire waits for a connection, or throws if the session is over.
                    guard grant.loss != nil, !Task.isCancelled else { throw error }
                }
            }
        } until: { () async throws(CancellationError) in
            try await stop.wait()
            return true
        }
        if case .failure(let error) = result, stop.value == nil, !Task.isCancelled { failure.fire(error) }
    }

    // MARK: - Looking on

    /// Who should have which share; `nil` before the first assignment. Cost: one request.
    public func assignment() async throws -> ShareAssignment? {
        try await SharedConfiguration<ShareAssignment>(sessions, at: assignmentPath).current()?.value
    }

    /// Who has a share now, and who waits for it: the first has it.
    public func holders(of share: String) async throws(ZooKeeperError) -> [Contender] {
        try NodeName(share).check(as: "a share", at: path)
        return try await Contenders(sessions, at: path + PartitionerChild.shares.suffix + "/" + share).list()
    }
}
