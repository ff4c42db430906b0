import ConclaveClient
import ConclaveCore

/// One attempt to reach the front of several lock queues at the same time.
///
/// A single transaction creates a node in every queue. Transactions are totally ordered, so two attempts have the same
/// order in all queues that they share, and they cannot deadlock. The attempt then waits for one predecessor at a time
/// until it is first in every queue.
final class MultiLockContender {
    /// Which nodes the attempt has on the servers.
    private enum Phase {
        case nothing
        /// The transaction has been sent without a reply so far. Any nodes that it created have the attempt's id.
        case unknown
        /// The attempt has one node for each lock, in the order of `members`.
        case queued([ContenderName])
    }

    private let attempt: Attempt
    private let members: [MultiLock.Member]
    private let identity: [UInt8]
    private let report: PositionReport?
    private var id: AttemptID
    private var phase = Phase.nothing
    /// For each lock, the children that only look like contenders.
    private var foreignNodes: [ForeignNodes]
    private var rounds = 0
    /// The attempt's turns among the calls that have waited for a cleanup. They end when the transaction has been sent.
    private var turns: [PendingCleanup.Turn] = []

    /// - Parameter members: the locks to acquire. There must be at least one, and their paths must be distinct.
    init(_ attempt: Attempt, _ members: [MultiLock.Member], identity: [UInt8], report: PositionReport?) {
        self.report = report
        self.attempt = attempt
        self.members = members
        self.identity = identity
        id = AttemptID(drawnBy: attempt.client)
        foreignNodes = [ForeignNodes](repeating: ForeignNodes(), count: members.count)
    }

    private var client: ZooKeeperClient { attempt.client }

    /// Waits until the attempt is first in every queue. On any other exit its nodes are deleted.
    ///
    /// - Returns: the attempt's nodes and the zxid of their creation, or `nil` if a non-blocking attempt found a lock
    ///   taken.
    func run() async throws(ZooKeeperError) -> (nodes: [HeldNode], czxid: Zxid)? {
        do throws(ZooKeeperError) {
            turns = try await client.awaitTurns(at: members.map(\.path))
            if attempt.isTry { turns = [] }
            // A non-blocking attempt reads first, so that it writes nothing while a lock is taken.
            if attempt.isTry, isTaken(try await list()) { return nil }
            while true {
                do throws(ZooKeeperError) {
                    switch phase {
                    case .nothing: try await queue()
                    case .unknown: try find(in: try await list())
                    case .queued(let own):
                        // Evaluate the listings immediately, so that a waiter does not keep long lists in memory.
                        switch evaluate(own, try await list(with: own)) {
                        case .first(let czxid, let orphans, let mixed):
                            for path in mixed { try await FirstComeLock.refuseHolder(at: path, with: client) }
                            guard try await attempt.isWindowOpen() else { continue }
                            switch try await pass(orphans, own) {
                            case .first: return (heldNodes(own), czxid)
                            case .busy:
                                try await leave(own)
                                return nil
                            case .lost: try restart()
                            }
                        case .behind where attempt.isTry, .behindOwnHold where attempt.isTry:
                            try await leave(own)
                            return nil
                        case .behind(let predecessor, let place):
                            try await wait(for: predecessor, place, own)
                        case .behindOwnHold(let path):
                            try await leave(own)
                            throw ZooKeeperError(.selfDeadlock, path: path)
                        case .gone: try restart()
                        }
                    }
                } catch {
                    try await attempt.recover(from: error)
                }
            }
        } catch {
            if !error.isSessionOver { withdraw() }
            throw error
        }
    }

    private func node(_ name: ContenderName, _ place: Int) -> String {
        NodePath.text(of: name.text, below: members[place].path)
    }

    private func heldNodes(_ own: [ContenderName]) -> [HeldNode] {
        members.indices.map { place in
            HeldNode(
                parent: members[place].path, path: node(own[place], place), isShared: members[place].kind.isShared)
        }
    }

    // MARK: - Listing

