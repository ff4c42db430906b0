import ConclaveClient
import ConclaveCore

/// One attempt to reach the front of a queue of ephemeral sequential nodes: ZooKeeper's lock algorithm.
///
/// 1. **Create** an ephemeral sequential node whose name contains a random id.
/// 2. **List** the parent's children. If no node with a lower number excludes this contender, it holds the lock.
/// 3. Otherwise **watch the predecessor**, wait for an event, and go back to step 2.
/// 4. To release or to give up, **delete** the node.
///
/// Two exclusive contenders cannot both be first. The servers give out sequence numbers in increasing order, and a
/// listing that contains this contender's node also contains every older node that still exists. So a node that is the
/// lowest stays the lowest until it is deleted. ``Hold`` explains how a holder stops before its session can expire.
///
/// The fair lock and both sides of the read/write lock use this class as it is. Elections subclass it. Labels such as
/// S6 refer to the guarantees in `docs/reference/Safety.md`.
class LockContender {
    /// The node that represents this contender in the queue.
    struct Node {
        let name: ContenderName
        /// The zxid of the transaction that created the node, which becomes the fencing token.
        let czxid: Zxid
        /// Whether this node replaced a candidate's original node when an election's leader handed over to it. Such a
        /// node takes an older sequence number, so nodes behind it have lower tokens. It is always `false` for a lock.
        var isReplacement = false
    }

    /// How a wait in the queue ended.
    enum Outcome {
        /// No other contender blocks this one, and the hold window is open.
        case first
        /// A non-blocking attempt would have had to wait.
        case busy
        /// Another client deleted this contender's node.
        case lost
    }

    let attempt: Attempt
    let identity: [UInt8]
    /// The random id in the node's name, by which the node can be found after a lost reply.
    var id: AttemptID
    private let kind: ContenderKind
    /// Whether this contender is a reader, which other readers do not block.
    private let isShared: Bool
    /// The lock delay: how long the next holder must wait if this contender's hold ends without a release.
    private let delay: Duration?
    private let report: PositionReport?
    private let watcher: PredecessorWatcher
    /// Whether every earlier contender has finished. A reader can hold without being the lowest.
    private var isLowest = false
    private var foreignNodes = ForeignNodes()
    /// The lock delays of lost holds that the last listing showed.
    private var orphans: [LockDelay.Orphan] = []
    /// Whether the last listing suggests that another client uses this path as a first-come lock, which is an error.
    private var mayHaveFirstComer = false

    required init(
        _ attempt: Attempt, _ kind: ContenderKind, isShared: Bool, identity: [UInt8], delay: Duration?,
        report: PositionReport?
    ) {
        self.attempt = attempt
        self.kind = kind
        self.delay = delay
        self.isShared = isShared
        self.identity = identity
        self.report = report
        id = kind.nodeID(from: AttemptID(drawnBy: attempt.client))
        watcher = PredecessorWatcher(attempt, at: attempt.path, as: kind, isShared: isShared, report: report)
    }

    var client: ZooKeeperClient { attempt.client }

    /// The text between the id and the sequence number in the name of this contender's node.
    var mark: String { kind.mark }

    func node(_ name: String) -> String { NodePath.text(of: name, below: attempt.path) }

    /// Waits for the lock and returns the hold, or `nil` if a non-blocking attempt finds the lock taken.
    ///
    /// Every exit without a hold deletes the contender's node (S7). That includes cancellation and timeouts, which
    /// make the current request or wait throw.
    func acquire() async throws(ZooKeeperError) -> Hold? {
        try await watcher.awaitCleanup()
        // A non-blocking attempt reads before it writes, so that polling a held lock costs one read each time.
        if attempt.isTry, try await isTaken() { return nil }
        for _ in 0..<RecipeLimits.attempts.value {
            var own = try await enqueue()
            do throws(ZooKeeperError) {
                let outcome = try await waitUntilFirst(&own)
                switch outcome == .first ? try await prepareGrant(&own) : outcome {
                case .first: return grant(own)
                case .busy:
                    await leave(own)
                    return nil
                // Queue again under a new id. Skip `id.next`, which an election's hand-over may have used for a node.
                case .lost: id = id.next.next
                }
            } catch {
                if !error.isSessionOver { abandon(own) }
                throw error
            }
        }
        throw ZooKeeperError(.noNode, path: attempt.path, message: "this client's node was deleted repeatedly")
    }

    private func isTaken() async throws(ZooKeeperError) -> Bool {
        do throws(ZooKeeperError) {
            return HoldRegistry.shared.isTaken(try await list(for: nil), at: attempt.path, of: client, shared: isShared)
        } catch let error where error.code == .noNode {
            return false
        }
    }

    // MARK: - Step 1: create

