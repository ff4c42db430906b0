public import ConclaveClient
public import ConclaveCore

/// A barrier that all members pass together, at the beginning and at the end of their work.
///
/// ```swift
/// let round = DoubleBarrier(client, at: "/barriers/round-7", count: 64)
/// try await round.together { try await compute() }         // begins when 64 are there, returns when 64 are done
/// ```
///
/// - **Guarantee**: `enter` returns only after all members were present at the same time. `leave` returns only after
///   all members of the same round have left.
/// - **Layout**: each member has an ephemeral node `<path>/<id>`, and `<path>/ready` exists from when all have entered
///   until all have left. Curator's `DistributedDoubleBarrier` and kazoo's `DoubleBarrier` use the same layout, so
///   their members can share the barrier.
/// - **Broken barriers**: a member that dies, gives up or is cancelled before all have arrived simply does not count.
///   With `breaks` it breaks the barrier: waiters and later arrivals throw `barrierBroken` until ``reset()``. The
///   parent's `cversion` reveals such a member, however briefly it was present. All members must set `breaks`;
///   Curator's and kazoo's members do not notice a broken barrier. Once all have entered, a member that dies counts as
///   having left.
/// - **Cancellation** and deadlines end the wait and remove the member's node.
/// - **Latecomers**: a member that arrives while a round is running joins that round. The members that have already
///   begun to leave do not wait for it, and it never waits for the members of the next round. Its node is renamed to
///   `<id>-late`, so that it neither counts as an arrival for the next round nor breaks that round.
/// - **Failed rounds**: the node `ready` is valid only while at least one member for which it was created is still
///   present. Otherwise the next member removes `ready`.
/// - **Session loss**: a member that waits to enter throws. With an `EnsembleClient`, a member that waits to leave
///   keeps waiting on the next session.
/// - **Unknown outcome**: if a member gives up or fails after it has joined, the others may still have counted it and
///   entered. Its error then has `isOutcomeUnknown`.
/// - **Cost**: see `docs/reference/RecipeCosts.md`.
/// - **Source**: the double barrier recipe of ZooKeeper's documentation.
public struct DoubleBarrier: Sendable {
    let sessions: any SessionSource
    private let path: String
    private let count: Int
    private let breaks: Bool
    private let identity: String
    private let acl: [ACL]

    /// Creates a handle for the barrier at a path. The first member to arrive creates the barrier's node.
    ///
    /// - Parameters:
    ///   - client: the session of the member.
    ///   - path: the parent of the members. It must not be the root or be used for anything else.
    ///   - count: the number of members, at least 1. All members must give the same number.
    ///   - breaks: whether a member that leaves before all have arrived breaks the barrier for the others.
    ///   - identity: the data of the member's node, such as a host name.
    ///   - acl: the access control list of new nodes.
    public init(
        _ client: any SessionSource, at path: String, count: Int, breaks: Bool = false, identity: String = "",
        acl: [ACL] = .clientDefault
    ) {
        sessions = client
        self.path = path
        self.count = max(1, count)
        self.breaks = breaks
        self.identity = identity
        self.acl = acl
    }

    /// Enters the barrier, runs the body, and leaves the barrier. A member whose body throws leaves without waiting for
    /// the others.
    ///
    /// - Parameters:
    ///   - timeout: the longest time to wait. It applies separately to entering and to leaving.
    ///   - body: runs when all members have entered.
    /// - Throws: the body's error, or the errors of ``enter(timeout:)`` and ``DoubleBarrier/Member/leave(timeout:)``.
    public func together<R>(
        timeout: Duration? = nil, _ body: () async throws -> R
    ) async throws -> R {
        let member = try await enter(timeout: timeout)
        let result: R
        do {
            let scope = SessionScope(of: member.client, at: path)
            defer { scope.leave() }
            result = try await scope.run {
                try await OverrunWarning(recipe: .barrier, path: path).watch(on: member.client, body)
            }
        } catch {
            // Wait until the node is removed, or the next member to arrive could see it and assume that this round is
            // still running.
            await member.withdrawAndWait()
            throw error
        }
        do throws(ZooKeeperError) {
            try await member.leave(timeout: timeout)
        } catch {
            // The body has run, so the call has had an effect.
            throw error.afterWrite()
        }
        return result
    }