    private struct Listings {
        /// For each lock, the children's names without those that only look like contenders.
        var names: [[String]]
        /// The `Stat` of the attempt's node in the first queue.
        var first: Stat?
    }

    private func list(with own: [ContenderName]? = nil) async throws(ZooKeeperError) -> Listings {
        var reads: [ReadOperation] = members.map { .children($0.path) }
        if let own { reads.append(.data(node(own[0], 0))) }
        let readings = try await client.read(reads)
        var queues = Listings(names: try readings.prefix(members.count).map(Self.names))
        if own != nil, case .data(let node)? = readings.last { queues.first = node.stat }
        for place in members.indices { foreignNodes[place].relisted() }
        while true {
            var suspects: [(place: Int, name: String)] = []
            for place in members.indices {
                suspects += foreignNodes[place].suspects(among: queues.names[place], before: own?[place])
                    .map { (place, $0) }
            }
            if suspects.isEmpty { break }
            suspects = Array(suspects.prefix(RecipeLimits.readBatch.value))
            let answers = try await client.read(
                suspects.map { .data(NodePath.text(of: $0.name, below: members[$0.place].path)) })
            for (suspect, answer) in zip(suspects, answers) {
                foreignNodes[suspect.place].learn([suspect.name], [answer])
            }
        }
        for place in members.indices { queues.names[place] = foreignNodes[place].without(queues.names[place]) }
        return queues
    }

    private static func names(_ reading: ReadResult) throws(ZooKeeperError) -> [String] {
        switch reading {
        case .children(let names): return names
        // A missing parent counts as an empty queue.
        case .failed(let error) where error.code != .noNode: throw error
        case .failed, .data: return []
        }
    }

    private func isTaken(_ queues: Listings) -> Bool {
        zip(members, queues.names).contains { member, names in
            HoldRegistry.shared.isTaken(names, at: member.path, of: client, shared: member.kind.isShared)
        }
    }

    /// The attempt's place according to one listing of all queues.
    private enum Place {
        /// The attempt is first in every queue. The values are its token, the lock delays of lost holds, and the paths
        /// at which a first-come lock may be held.
        case first(Zxid, [LockDelay.Orphan], mixed: [String])
        /// The attempt must wait for this predecessor, in the queue with this index in `members`.
        case behind(ContenderName, Int)
        /// The calling task already holds an earlier node of the lock at this path, so waiting would deadlock.
        case behindOwnHold(String)
        case gone
    }

    private func evaluate(_ own: [ContenderName], _ queues: Listings) -> Place {
        // One transaction created all the nodes, so it is enough to check the owner of the first.
        guard let first = queues.first, first.ephemeralOwner == client.sessionID else { return .gone }
        reportPosition(own, queues)
        let ownHolds = TaskHolds.names
        var predecessor: Place?
        for (place, member) in members.enumerated() {
            guard
                let queue = ContenderPlace(
                    of: own[place], isShared: member.kind.isShared, among: queues.names[place], ownHolds: ownHolds)
            else { return .gone }
            guard let nearest = queue.predecessor else { continue }
            if queue.isBehindOwnHold { return .behindOwnHold(member.path) }
            if predecessor == nil { predecessor = .behind(nearest, place) }
        }
        if let predecessor { return predecessor }
        return .first(
            first.czxid,
            zip(members, queues.names).flatMap { LockDelay.orphans(among: $0.1, below: $0.0.path) },
            mixed: zip(members, queues.names).filter { $0.1.contains(FirstComeLock.nodeName) }.map(\.0.path))
    }

    private func pass(
        _ orphans: [LockDelay.Orphan], _ own: [ContenderName]
    ) async throws(ZooKeeperError) -> LockContender.Outcome {
        if orphans.isEmpty { return .first }
        return try await LockDelay(attempt: attempt, own: own.indices.map { node(own[$0], $0) }).pass(orphans)
    }

    // MARK: - Queueing