    /// Creates this contender's node exactly once, even if replies are lost.
    ///
    /// If the connection breaks before the reply, the node may or may not exist. A second node would queue behind the
    /// first and wait forever, so the contender reconnects, looks for its id, and retries only if it finds no node.
    private func enqueue() async throws(ZooKeeperError) -> Node {
        while true {
            do throws(ZooKeeperError) {
                let made = try await watcher.create(node("_c_\(id.text)-\(mark)"), identity)
                if let own = try accept(made.path, made.stat) { return own }
                id = id.next
            } catch {
                do throws(ZooKeeperError) {
                    try await attempt.recover(from: error)
                    if let own = try await find(id) { return own }
                } catch let end {
                    // A create that was cancelled or lost its connection has an unknown outcome. The attempt ends
                    // without knowing its node's name, so a background task deletes the node by id.
                    if error.isOutcomeUnknown { watcher.abandon(id, below: [attempt.path]) }
                    throw end
                }
            }
        }
    }

    /// Validates a node as this contender's. Returns `nil` for a node of another session, which is left alone (S6).
    func accept(_ path: String, _ stat: Stat) throws(ZooKeeperError) -> Node? {
        guard stat.ephemeralOwner == client.sessionID else { return nil }
        let name = ContenderName(NodeName(ofNodeAt: path).text)
        if let name, name.isInRange {
            SequenceWarning.check(name.sequence, below: attempt.path, of: attempt.recipeTrace?.recipe ?? .lock, client)
            return Node(name: name, czxid: stat.czxid)
        }
        attempt.remove(path)
        throw name == nil ? ZooKeeperError(.protocolViolation, path: path) : ContenderName.exhausted(at: attempt.path)
    }

    /// Returns this session's node with `id` in its name, or `nil` if there is none. The listing follows a sync, so it
    /// shows the effect of a request whose reply was lost.
    func find(_ id: AttemptID) async throws(ZooKeeperError) -> Node? {
        while true {
            do throws(ZooKeeperError) {
                let listing = try await SharedListing.below(attempt.path, with: client)
                let matches = listing.names(of: id).compactMap(ContenderName.init).sorted()
                guard let first = matches.first else { return nil }
                for duplicate in matches.dropFirst() { attempt.remove(node(duplicate.text)) }
                guard let stat = try await client.exists(node(first.text)) else { return nil }
                let own = try accept(node(first.text), stat)
                if own != nil { watcher.shortcuts?.found(first, among: listing.names) }
                return own
            } catch {
                try await attempt.recover(from: error)
            }
        }
    }

    // MARK: - Steps 2 and 3: list, and watch the predecessor

    /// Lists and waits in turn until no node blocks this contender. A lost connection does not cost the place in the
    /// queue, because the node lives as long as the session.
    private func waitUntilFirst(_ own: inout Node) async throws(ZooKeeperError) -> Outcome {
        // Normally the first listing was sent with the create. If it was not, the first wait requests it.
        var mustList = watcher.hasPendingListing
        while true {
            do throws(ZooKeeperError) {
                var predecessor: ContenderName?
                if exchange(&mustList, with: true) {
                    guard let place = place(of: own, among: try await list(for: own.name)) else {
                        if try await findReplacement(of: &own) { continue }
                        return .lost
                    }
                    predecessor = place.predecessor
                    if predecessor == nil {
                        if mayHaveFirstComer { try await FirstComeLock.refuseHolder(at: attempt.path, with: client) }
                        if try await attempt.isWindowOpen() { return .first }
                        continue
                    }
                    if attempt.isTry { return .busy }
                    // The calling task already holds an earlier node of this queue, so the wait would never end.
                    if place.isBehindOwnHold { throw ZooKeeperError(.selfDeadlock, path: attempt.path) }
                }
                if try await wait(&own, behind: predecessor), try await attempt.isWindowOpen() { return .first }
            } catch {
                // The parent is gone, so this contender's node is gone too.
                if error.code == .noNode { return .lost }
                try await attempt.recover(from: error)
            }
        }
    }

    /// Lists the parent's children, leaving out the nodes of other recipes that only look like contenders.
    private func list(for own: ContenderName?) async throws(ZooKeeperError) -> [String] {
        let children = try await watcher.list()
        // Most listings contain only ordinary contenders, so one pass here saves several over a long queue.
        let special = children.filter { !ForeignNodes.hasStandardName($0) || HoldMarker($0) != nil }
        try await foreignNodes.inspect(at: special, below: attempt.path, before: own, with: client)
        orphans = special.isEmpty ? [] : LockDelay.orphans(among: children, below: attempt.path)
        mayHaveFirstComer = special.contains(FirstComeLock.nodeName)
        let names = foreignNodes.without(children)
        if let own { listed(names, special: special, for: own) }
        return names
    }

