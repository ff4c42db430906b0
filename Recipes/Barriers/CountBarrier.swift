public import ConclaveClient
public import ConclaveCore

/// A reusable barrier that opens when enough members have arrived, and then begins its next round.
///
/// ```swift
/// let start = CountBarrier(client, at: "/barriers/start", count: 8)
/// try await start.pass()                                   // returns when eight have come
/// ```
///
/// - **Guarantee**: `pass` returns only after `count` members of its round were present at the same time. A member
///   belongs to one round, and a round opens once.
/// - **Layout**: `<path>` holds the required count, and its version is the round number. Each member has an ephemeral
///   node `<path>/<round>-<id>`.
/// - **Broken barriers**: a member that dies, gives up or is cancelled before the round opens does not count. If
///   `breaks` is set, such a member breaks the round, however briefly it was present, and all waiters throw
///   `barrierBroken`. The next round is not affected. All members must use the same value of `breaks`.
/// - **Cancellation** and deadlines end the wait and remove the member's node.
/// - **Session loss**: waiters throw.
/// - **Unknown outcome**: if a member gives up or fails after it has joined, the others may still have counted it. Its
///   error then has `isOutcomeUnknown`.
/// - **Cost**: see `docs/reference/RecipeCosts.md`.
/// - **Source**: the barrier of ZooKeeper's documentation, with versions for rounds.
public struct CountBarrier: Sendable {
    let sessions: any SessionSource
    private let path: String
    private let count: Int?
    private let breaks: Bool
    private let identity: String
    private let acl: [ACL]

    /// Creates a handle for the barrier at a path. The first member to arrive creates the barrier's node.
    ///
    /// - Parameters:
    ///   - client: the session of the member.
    ///   - path: the barrier's node, which must not be used for anything else.
    ///   - count: how many members must arrive, at least 1; `nil` to use the count stored in an existing barrier.
    ///   - breaks: whether a member that leaves before all have arrived breaks the round for the others.
    ///   - identity: the data of the member's node, such as a host name.
    ///   - acl: the access control list of new nodes.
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

    /// Joins the current round and waits until enough members have arrived.
    ///
    /// - Returns: the number of the round.
    /// - Throws: `barrierBroken`, `deadlineExceeded`, `cancelled`, `sessionExpired` or the error of a failed request;
    ///   `badArguments` if the barrier has a different count; `noNode` if no count was given and the barrier does not
    ///   exist; `holdLost` if the member's node or the record of its round is gone.
    @discardableResult
    public func pass(timeout: Duration? = nil) async throws(ZooKeeperError) -> Int32 {
        let id = AttemptID(drawnBy: sessions).text
        let deadline = Deadline(after: timeout, on: sessions.runtime)
        return try await Attempt.run(sessions, at: path, acl: acl, by: deadline, addsNode: true) {
            attempt throws(ZooKeeperError) in
            try await pass(as: id, attempt)
        }
    }

    /// Returns how many members are waiting and how many are required; `nil` if the barrier does not exist. Costs two
    /// requests.
    public func waiting() async throws(ZooKeeperError) -> (waiting: Int, count: Int)? {
        do throws(ZooKeeperError) {
            let (node, names) = try await sessions.ask { client throws(ZooKeeperError) in
                (try await client.data(at: path), try await client.children(of: path).names)
            }
            let members = names.filter { $0.hasPrefix("\(node.stat.version)-") }
            if let value = CountBarrierValue(node.bytes) { return (members.count, value.count) }
            if !node.bytes.isEmpty {
                let error = ZooKeeperError(.dataInconsistency, message: "the node's data is not that of a barrier")
                sessions.session.report(error, of: .barrier, at: path, "it is treated as missing")
            }
            return nil
        } catch let error where error.code == .noNode {
            return nil
        }
    }

    // MARK: - Passing

    /// A round's number, the tracker of that round's members, and the zxid that created the barrier.
    private typealias Members = (round: Int32, list: ArrivalTracker, barrier: Zxid)