    private func queue() async throws(ZooKeeperError) {
        phase = .unknown
        let results: [OperationResult]
        do throws(ZooKeeperError) {
            var pipeline = Pipeline(client)
            let answer = pipeline.transaction(
                members.map { member in
                    .create(
                        NodePath.text(of: "_c_\(id.text)-\(member.kind.mark)", below: member.path), identity,
                        mode: .ephemeralSequential, acl: attempt.acl)
                })
            await pipeline.send()
            turns = []
            results = try await answer.value()
        } catch {
            if !error.isOutcomeUnknown { phase = .nothing }
            guard error.code == .noNode else { throw error }
            try countRound()
            for member in members { try await attempt.makeParents(member.path) }
            return
        }
        var own: [ContenderName] = []
        for case .created(let path, _) in results {
            if let name = ContenderName(NodeName(ofNodeAt: path).text) { own.append(name) }
        }
        guard own.count == members.count else { throw ZooKeeperError(.protocolViolation, path: members[0].path) }
        for (member, name) in zip(members, own) {
            SequenceWarning.check(name.sequence, below: member.path, of: .lock, client)
            guard !name.isInRange else { continue }
            throw ZooKeeperError(
                .sequenceExhausted, path: member.path, message: "the sequence numbers of the queue are used up")
        }
        phase = .queued(own)
    }

    /// Looks for the attempt's id in the listings, to learn whether a transaction whose reply was lost has succeeded.
    private func find(in queues: Listings) throws(ZooKeeperError) {
        let mark = id.text
        let own = queues.names.compactMap { names in names.first { $0.contains(mark) }.flatMap(ContenderName.init) }
        if own.isEmpty {
            phase = .nothing
        } else if own.count == members.count {
            phase = .queued(own)
        } else {
            // The transaction creates all nodes or none, so another client has deleted some of them.
            try restart()
        }
    }

    /// Waits for an event on the predecessor or on the attempt's own node in the same queue.
    private func wait(for predecessor: ContenderName, _ place: Int, _ own: [ContenderName]) async throws(ZooKeeperError)
    {
        guard try await attempt.watchExists(node(predecessor, place)) != nil,
            try await attempt.watchExists(node(own[place], place)) != nil
        else { return }
        while try await attempt.wait(recheckingAfter: report?.interval) == nil {
            reportPosition(own, try await list(with: own))
        }
    }

    /// Reports to the caller the position in the queue that has the most contenders ahead.
    private func reportPosition(_ own: [ContenderName], _ queues: Listings) {
        guard let report else { return }
        let positions = members.indices.compactMap { place -> QueuePosition? in
            let names = queues.names[place]
            return ContenderPlace(of: own[place], isShared: members[place].kind.isShared, among: names)
                .map { QueuePosition(ahead: $0.ahead, total: names.count { ContenderName($0) != nil }) }
        }
        if let farthest = positions.max(by: { $0.ahead < $1.ahead }) { report.tell(farthest) }
    }

    // MARK: - Leaving

    /// Deletes the remaining nodes after another client has deleted some, and prepares to queue again under a new id.
    private func restart() throws(ZooKeeperError) {
        withdraw()
        (phase, id) = (.nothing, id.next)
        try countRound()
    }

    private func countRound() throws(ZooKeeperError) {
        rounds += 1
        guard rounds <= RecipeLimits.attempts.value else {
            throw ZooKeeperError(
                .noNode, path: members[0].path, message: "the nodes of the locks were deleted repeatedly")
        }
    }

    private func leave(_ own: [ContenderName]) async throws(ZooKeeperError) {
        do throws(ZooKeeperError) {
            try await client.transaction(own.indices.map { .delete(node(own[$0], $0)) })
        } catch {
            guard error.code == .noNode else { throw error }
            // Another client has deleted one of the nodes, so delete the others one by one.
            withdraw()
        }
        phase = .nothing
    }

    /// Deletes in the background all nodes that the attempt has created or may have created.
    private func withdraw() {
        switch phase {
        case .nothing: break
        case .queued(let own): for (place, name) in own.enumerated() { attempt.remove(node(name, place)) }
        case .unknown:
            for member in members { attempt.removeNodes(of: id, below: member.path) }
        }
    }
}
