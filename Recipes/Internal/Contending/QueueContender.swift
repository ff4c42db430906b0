import ConclaveClient
import ConclaveCore

/// One client's way to the front of a queue of sequential nodes: of the fair lock, both sides of the read/write lock and the
/// election.
///
/// ```
///   ┌───────────────────── the own node has been removed: a new id ─────────────────────┐
///   ▼                                                                                   │
/// stand ──▶ advance ───────────────────────────────▶ settle ──────────▶ renew ──▶ first
/// create    list, wait for the one in the way         lost holds' delays  a term above all before
/// ```
///
/// Rules, with the promises of the safety statement that rest on them:
/// - a node counts as ours only if its owner is this session (S6);
/// - the place is given only while the hold window is open, and only if a listing shows the node first among those it must wait
///   for, or the one before it has said so when it left (``ReleaseNotifier``); every other event leads to a listing (S1, S8);
/// - only the node directly in the way is watched: releasing wakes one waiter (S8);
/// - every way out that is not a hold removes the node, or, where its name is not known, whatever bears the id (S7).
final class QueueContender {
    /// The node of an attempt.
    struct Node {
        let name: ContenderName
        /// The transaction that created it: the fencing token.
        let czxid: Zxid
        /// Whether it has taken the number of an older node, so that nodes behind it have lower tokens.
        var isReplacement = false
    }

    /// Where an attempt has come to.
    enum Progress {
        case first(Node)
        /// A try has met somebody, and has left.
        case busy
        /// The own node has been removed.
        case lost
    }

    let attempt: Attempt
    let kind: ContenderKind
    /// How long the next one waits if the hold ends without a release.
    let delay: Duration?
    /// Whether others that are shared do not exclude it.
    private let isShared: Bool
    let identity: [UInt8]
    private let report: PositionReport?
    /// The id in the name of the own node.
    private(set) var id: AttemptID
    /// Whether a takeover has been sent and not been answered: then there may be a node of the next id.
    private var mayHaveTakenOver = false
    /// Whether the servers refuse a takeover for a reason that stays: then the own turn is waited for.
    private var isTakeoverRefused = false
    private let watcher: PredecessorWatcher
    /// Whether the last look has shown that nobody is before the own node, also no reader.
    private var isLowest = false
    /// Children that only look like contenders.
    private var foreignNodes = ForeignNodes()
    /// What holds that ended without a release have left.
    private var orphans: [LockDelay.Orphan] = []
    /// Whether there is a note of terms that began out of turn.
    private(set) var isDated = false
    /// Whether there is a child that is named like the node of a first-come lock.
    private var mayHaveFirstComer = false
    /// Whether a leader offers its place to somebody.
    private var hasOffers = false
    private var rounds = 0

    init(
        _ attempt: Attempt, _ kind: ContenderKind, isShared: Bool, identity: [UInt8], delay: Duration?,
        report: PositionReport?
    ) {
        self.attempt = attempt
        self.kind = kind
        self.delay = delay
        self.isShared = isShared
        self.identity = identity
        self.report = report
        let drawn = AttemptID(drawnBy: attempt.client)
        id = kind == .latch ? drawn.marked : drawn
        // Candidates change places, so they form no line.
        let role = kind == .latch ? nil : LocalLine.Role(isShared: isShared, hasSharedName: kind.isShared)
        watcher = PredecessorWatcher(
            attempt, at: attempt.path, trusting: .init(role, hasReport: report != nil, attempt))
    }

    /// Competes until the own node is first and may be granted.
    ///
    /// - Returns: `nil` if a try has met somebody.
    func run() async throws(ZooKeeperError) -> Node? {
        // A try looks before it writes: while somebody holds, trying again and again costs one read each.
        if attempt.isTry, try await isTaken() { return nil }
        while true {
            var progress = try await advance(try await stand())
            // The last listing has told whether there is anything to do before the grant: it costs no request otherwise.
            if case .first(let own) = progress, delay != nil || !orphans.isEmpty { progress = try await settle(own) }
            if case .first(let own) = progress, isDated, kind == .latch { progress = try await renew(own) }
            switch progress {
            case .first(let own): return own
            case .busy: return nil
            case .lost: break
            }
            rounds += 1
            guard rounds < RecipeLimits.attempts.value else {
                throw ZooKeeperError(.noNode, path: attempt.path, message: "this client's node was deleted repeatedly")
            }
            // The next id may be that of a node that has taken a place.
            id = id.next.next
        }
    }

    /// The node holds: how it is to be given up.
    func granted(_ own: Node) -> ReleaseNotifier {
        watcher.granted(node(own.name.text), isFirst: isLowest && !own.isReplacement)
    }

    var client: ZooKeeperClient { attempt.client }

    func node(_ name: String) -> String { NodePath.text(of: name, below: attempt.path) }

    private func isTaken() async throws(ZooKeeperError) -> Bool {
        do throws(ZooKeeperError) {
            return try await list(before: nil).contains { name in
                ContenderName(name).map { !(isShared && $0.isShared) } ?? false
            }
        } catch let error where error.code == .noNode {
            return false
        }
    }

