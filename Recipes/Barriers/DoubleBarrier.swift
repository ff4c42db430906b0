public import ConclaveClient
public import ConclaveCore

/// A barrier that all members pass together, at the beginning and at the end of their work.
///
/// ```swift
/// let round = DoubleBarrier(client, at: "/barriers/round-7", count: 64)
/// try await round.together { try await compute() }         // begins when 64 are there, returns when 64 are done
/// ```
///
/// - **Guarantee**: `enter` returns after a moment at which all members were there together. `leave` returns after all
///   those have left that were in with this member.
/// - **Layout**: `<path>/<id>` ephemeral for each member, `<path>/ready` while they are in; as Curator's
///   `DistributedDoubleBarrier` and kazoo's `DoubleBarrier`, whose members count with ours.
/// - **Broken barriers**: a member that dies, gives up or is cancelled before all are there simply is not there. With
///   `breaks` it breaks the barrier: those who wait throw `barrierBroken`, and so does who comes later, until ``reset()``.
///   No member goes unnoticed, however short its stay: the server counts them (`cversion`). All members must ask for it;
///   Curator's and kazoo's do not notice. While they work and when they leave, a member that dies counts as having left.
/// - **Cancellation** and deadlines end the wait and remove the member's node.
/// - **Failed rounds**: `ready` counts only while a member is there that is older than it. Else the next member removes it.
/// - **Session loss**: waiters throw; with an `EnsembleClient` they wait on with the next session.
/// - **Cost**: see `docs/Barriers.md`.
/// - **Source**: the double barrier recipe of ZooKeeper's documentation.
public struct DoubleBarrier: Sendable {
    let sessions: any SessionSource
    private let path: String
    private let count: Int
    private let breaks: Bool
    private let identity: String
    private let acl: [ACL]

    /// A barrier at a path, which is created when the first member comes.
    ///
    /// - Parameters:
    ///   - client: the session of the member.
    ///   - path: the parent of the members, not the root; for nothing else.
    ///   - count: how many members there are, at least 1; the same for all.
    ///   - breaks: whether a member that goes before all are there breaks the barrier for the others.
    ///   - identity: the data of the member's node, such as a host name.
    ///   - acl: the access control list of the nodes that this creates.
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

    /// Enters, runs the body, leaves. A member whose body throws leaves without waiting for the others.
    ///
    /// - Parameters:
    ///   - timeout: how long to wait at most, to enter and again to leave.
    ///   - body: runs when all members have entered.
    /// - Throws: what the body throws; else as ``enter(timeout:)`` and ``DoubleBarrierMember/leave(timeout:)``.
    public func together<R>(
        timeout: Duration? = nil, _ body: () async throws -> R
    ) async throws -> R {
        let member = try await enter(timeout: timeout)
        let result: R
        do {
            let scope = SessionScope(of: member.client, at: path)
            defer { scope.leave() }
            result = try await scope.run(body)
        } catch {
            // Whoever comes next must not find this member, and take the round for one that goes on.
            await member.withdrawAndWait()
            throw error
        }
        try await member.leave(timeout: timeout)
        return result
    }

    /// Comes to the barrier and waits until all members are there.
    ///
    /// - Parameter timeout: how long to wait at most; `nil` waits without a limit, zero enters only if all others are there.
    /// - Throws: `barrierBroken`, `deadlineExceeded`, `cancelled`, `sessionExpired` or what a request threw.
    public func enter(timeout: Duration? = nil) async throws(ZooKeeperError) -> DoubleBarrierMember {
        let nodes = DoubleBarrierNodes(path: path, member: AttemptID(drawnBy: sessions).text)
        let deadline = Deadline(after: timeout, on: sessions.runtime)
        return try await Attempt.run(sessions, at: path, acl: acl, by: deadline, afterLoss: .beginsAnew) {
            attempt throws(ZooKeeperError) in
            // Before the own node is asked for: who gives up here has nothing to withdraw, and adds no work for the next.
            try await DoubleBarrierWithdrawal.wait(at: path, of: attempt.client)
            do throws(ZooKeeperError) {
                try await enter(nodes, attempt)
            } catch {
                if error.isSessionOver { throw error }
                let removal = DoubleBarrierWithdrawal.start(nodes, attempt.client, after: error)
                // What goes after this member has said that the barrier is broken might break the next attempt.
                if error.code == .barrierBroken { await attempt.client.wait(for: removal) }
                throw error
            }
            return DoubleBarrierMember(sessions, client: attempt.client, nodes: nodes)
        }
    }

    /// How many members are there: on their way in, in, or on their way out. One request.
    public func members() async throws(ZooKeeperError) -> Int {
        try await sessions.ask { client throws(ZooKeeperError) -> Int in
            do throws(ZooKeeperError) {
                let all = try await client.children(of: path)
                let children = try await DoubleBarrierNodes.withoutStrangers(all, of: path, client)
                return DoubleBarrierNodes.members(children.names).count
            } catch let error where error.code == .noNode {
                return 0
            }
        }
    }