    /// Finds this contender's place in a listing and reports it to the caller. Returns `nil` if the node is missing.
    private func place(of own: Node, among names: [String]) -> ContenderPlace? {
        let place = ContenderPlace(of: own.name, isShared: isShared, among: names, ownHolds: TaskHolds.names)
        guard let place else { return nil }
        report?.tell(QueuePosition(ahead: place.ahead, total: names.count { ContenderName($0) != nil }))
        isLowest =
            place.ahead == 0 && (!isShared || ContenderPlace(of: own.name, isShared: false, among: names)?.ahead == 0)
        return place
    }

    /// Waits for an event on the predecessor or on this contender's node.
    ///
    /// - Returns: `true` if a shortcut has proved that this contender is first. Otherwise the caller lists again.
    func wait(_ own: inout Node, behind predecessor: ContenderName?) async throws(ZooKeeperError) -> Bool {
        precondition(predecessor.map { $0 < own.name } ?? true, "A contender waits for one that came after it.")
        let isFirst = try await watcher.wait(own.name, behind: predecessor) {
            // This listing only refreshes the position that is reported to the caller, so a failure is ignored.
            guard let names = try? await SharedListing.below(attempt.path, with: client).names else { return }
            _ = place(of: own, among: foreignNodes.without(names))
        }
        // The predecessor held the lock, so it has already waited out any lock delay.
        if isFirst { (orphans, isLowest) = ([], !isShared) }
        return isFirst
    }

    // MARK: - The grant

    /// The path of the node that records this hold's lock delay, if it has one.
    private var marker: String? { delay.map { node(HoldMarker(of: id, delay: $0).text) } }

    /// Waits out the lock delays of lost holds and creates this hold's marker. Without lock delays it sends nothing.
    func prepareGrant(_ own: inout Node) async throws(ZooKeeperError) -> Outcome {
        guard delay != nil || !orphans.isEmpty else { return .first }
        return try await LockDelay(attempt: attempt, own: [node(own.name.text)], marker: marker).pass(orphans)
    }

    /// Whether a watch has reported that the node is deleted.
    func hasSeenDeletion(of own: Node) -> Bool { watcher.hasSeenDeletion(of: node(own.name.text)) }

    private func grant(_ own: Node) -> Hold {
        let path = node(own.name.text)
        let hold = Hold(
            client: client, parent: attempt.path, path: path, token: FencingToken(own.czxid), isShared: isShared,
            removal: .byName, marker: marker, recipeTrace: attempt.recipeTrace,
            notifier: watcher.shortcuts?.granted(path, isFirst: isLowest && !own.isReplacement))
        hold.begin(ownWatch: attempt.takeWatch(onExistenceOf: path))
        return hold
    }

    // MARK: - Step 4 without a grant: delete

    /// Deletes the node of a non-blocking attempt before the attempt returns. After a cancellation or a lost connection
    /// the delete continues in the background.
    private func leave(_ own: Node) async {
        do throws(ZooKeeperError) {
            try await client.deleteIfPresent(node(own.name.text))
        } catch {
            // The cleaner also reports a delete that the servers keep refusing.
            if !error.isSessionOver { abandon(own) }
        }
    }

    /// Deletes this contender's node in the background.
    func abandon(_ own: Node) { watcher.abandon(node(own.name.text)) }

    // MARK: - Hooks that a lock does not need

    /// Lets a subclass inspect each listing. `special` holds the children that are not ordinary contenders.
    func listed(_ names: [String], special: [String], for own: ContenderName) {}

    /// Lets a subclass continue with another node when `own` is missing from a listing. Returns whether it found one.
    func findReplacement(of own: inout Node) async throws(ZooKeeperError) -> Bool { false }
}

extension Contenders {
    /// Runs a contender until it holds. Returns `nil` only if `patience` is `.once` and the lock is taken.
    ///
    /// - Parameters:
    ///   - isShared: whether the contender may hold together with readers; by default `kind` decides.
    ///   - delay: how long the next holder must wait if this hold ends without a release.
    ///   - recipe: the recipe's name in the client's instruments, or `nil` to report nothing.
    ///   - isLimited: whether the client's option `maximumWaitersPerPath` applies.
    /// - Cost: one round trip without contention, and one more to set watches with contention.
    func acquire(
        _ kind: ContenderKind, isShared: Bool? = nil, patience: BlockingMode, deadline: Deadline,
        delay: Duration? = nil, report: PositionReport? = nil, as recipe: RecipeLabel?, isLimited: Bool = false,
        using type: LockContender.Type = LockContender.self
    ) async throws(ZooKeeperError) -> Hold? {
        let isShared = isShared ?? kind.isShared
        return try await Hold.acquire(
            recipe, from: sessions, at: path, acl: acl, by: deadline, patience, countingAt: isLimited ? [path] : []
        ) { attempt throws(ZooKeeperError) -> Hold? in
            let identity = identity(on: attempt.client)
            return try await type.init(
                attempt, kind, isShared: isShared, identity: identity, delay: delay, report: report
            )
            .acquire()
        }
    }
}