    // MARK: - Standing in the queue

    /// Puts the own node into the queue.
    private func stand() async throws(ZooKeeperError) -> Node {
        while true {
            do throws(ZooKeeperError) {
                let made = try await watcher.enter(node("_c_\(id.text)-\(kind.mark)"), identity)
                if let own = try accept(made.path, made.stat) { return own }
                id = id.next
            } catch {
                do throws(ZooKeeperError) {
                    try await attempt.recover(from: error)
                    if let own = try await find(id) { return own }
                } catch let end {
                    if error.isOutcomeUnknown { sweep(id) }
                    throw end
                }
            }
        }
    }

    /// Takes the node as ours if this session owns it; `nil` for a stranger's, which is left alone (S6).
    private func accept(_ path: String, _ stat: Stat) throws(ZooKeeperError) -> Node? {
        guard stat.ephemeralOwner == client.sessionID else { return nil }
        guard let name = ContenderName(String(decoding: NodePath(path).name, as: UTF8.self)) else {
            attempt.remove(path)
            throw ZooKeeperError(.protocolViolation, path: path)
        }
        guard (0...ContenderName.lastSequence).contains(name.sequence) else {
            attempt.remove(path)
            throw ZooKeeperError(
                .sequenceExhausted, path: attempt.path,
                message:
                    "the parent has given out sequence numbers up to \(ContenderName.lastSequence); use a fresh path")
        }
        return Node(name: name, czxid: stat.czxid)
    }

    /// The node that bears an id, after an answer has been lost; `nil` if this session has none.
    private func find(_ id: AttemptID) async throws(ZooKeeperError) -> Node? {
        while true {
            do throws(ZooKeeperError) {
                let listing = try await SharedListing.below(attempt.path, with: client)
                let marked = listing.names(of: id).compactMap(ContenderName.init).sorted()
                guard let first = marked.first else { return nil }
                for twin in marked.dropFirst() { attempt.remove(node(twin.text)) }
                guard let stat = try await client.exists(node(first.text)) else { return nil }
                let own = try accept(node(first.text), stat)
                if own != nil { watcher.found(in: listing, first) }
                return own
            } catch {
                try await attempt.recover(from: error)
            }
        }
    }

    // MARK: - Moving up

    /// Waits until nobody is in the way. Removes the own node if it does not come to that.
    private func advance(_ start: Node) async throws(ZooKeeperError) -> Progress {
        var (own, mustList) = (start, watcher.hasAsked)
        do throws(ZooKeeperError) {
            while true {
                do throws(ZooKeeperError) {
                    let lists = exchange(&mustList, with: true)
                    switch lists ? try judge(own, among: try await list(before: own.name)) : .behind(nil) {
                    case .free:
                        if mayHaveFirstComer { try await FirstComeLock.refuseHolder(at: attempt.path, with: client) }
                        if try await attempt.isWindowOpen() { return .first(own) }
                    case .behind(let predecessor):
                        if try await isFreed(own, behind: predecessor), try await attempt.isWindowOpen() {
                            return .first(own)
                        }
                    case .busy:
                        await leave(own)
                        return .busy
                    case .offered(let first): if let new = try await takeOver(from: first, own) { own = new }
                    case .gone:
                        guard mayHaveTakenOver else { return .lost }
                        // With the takeover, whose node bears the next id, or by somebody's hand.
                        let new = try await find(id.next)
                        mayHaveTakenOver = false
                        guard let new else { return .lost }
                        (own, id) = (new, id.next)
                        own.isReplacement = true
                    }
                } catch {
                    // Without the parent there is no node below it.
                    if error.code == .noNode { return .lost }
                    try await attempt.recover(from: error)
                }
            }
        } catch {
            if !error.isSessionOver { abandon(own) }
            throw error
        }
    }

    /// What a listing says to the own node.
    private enum Judgement {
        case free
        /// `nil` before the first listing.
        case behind(ContenderName?)
        case busy
        /// The first in the queue offers its place.
        case offered(ContenderName)
        case gone
    }

    private func judge(_ own: Node, among names: [String]) throws(ZooKeeperError) -> Judgement {
        let ownHolds = TaskHolds.names
        guard let place = QueuePlace(of: own.name, isShared: isShared, among: names, ownHolds: ownHolds) else {
            return .gone
        }
        if let report {
            report.tell(QueuePosition(ahead: place.ahead, total: names.count { ContenderName($0) != nil }))
        }
        guard let predecessor = place.predecessor else {
            isLowest = !isShared || QueuePlace(of: own.name, isShared: false, among: names)?.ahead == 0
            return .free
        }
        if attempt.isTry { return .busy }
        // Whoever stands in the way waits, directly or through others, for what this task tree itself holds.
        if place.isBehindOwnHold { throw ZooKeeperError(.selfDeadlock, path: attempt.path) }
        if !isTakeoverRefused, hasOffers,
            let first = names.lazy.compactMap(ContenderName.init).min(),
            let offer = HandOver.offerName(from: first.text, to: own.name.text), names.contains(offer)
        {
            return .offered(first)
        }
        return .behind(predecessor)
    }