    /// Makes a broken barrier usable again, when all members know that it was broken. One request.
    public func reset() async throws(ZooKeeperError) {
        let sign = NodePath.text(of: DoubleBarrierNodes.readyName, below: path)
        try await sessions.ask(isRepeatable: false) { client throws(ZooKeeperError) in
            try await client.deleteIfPresent(sign)
        }
    }

    // MARK: - Entering

    /// What is asked together with the create of the own node.
    private typealias FirstLook = (ready: Pending<(stat: Stat?, change: Watch)>, members: Pending<Children>)

    /// Makes the own node, and waits until so many are there.
    private func enter(_ nodes: DoubleBarrierNodes, _ attempt: Attempt) async throws(ZooKeeperError) {
        let departures = breaks ? try await departures(nodes, attempt) : nil
        let (created, first) = try await makeOwn(nodes, attempt)
        var asked = first
        var members = rollCall(nodes, departures)
        while true {
            do throws(ZooKeeperError) {
                let look = asked.take()
                if let ready = try await attempt.watchExists(nodes.ready, asked: look?.ready) {
                    if ready.czxid < created, try await !nodes.confirm(ready, attempt.client) {
                        // The sign has gone, which is not the loss of a member.
                        members = rollCall(nodes, nil)
                        continue
                    }
                } else {
                    switch try await members.call(attempt, asked: look?.members) {
                    case .open: break
                    case .complete: if try await make(nodes.ready, saying: [], members.version, attempt) { return }
                    case .broken:
                        guard
                            try await make(
                                nodes.ready, saying: DoubleBarrierNodes.broken, members.version, attempt)
                        else { continue }
                        throw ZooKeeperError(.barrierBroken, path: path)
                    case .incomplete:
                        // Another node tells that somebody has come or gone.
                        guard try await attempt.wait()?.isSameNode(as: nodes.ready) == true else { continue }
                    }
                }
                // The sign has been made. It may have gone again: kazoo's members delete it first.
                if breaks, try await isBroken(nodes, attempt) { throw ZooKeeperError(.barrierBroken, path: path) }
                return
            } catch {
                // The round has ended since the members were listed.
                if error.code != .badVersion { try await attempt.recover(from: error) }
            }
        }
    }

    private func rollCall(_ nodes: DoubleBarrierNodes, _ departures: DepartureCount?) -> RollCall {
        RollCall(of: count, at: path, as: nodes.member, sign: DoubleBarrierNodes.readyName, breaks: breaks, departures)
    }

    /// Makes the own node.
    ///
    /// No other member has this id. A node that exists was made by a request whose answer was lost, or by a session that is lost:
    /// that one is replaced, so that the member does not count twice.
    ///
    /// - Returns: the transaction that made it.
    private func makeOwn(
        _ nodes: DoubleBarrierNodes, _ attempt: Attempt
    ) async throws(ZooKeeperError) -> (created: Zxid, look: FirstLook?) {
        let client = attempt.client
        var parents = ParentGuess(path, of: client, acl: acl)
        while true {
            do throws(ZooKeeperError) {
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
                    guard let found = try await client.exists(nodes.own) else { continue }
                    if found.ephemeralOwner == client.sessionID { return (found.czxid, nil) }
                    try await client.deleteIfPresent(nodes.own)
                }
            } catch {
                try await attempt.recover(from: error)
            }
        }
    }

    /// What had gone before this member comes; `nil` if the barrier is open, so that members go when they like.
    private func departures(
        _ nodes: DoubleBarrierNodes, _ attempt: Attempt
    ) async throws(ZooKeeperError) -> DepartureCount? {
        while true {
            do throws(ZooKeeperError) {
                // A server that is behind would tell of losses that are those of an earlier round.
                let before = try await attempt.client.children(of: path, consistency: .latest)
                guard before.names.contains(DoubleBarrierNodes.readyName) else { return DepartureCount(before) }
                if let ready = try await attempt.client.exists(nodes.ready),
                    try await nodes.confirm(ready, attempt.client)
                {
                    return nil
                }
            } catch {
                if error.code == .noNode { return DepartureCount(nil) }
                try await attempt.recover(from: error)
            }
        }
    }

    /// Tells all who wait; `false` if somebody else has done so.
    ///
    /// The parent's version counts the rounds that have ended. A request that comes late does not open the next one.
    private func make(
        _ ready: String, saying word: [UInt8], _ version: Int32, _ attempt: Attempt
    ) async throws(ZooKeeperError) -> Bool {
        do throws(ZooKeeperError) {
            try await attempt.client.transaction([
                .check(path, version: version), .create(ready, word, mode: .persistent, acl: acl),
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
            // The others have passed and left; the last of them took it away.
            return false
        }
    }
}