    /// Joins the current round and waits until it ends.
    ///
    /// The version of the barrier's node is the round number, so a member belongs to exactly one round, and the
    /// conditional write that opens a round succeeds only once. A broken round ends with the same write, which also
    /// records it as broken.
    private func pass(as id: String, _ attempt: Attempt) async throws(ZooKeeperError) -> Int32 {
        // Set once this member's node has been created in a round.
        var joined: Members?
        do throws(ZooKeeperError) {
            while true {
                do throws(ZooKeeperError) {
                    let (node, before) = try await readBarrier(listing: joined == nil, attempt)
                    let version = node.stat.version
                    var value = try value(of: node)
                    var arrival = Arrival.mayBeLast
                    if let before {
                        let list = arrivalTracker(as: id, in: version, of: value.count, before)
                        arrival = try await join(list, version, value, before, attempt)
                        joined = (version, list, node.stat.czxid)
                    }
                    guard let (round, members, barrier) = joined else {
                        preconditionFailure("a member neither joined nor listed")
                    }
                    guard node.stat.czxid == barrier, value.remembers(round) else {
                        throw ZooKeeperError(
                            .holdLost, path: path, message: "the barrier no longer records how the round has ended")
                    }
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
                    // The node belongs to a finished round, so the next call need not wait for its removal.
                    attempt.client.cleaner.start { [own = members.own] client throws(ZooKeeperError) in
                        try await client.deleteIfPresent(own)
                    }
                    return round
                } catch {
                    switch error.code {
                    // Another member has ended the round, so read the barrier again.
                    case .badVersion: continue
                    case .noNode where joined == nil: try await make(attempt)
                    default: try await attempt.recover(from: error)
                    }
                }
            }
        } catch {
            if let joined, !error.isSessionOver { attempt.remove(joined.list.own) }
            throw error.afterWrite(if: joined != nil && error.code != .barrierBroken)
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
                .badArguments, path: path, message: "the barrier's count is \(value.count), not \(count)")
        }
        return value
    }

    /// Reads and watches the barrier's node. With `listing`, for a member that has not joined yet, also lists its
    /// children.
    private func readBarrier(listing: Bool, _ attempt: Attempt) async throws(ZooKeeperError) -> (NodeData, Children?) {
        var pipeline = Pipeline(attempt.client)
        // Sync first. With a lagging server's listing, departures from an earlier round would appear to break this
        // round.
        let sync = listing && breaks ? pipeline.sync(path) : nil
        let data = pipeline.watchData(at: path)
        let names = listing ? pipeline.names(below: path) : nil
        await pipeline.send()
        try await sync?.value()
        let (node, change) = try await data.value()
        attempt.arm(change, .data)
        return (node, try await names?.value())
    }

    private func arrivalTracker(as id: String, in round: Int32, of count: Int, _ before: Children) -> ArrivalTracker {
        let prefix = "\(round)-"
        // Members of earlier rounds may leave at any time without breaking this round. The listing has all of them,
        // because a finished round cannot be joined.
        let departures =
            breaks ? DepartureCount(before, leaving: Set(names: before.names.filter { !$0.hasPrefix(prefix) })) : nil
        return ArrivalTracker(of: count, at: path, as: prefix + id, prefix: prefix, breaks: breaks, departures)
    }

    /// What a member knows when it has joined.
    private enum Arrival {
        /// Too few members are present to open the round.
        case early
        case mayBeLast
        /// The member's joining transaction has also opened the round.
        case opened
    }

    /// Creates this member's node in a round, and throws `badVersion` if the round has ended. If only this member was
    /// missing, the same transaction checks that the others are still present and opens the round.
    private func join(
        _ list: ArrivalTracker, _ round: Int32, _ value: CountBarrierValue, _ before: Children, _ attempt: Attempt
    ) async throws(ZooKeeperError) -> Arrival {
        let others = before.names.filter { $0.hasPrefix("\(round)-") }.sorted().prefix(value.count - 1)
        var opens = others.count == value.count - 1 && others.count <= RecipeLimits.checkedMembers.value
        var mayBeIn = false
        while true {
            do throws(ZooKeeperError) {
                // The create precedes the version check, so that a retry after a lost reply gets `nodeExists` even if
                // the round has ended since.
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
                // An error in this count is ignored, because the caller then lists the members and sees the error
                // there.
                let present = (try? await after?.value())?.numChildren
                return opens ? .opened : present.map { $0 < value.count } == true ? .early : .mayBeLast
            } catch {
                if error.code == .nodeExists { return .mayBeLast }
                let isUnknown = error.isOutcomeUnknown || error.code.isWorthReconnecting
                mayBeIn = isUnknown || mayBeIn && error.code != .badVersion
                // Another member's node is gone or unreadable, so retry without opening the round.
                if exchange(&opens, with: false), !isUnknown, error.code != .badVersion { continue }
                do throws(ZooKeeperError) {
                    try await attempt.recover(from: error)
                } catch let end {
                    // Clean up only if the outcome is unknown, because a rejected transaction created no node.
                    if mayBeIn, !end.isSessionOver { attempt.remove(list.own) }
                    throw end
                }
            }
        }
    }
}