    /// The names of the children, without those that do not contend.
    private func list(before own: ContenderName?) async throws(ZooKeeperError) -> [String] {
        let names = try await watcher.names()
        // One pass over a long queue tells that there is nothing else to look for.
        let others = names.filter { !ForeignNodes.hasStandardName($0) || HoldMarker($0) != nil }
        try await foreignNodes.look(at: others, below: attempt.path, before: own, with: client)
        if own != nil {
            orphans = others.isEmpty ? [] : LockDelay.orphans(among: names, below: attempt.path)
            isDated = others.contains(HandOver.recordName)
            mayHaveFirstComer = others.contains(FirstComeLock.nodeName)
            hasOffers = others.contains(where: HandOver.isOffer)
        }
        return foreignNodes.without(names)
    }

    /// Waits; `false` if only a listing tells what has happened.
    private func isFreed(_ own: Node, behind predecessor: ContenderName?) async throws(ZooKeeperError) -> Bool {
        let news = try await watcher.wait(own.name, behind: predecessor, every: report?.interval) {
            await tellPosition(own)
        }
        guard news == .free else { return false }
        // The one before has seen to all that.
        (orphans, isDated, isLowest) = ([], false, !isShared)
        return true
    }

    /// For whoever is woken only when the one directly before it goes. A look that fails is left out.
    private func tellPosition(_ own: Node) async {
        guard let names = try? await SharedListing.below(attempt.path, with: client).names else { return }
        let contenders = foreignNodes.without(names)
        guard let place = QueuePlace(of: own.name, isShared: isShared, among: contenders) else { return }
        report?.tell(QueuePosition(ahead: place.ahead, total: contenders.count { ContenderName($0) != nil }))
    }

    /// Takes the place of the first in the queue, who has offered it: deletes the offer, its node and the own one, and makes
    /// one of the next id with its number, in one transaction.
    ///
    /// - Returns: the new node; `nil` if the servers have refused it.
    private func takeOver(from first: ContenderName, _ own: Node) async throws(ZooKeeperError) -> Node? {
        guard let offer = HandOver.offerName(from: first.text, to: own.name.text) else { return nil }
        let name = HandOver.successor(of: first, attempt: id.next)
        mayHaveTakenOver = true
        do throws(ZooKeeperError) {
            let results = try await client.transaction([
                .delete(node(offer)), .delete(node(first.text)), .delete(node(own.name.text)),
                .create(node(name), identity, mode: .ephemeral, acl: attempt.acl),
                .setData(node(HandOver.recordName), []), .setData(node(name), identity),
            ])
            (mayHaveTakenOver, id) = (false, id.next)
            // The last write tells the facts of the new node, which the create in a transaction does not.
            guard case .dataSet(let stat)? = results.last else {
                throw ZooKeeperError(.protocolViolation, path: node(name))
            }
            return try accept(node(name), stat).map { Node(name: $0.name, czxid: $0.czxid, isReplacement: true) }
        } catch {
            if error.isOutcomeUnknown || error.isSessionOver || error.code.isWorthReconnecting { throw error }
            // Refused: the offer or one of the nodes has gone, or has it been answered by another.
            mayHaveTakenOver = false
            isTakeoverRefused = error.code != .noNode && error.code != .nodeExists
            return nil
        }
    }

    // MARK: - From first to granted

    /// The path of the marker that the hold leaves, if it is to leave one.
    var marker: String? { delay.map { node(HoldMarker(of: id, delay: $0).text) } }

    /// Waits until the delays of lost holds are over.
    private func settle(_ own: Node) async throws(ZooKeeperError) -> Progress {
        do throws(ZooKeeperError) {
            switch try await LockDelay(attempt: attempt, own: [node(own.name.text)], marker: marker).pass(orphans) {
            case .over: return .first(own)
            case .running:
                await leave(own)
                return .busy
            case .lost: return .lost
            }
        } catch {
            if !error.isSessionOver { abandon(own) }
            throw error
        }
    }

    // MARK: - Departure

    /// A try has left nothing behind when it returns, unless it was cancelled or has lost its connection.
    private func leave(_ own: Node) async {
        do throws(ZooKeeperError) {
            try await client.deleteIfPresent(node(own.name.text))
        } catch {
            if Cleaner.retries(after: error) || error.code == .cancelled { abandon(own) }
        }
    }

    /// Removes the own node in the background, and what a takeover may have put in its place.
    func abandon(_ own: Node) {
        watcher.abandon(node(own.name.text))
        if mayHaveTakenOver { sweep(id.next) }
    }

    private func sweep(_ id: AttemptID) {
        attempt.client.cleaner.start { [path = attempt.path] client throws(ZooKeeperError) in
            try await client.sweep(below: path, after: id)
        }
    }
}
