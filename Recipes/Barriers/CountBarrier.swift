public import ConclaveClient
public import ConclaveCore

/// A barrier that opens when enough members have come. Then the next round begins.
///
/// ```swift
/// let start = CountBarrier(client, at: "/barriers/start", count: 8)
/// try await start.pass()                                   // returns when eight have come
/// ```
///
/// - **Guarantee**: `pass` returns after a moment at which `count` members of its round were there together. A member
///   belongs to one round; a round opens once.
/// - **Layout**: `<path>` says how many must come, its version is the round; `<path>/<round>-<id>` ephemeral for each
///   member.
/// - **Broken barriers**: a member that dies, gives up or is cancelled before the round opens does not count. With
///   `breaks`, which all members must use, it breaks the round, however short its stay: all who wait throw
///   `barrierBroken`. The next round is not affected.
/// - **Cancellation** and deadlines end the wait and remove the member's node.
/// - **Session loss**: waiters throw.
/// - **Cost**: see `docs/Barriers.md`.
/// - **Source**: the barrier of ZooKeeper's documentation, with versions for rounds.
public struct CountBarrier: Sendable {
    let sessions: any SessionSource
    private let path: String
    private let count: Int?
    private let breaks: Bool
    private let identity: String
    private let acl: [ACL]

    /// A barrier at a path, which is created when the first member comes.
    ///
    /// - Parameters:
    ///   - client: the session of the member.
    ///   - path: the node; for nothing else.
    ///   - count: how many must come, at least 1; `nil` if the node exists and says so.
    ///   - breaks: whether a member that goes before all are there breaks the round for the others.
    ///   - identity: the data of the member's node, such as a host name.
    ///   - acl: the access control list of the nodes that this creates.
    public init(
        _ client: any SessionSource, at path: String, count: Int? = nil, breaks: Bool = false, identity: String = "",
        acl: [ACL] = .clientDefault
    ) {
        sessions = client
        self.path = path
        self.count = count.map { max(1, $0) }
        self.breaks = breaks
        self.identity = identity
        self.acl = acl
    }

    /// Comes and waits until enough have come.
    ///
    /// - Returns: the number of the round.
    /// - Throws: `barrierBroken`, `deadlineExceeded`, `cancelled`, `sessionExpired` or what a request threw;
    ///   `badArguments` if the barrier is for another number, `noNode` if none was given and there is no barrier.
    @discardableResult
    public func pass(timeout: Duration? = nil) async throws(ZooKeeperError) -> Int32 {
        let id = AttemptID(drawnBy: sessions).text
        let deadline = Deadline(after: timeout, on: sessions.runtime)
        return try await Attempt.run(sessions, at: path, acl: acl, by: deadline) {
            attempt throws(ZooKeeperError) in
            try await pass(as: id, attempt)
        }
    }

    /// How many wait, and for how many; `nil` if there is no barrier. Two requests.
    public func waiting() async throws(ZooKeeperError) -> (waiting: Int, count: Int)? {
        do throws(ZooKeeperError) {
            let (node, names) = try await sessions.ask { client throws(ZooKeeperError) in
                (try await client.data(at: path), try await client.children(of: path).names)
            }
            let members = names.filter { $0.hasPrefix("\(node.stat.version)-") }
            return CountBarrierValue(node.bytes).map { (members.count, $0.count) }
        } catch let error where error.code == .noNode {
            return nil
        }
    }

    // MARK: - Passing

    /// Who is in a round.
    private typealias Members = (round: Int32, list: RollCall)

    /// Comes to the round that the node is in, and waits until that is over.
    ///
    /// The node's version is the round, so a member belongs to exactly one, and the one write that opens it cannot come
    /// twice. A round that is broken is written down and ends in the same way.
    private func pass(as id: String, _ attempt: Attempt) async throws(ZooKeeperError) -> Int32 {
        // Once the own node is among them.
        var joined: Members?
        do throws(ZooKeeperError) {
            while true {
                do throws(ZooKeeperError) {
                    let (node, before) = try await look(listing: joined == nil, attempt)
                    let version = node.stat.version
                    var value = try value(of: node)
                    var arrival = Arrival.mayBeLast
                    if let before {
                        let list = rollCall(as: id, in: version, of: value.count, before)
                        arrival = try await join(list, version, value, before, attempt)
                        joined = (version, list)
                    }
                    guard let (round, members) = joined else { preconditionFailure("who has not joined lists") }
                    if version == round, arrival != .opened {
                        let finding = arrival == .early ? nil : try await members.call(attempt)
                        switch finding {
                        case .incomplete, nil:
                            _ = try await attempt.wait()
                            continue
                        case .broken: value.markBroken(round)
                        case .complete, .open: break
                        }
                        try await attempt.client.setData(at: path, to: value.bytes, version: round)
                    }
                    if value.brokenRounds.contains(round) { throw ZooKeeperError(.barrierBroken, path: path) }
                    attempt.remove(members.own)
                    return round
                } catch {
                    switch error.code {
                    // The round is over.
                    case .badVersion: continue
                    case .noNode where joined == nil: try await make(attempt)
                    default: try await attempt.recover(from: error)
                    }
                }
            }
        } catch {
            if let joined, !error.isSessionOver { attempt.remove(joined.list.own) }
            throw error
        }
    }