    /// Joins the barrier and waits until all members have arrived.
    ///
    /// - Parameter timeout: the longest time to wait. `nil` waits indefinitely, and zero enters only if all other
    ///   members are present.
    /// - Throws: `barrierBroken`, `deadlineExceeded`, `cancelled`, `sessionExpired` or the error of a failed request.
    public func enter(timeout: Duration? = nil) async throws(ZooKeeperError) -> DoubleBarrier.Member {
        let nodes = DoubleBarrierNodes(path: path, member: AttemptID(drawnBy: sessions).text)
        let deadline = Deadline(after: timeout, on: sessions.runtime)
        return try await Attempt.run(
            sessions, at: path, acl: acl, by: deadline, afterLoss: .restartsUnlessWritten, addsNode: true
        ) {
            attempt throws(ZooKeeperError) in
            var hasJoined = false
            let runningRound: Zxid?
            var mayBeRenamed = false
            do throws(ZooKeeperError) {
                let departures = breaks ? try await departures(nodes, attempt) : nil
                let (created, first) = try await createMemberNode(nodes, attempt)
                hasJoined = true
                runningRound = try await awaitOthers(nodes, since: created, first, departures, &mayBeRenamed, attempt)
            } catch {
                if error.isSessionOver { throw error.afterWrite(if: hasJoined) }
                let removal = nodes.withdraw(with: attempt.client, after: error)
                if mayBeRenamed { nodes.asLatecomer.withdraw(with: attempt.client, after: error) }
                // Wait for the removal. A node deleted after this call has reported the break might break the next
                // attempt too.
                if error.code == .barrierBroken { await attempt.client.wait(for: removal) }
                throw error.afterWrite(if: hasJoined && error.code != .barrierBroken)
            }
            return DoubleBarrier.Member(
                sessions, client: attempt.client, nodes: runningRound == nil ? nodes : nodes.asLatecomer,
                joining: runningRound)
        }
    }

    /// Returns how many members are present, whether entering, working or leaving. Costs one request.
    public func members() async throws(ZooKeeperError) -> Int {
        try await sessions.ask { client throws(ZooKeeperError) -> Int in
            do throws(ZooKeeperError) {
                let all = try await client.children(of: path)
                let children = try await DoubleBarrierNodes.withoutForeignNodes(all, of: path, client)
                return DoubleBarrierNodes.members(children.names).count
            } catch let error where error.code == .noNode {
                return 0
            }
        }
    }

    /// Makes a broken barrier usable again. Call it only after all members have learned of the break. Costs one
    /// request.
    public func reset() async throws(ZooKeeperError) {
        let ready = NodePath.text(of: DoubleBarrierNodes.readyName, below: path)
        try await sessions.ask(isRepeatable: false) { client throws(ZooKeeperError) in
            try await client.deleteIfPresent(ready)
        }
    }

    // MARK: - Entering

    /// The reads that are sent in the same round trip as the create of this member's node.
    private typealias FirstReads = (ready: Pending<(stat: Stat?, change: Watch)>, members: Pending<Children>)

    /// Waits until `count` members are present. This member's node has the zxid `created`.
    ///
    /// - Parameter mayBeRenamed: is `true` from when the request to enter as a latecomer is sent until it has failed.
    /// - Returns: the zxid at which the round opened, if this member has joined it only afterwards.
    private func awaitOthers(
        _ nodes: DoubleBarrierNodes, since created: Zxid, _ first: FirstReads?, _ departures: DepartureCount?,
        _ mayBeRenamed: inout Bool, _ attempt: Attempt
    ) async throws(ZooKeeperError) -> Zxid? {
        var asked = first
        var members = arrivalTracker(nodes, departures)
        // The leaving members of an earlier round may have listed this member, unless the first reads show no `ready`.
        var mayBeAwaited = true
        var runningRound: Zxid?
        // `badVersion` means that the round has ended since the members were listed.
        try await attempt.until(despite: [.badVersion]) { () throws(ZooKeeperError) -> Void? in
            if mayBeRenamed, try await attempt.client.exists(nodes.asLatecomer.own) != nil { return () }
            (runningRound, mayBeRenamed) = (nil, false)
            let look = asked.take()
            if let ready = try await attempt.watchExists(nodes.ready, asked: look?.ready) {
                if ready.czxid < created, case let round = try await nodes.confirm(ready, attempt.client),
                    round != .broken
                {
                    // If this member misses the round, it restarts the count of departures, so that the deletion of
                    // `ready` is not mistaken for a lost member.
                    members = arrivalTracker(nodes, nil)
                    guard case .running(let original) = round else { return nil }
                    (runningRound, mayBeRenamed) = (ready.czxid, true)
                    mayBeRenamed = try await nodes.enterLate(beside: original, data: Array(identity.utf8), attempt)
                    return mayBeRenamed ? () : nil
                }
            } else {
                // The end of a round writes the parent. It can come between the create and the first reads.
                if mayBeAwaited, try await (look?.members.value()).map({ $0.stat.mzxid > created }) ?? true {
                    try await standAside(nodes, attempt)
                }
                mayBeAwaited = false
                switch try await members.call(attempt, asked: look?.members) {
                case .open: break
                case .complete: if try await make(nodes.ready, data: [], members.version, attempt) { return () }
                case .broken:
                    guard
                        try await make(
                            nodes.ready, data: DoubleBarrierNodes.broken, members.version, attempt)
                    else { return nil }
                    throw ZooKeeperError(.barrierBroken, path: path)
                case .incomplete:
                    // An event on any node other than `ready` means that a member has arrived or left, so check
                    // again.
                    guard try await attempt.wait()?.isSameNode(as: nodes.ready) == true else { return nil }
                }
            }
            // `ready` has been created. It may be gone again already, because kazoo's members delete it first when
            // they leave.
            if breaks, try await isBroken(nodes, attempt) { throw ZooKeeperError(.barrierBroken, path: path) }
            return ()
        }
        return runningRound
    }