    private func make(_ attempt: Attempt) async throws(ZooKeeperError) {
        guard let count else {
            throw ZooKeeperError(.noNode, path: path, message: "the barrier has no count of participants yet")
        }
        try await attempt.make(path, CountBarrierValue(count: count).bytes)
    }

    private func value(of node: NodeData) throws(ZooKeeperError) -> CountBarrierValue {
        guard let value = CountBarrierValue(node.bytes) else {
            throw ZooKeeperError(
                .dataInconsistency, path: path,
                message: "the node holds no count of participants: it is another recipe's, or the parent of one")
        }
        if let count, count != value.count {
            throw ZooKeeperError(
                .badArguments, path: path, message: "the barrier is for \(value.count), not for \(count)")
        }
        return value
    }

    /// The node with a watch, and for a newcomer who is there.
    private func look(listing: Bool, _ attempt: Attempt) async throws(ZooKeeperError) -> (NodeData, Children?) {
        var pipeline = Pipeline(attempt.client)
        // A server that is behind would tell of losses that are those of an earlier round.
        let sync = listing && breaks ? pipeline.sync(path) : nil
        let data = pipeline.watchData(at: path)
        let names = listing ? pipeline.names(below: path) : nil
        await pipeline.send()
        try await sync?.value()
        let (node, change) = try await data.value()
        attempt.arm(change, .data)
        return (node, try await names?.value())
    }

    private func rollCall(as id: String, in round: Int32, of count: Int, _ before: Children) -> RollCall {
        let prefix = "\(round)-"
        // Members of earlier rounds go when they like. All there are of them are here, as none can be made any more.
        let departures =
            breaks ? DepartureCount(before, leaving: Set(names: before.names.filter { !$0.hasPrefix(prefix) })) : nil
        return RollCall(of: count, at: path, as: prefix + id, prefix: prefix, breaks: breaks, departures)
    }

    /// What a member knows when it has joined.
    private enum Arrival {
        /// Too few are there.
        case early
        case mayBeLast
        /// Its transaction has opened the round.
        case opened
    }

    /// Puts the own node into a round; throws `badVersion` if that is over. If only this member was missing, the same transaction
    /// checks that the others are still there and opens the round.
    private func join(
        _ list: RollCall, _ round: Int32, _ value: CountBarrierValue, _ before: Children, _ attempt: Attempt
    ) async throws(ZooKeeperError) -> Arrival {
        let others = before.names.filter { $0.hasPrefix("\(round)-") }.sorted().prefix(value.count - 1)
        var opens = others.count == value.count - 1 && others.count <= RecipeLimits.checkedMembers.value
        while true {
            do throws(ZooKeeperError) {
                // The node first: if a request whose answer was lost has made it, it exists, whatever the round is now.
                var operations: [WriteOperation] = [
                    .create(list.own, Array(identity.utf8), mode: .ephemeral, acl: acl), .check(path, version: round),
                ]
                if opens {
                    operations += others.map { .check(NodePath.text(of: $0, below: path)) }
                    operations.append(.setData(path, value.bytes, version: round))
                }
                var pipeline = Pipeline(attempt.client)
                let joining = pipeline.transaction(operations)
                let after = opens || breaks ? nil : pipeline.exists(path)
                await pipeline.send()
                _ = try await joining.value()
                // If the count fails, the listing tells why.
                let present = (try? await after?.value())?.numChildren
                return opens ? .opened : present.map { $0 < value.count } == true ? .early : .mayBeLast
            } catch {
                if error.code == .nodeExists { return .mayBeLast }
                let mayBeIn = error.isOutcomeUnknown || error.code.isWorthReconnecting
                // One of the others has gone, or must not be read.
                if exchange(&opens, with: false), !mayBeIn, error.code != .badVersion { continue }
                do throws(ZooKeeperError) {
                    try await attempt.recover(from: error)
                } catch let end {
                    // What the servers have refused they have not made.
                    if mayBeIn, !end.isSessionOver { attempt.remove(list.own) }
                    throw end
                }
            }
        }
    }
}