    /// Writes this member's node, which tells the members of an earlier round not to wait for it.
    private func standAside(_ nodes: DoubleBarrierNodes, _ attempt: Attempt) async throws(ZooKeeperError) {
        do {
            try await attempt.client.setData(at: nodes.own, to: Array(identity.utf8))
        } catch {
            // The next listing reports a missing node, and a barrier needs no permission to write.
            guard error.code == .noNode || error.code == .noAuth else { throw error }
        }
    }

    private func arrivalTracker(_ nodes: DoubleBarrierNodes, _ departures: DepartureCount?) -> ArrivalTracker {
        ArrivalTracker(
            of: count, at: path, as: nodes.member, sign: DoubleBarrierNodes.readyName, breaks: breaks, departures)
    }

    /// Creates this member's node.
    ///
    /// The id is unique, so an existing node comes from a request whose reply was lost.
    ///
    /// - Returns: the zxid that created the node, and the pending reads if they were sent with a successful create.
    private func createMemberNode(
        _ nodes: DoubleBarrierNodes, _ attempt: Attempt
    ) async throws(ZooKeeperError) -> (created: Zxid, look: FirstReads?) {
        let client = attempt.client
        var parents = ParentCreator(path, of: client, acl: acl)
        return try await attempt.until { () throws(ZooKeeperError) in
            do throws(ZooKeeperError) {
                var pipeline = Pipeline(client)
                parents.provide(in: &pipeline)
                let made = pipeline.create(nodes.own, Array(identity.utf8), mode: .ephemeral, acl: acl)
                let look = (pipeline.watchExists(nodes.ready), pipeline.names(below: path))
                await pipeline.send()
                defer { parents.found() }
                return (try await made.value().stat.czxid, look)
            } catch let error where error.code == .noNode {
                try await parents.missed(attempt)
            } catch let error where error.code == .nodeExists {
                if let found = try await client.exists(nodes.own) { return (found.czxid, nil) }
            }
            return nil
        }
    }

    /// Returns the baseline for detecting departures, read before this member joins; `nil` if the barrier is open, when
    /// members may leave freely.
    private func departures(
        _ nodes: DoubleBarrierNodes, _ attempt: Attempt
    ) async throws(ZooKeeperError) -> DepartureCount? {
        while true {
            do throws(ZooKeeperError) {
                // Read the latest state. With a lagging server's listing, departures from an earlier round would appear
                // to break this round.
                let before = try await attempt.client.children(of: path, consistency: .latest)
                guard before.names.contains(DoubleBarrierNodes.readyName) else {
                    return DoubleBarrierNodes.departures(from: before)
                }
                if let ready = try await attempt.client.exists(nodes.ready),
                    try await nodes.confirm(ready, attempt.client) != .over
                {
                    return nil
                }
            } catch {
                if error.code == .noNode { return DepartureCount(nil) }
                try await attempt.recover(from: error)
            }
        }
    }

    /// Creates the `ready` node, which wakes all waiters. Returns `false` if another member has created it.
    ///
    /// The parent's version counts finished rounds, and checking it keeps a delayed request from opening the next
    /// round.
    private func make(
        _ ready: String, data: [UInt8], _ version: Int32, _ attempt: Attempt
    ) async throws(ZooKeeperError) -> Bool {
        do throws(ZooKeeperError) {
            try await attempt.client.transaction([
                .check(path, version: version), .create(ready, data, mode: .persistent, acl: acl),
            ])
            return true
        } catch let error where error.code == .nodeExists {
            return false
        }
    }

    private func isBroken(_ nodes: DoubleBarrierNodes, _ attempt: Attempt) async throws(ZooKeeperError) -> Bool {
        do throws(ZooKeeperError) {
            return try await attempt.client.data(at: nodes.ready).bytes == DoubleBarrierNodes.broken
        } catch let error where error.code == .noNode {
            // The other members have passed and left, and the last of them deleted `ready`.
            return false
        }
    }
}
