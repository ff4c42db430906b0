import ConclaveClient
import ConclaveCore

/// The requests by which one contender enters a queue of sequential nodes and learns that its turn has come.
///
/// What does not depend on an answer travels together: parent, create and listing; and all watches. A listing is left out where
/// the ``LocalLine`` or the receipt of a ``ReleaseNotifier`` tells the same.
final class PredecessorWatcher {
    /// What waiting has brought.
    enum News {
        /// Nobody is in the way, and no lost hold has left a delay.
        case free
        /// Only a listing tells.
        case unclear
    }

    /// What it may rely on.
    enum Trust {
        /// Listings alone.
        case listings
        case receipts
        /// Receipts, and what the other tasks of its session know.
        case line(LocalLine.Role)

        /// Positions are in listings only, and a try waits for nobody.
        init(_ role: LocalLine.Role?, hasReport: Bool, _ attempt: Attempt) {
            let waits = !attempt.isTry && !attempt.isImmediate
            self = hasReport ? .listings : role.flatMap { waits ? .line($0) : nil } ?? .receipts
        }
    }

    private let attempt: Attempt
    private let parent: String
    private let trust: Trust
    private var parents: ParentGuess
    private var waiter: LocalWaiter?
    /// A listing that has been asked for, and the connection before that.
    private var asked: (names: Pending<Children>, connection: UInt32)?
    /// The connection on which the last listing or news came.
    private var connection: UInt32 = 0
    /// The watch on the own node, and which writes to it a listing has followed.
    private var own: (path: String, watch: Watch, version: Int32)?
    /// Who is in the way, as far as that is known without a listing of its own.
    private var glimpsed: ContenderName?
    private var hasMetOthers = false

    init(_ attempt: Attempt, at parent: String, trusting trust: Trust) {
        self.attempt = attempt
        self.parent = parent
        self.trust = trust
        parents = ParentGuess(parent, of: attempt.client, acl: attempt.acl)
    }

    private var client: ZooKeeperClient { attempt.client }

    // MARK: - Entering

    /// Creates the own node, and the parents that are missing.
    ///
    /// - Parameter beside: adds to the requests, if they include a listing.
    func enter(
        _ prefix: String, _ identity: [UInt8], beside: (inout Pipeline) -> Void = { _ in }
    ) async throws(ZooKeeperError) -> CreatedNode {
        let shared =
            if case .line = trust { LocalWaiter.SharedLine.at(parent, of: client) } else {
                LocalWaiter.SharedLine?.none
            }
        while true {
            (waiter, asked, own, glimpsed) = (nil, nil, nil, nil)
            var pipeline = Pipeline(client)
            let (connection, lists) = (client.connectionNumber, listsAtOnce(behind: shared?.count ?? 0))
            // Behind a crowd the parent is there.
            if lists || parents.hasMissed { parents.provide(in: &pipeline) }
            let made = pipeline.create(prefix, identity, mode: .ephemeralSequential, acl: attempt.acl)
            if lists {
                asked = (pipeline.names(below: parent, newest: needsOnlyTheEnd ? Self.newest : nil), connection)
                beside(&pipeline)
            }
            await pipeline.send(lists ? .now : .soon) { submit in
                guard case .line(let role) = trust, let shared else { return submit() }
                waiter = LocalWaiter(on: shared, of: client, as: role, wake: attempt.bell, submit: submit)
            }
            do throws(ZooKeeperError) {
                let node = try await made.value()
                parents.found()
                guard let name = ContenderName(NodeName(ofNodeAt: node.path).text) else { return node }
                waiter?.named(name, on: connection)
                await takeGlimpse(from: name)
                return node
            } catch {
                (waiter, asked) = (nil, nil)
                guard error.code == .noNode else { throw error }
                try await parents.missed(attempt)
            }
        }
    }

    /// Whether a listing is likely to be needed. Behind the first few of its session a contender learns enough from them.
    private func listsAtOnce(behind count: Int) -> Bool {
        guard case .line(let role) = trust else { return true }
        return mayDeadlock || count < (role.isShared ? 16 : 2)
    }

    /// Only a whole listing shows a deadlock with the own task. Another client may know the same queue by another path.
    private var mayDeadlock: Bool {
        TaskHolds.current.contains { scope in
            scope.hold.client !== client || scope.hold.nodes.contains { $0.parent.isSameNode(as: parent) }
        }
    }

    /// How many of the newest nodes show the one before the own, although others come at the same time.
    private static let newest: Int32 = 16

    /// Whether any node before the own one means that it has to wait.
    private var needsOnlyTheEnd: Bool {
        switch trust {
        case .listings: false
        case .receipts: !attempt.isTry && !attempt.isImmediate && !mayDeadlock
        case .line(let role): !role.isShared && !mayDeadlock
        }
    }

    /// If the first listing is only the end of the queue, it tells whom to wait for and nothing else.
    ///
    /// What is left out is older, and so has a lower number. The exception is a node that has replaced another, and that one
    /// gives no receipt.
    private func takeGlimpse(from name: ContenderName) async {
        // An error is thrown to whoever asks for the names.
        guard let listing = asked, let end = try? await listing.names.value(), end.names.count < end.stat.numChildren
        else { return }
        asked = nil
        waiter?.listed(end.names, areAll: false, on: listing.connection)
        glimpse(end.names, from: name)
    }

    private func glimpse(_ names: [String], from name: ContenderName) {
        let predecessor = QueuePlace(of: name, isShared: false, among: names)?.predecessor
        if let predecessor, ForeignNodes.hasStandardName(predecessor.text) { glimpsed = predecessor }
    }

    // MARK: - Listing

    /// The own node has been found after a lost answer. The listing in which it was tells whom to wait for.
    func found(in listing: SharedListing, _ name: ContenderName) {
        if needsOnlyTheEnd { glimpse(listing.names, from: name) }
    }

    /// Whether a listing is on its way.
    var hasAsked: Bool { asked != nil }

    /// Adds a listing to other requests; ``names()`` returns it.
    func ask(in pipeline: inout Pipeline) { asked = (pipeline.names(below: parent), client.connectionNumber) }

    /// The children, in any order.
    func names() async throws(ZooKeeperError) -> [String] {
        if asked == nil {
            var pipeline = Pipeline(client)
            ask(in: &pipeline)
            await pipeline.send()
        }
        guard let asked = asked.take() else { preconditionFailure("a listing has been asked for") }
        let names = try await asked.names.value().names
        glimpsed = nil
        connection = asked.connection
        if own == nil, waiter == nil { parents.seen() }
        if names.count > 1 { hasMetOthers = true }
        waiter?.listed(names, areAll: true, on: connection)
        return names
    }

    // MARK: - Waiting

    /// Waits until the own node is first, or something has happened to it or to the one in its way.
    ///
    /// - Parameters:
    ///   - listed: who is in the way, if a listing has just shown that.
    ///   - interval: how often `tell` is called meanwhile.
    func wait(
        _ name: ContenderName, behind listed: ContenderName?, every interval: Duration? = nil,
        tell: () async -> Void = {}
    ) async throws(ZooKeeperError) -> News {
        let path = NodePath.text(of: name.text, below: parent)
        var predecessor = listed ?? glimpsed
        glimpsed = nil
        hasMetOthers = true
        while let waiter {
            connection = client.connectionNumber
            let turn = waiter.turn
            if case .behind(let other) = turn { predecessor = predecessor ?? other }
            guard turn == .free || turn == .behindLocalWaiter else { break }
            predecessor = nil
            if !isWatching(path) {
                guard try await arm(path, in: Pipeline(client), .soon) else { return .unclear }
            } else if turn == .free {
                return .free
            } else {
                _ = try await attempt.wait()
                guard isWatching(path) else { return .unclear }
            }
        }
        if let predecessor { return try await wait(path, behind: predecessor, every: interval, tell: tell) }
        // With a watch, for the next of the line can rely on its number only then.
        _ = try await arm(path, in: Pipeline(client), .now, thenLists: true)
        return .unclear
    }

    private func wait(
        _ path: String, behind predecessor: ContenderName, every interval: Duration?, tell: () async -> Void
    ) async throws(ZooKeeperError) -> News {
        let other = NodePath.text(of: predecessor.text, below: parent)
        var pipeline = Pipeline(client)
        connection = client.connectionNumber
        // In this order, so that no release falls between the two.
        let receipt = expectsReceipt(from: predecessor) ? pipeline.watchExists(ReleaseNotifier.receipt(of: other)) : nil
        let look = pipeline.watchExists(other)
        guard try await arm(path, in: pipeline, .now) else { return .unclear }
        let (awaited, (stat, change)) = (try await receipt?.value(), try await look.value())
        if stat != nil {
            attempt.arm(change, .existence)
            while change.event == nil, isWatching(path) {
                if try await attempt.wait(upTo: interval) == nil { await tell() }
            }
        }
        // Its event comes before that of the node. On a new connection the own watch may not have told yet.
        guard let awaited, awaited.stat == nil, awaited.change.event?.kind == .created,
            stat == nil || change.event?.kind == .deleted, isWatching(path), connection == client.connectionNumber
        else { return .unclear }
        guard awaited.change.event?.zxid == nil else { return .free }
        // Events of Apache's 3.8 tell no zxid, and an answer does. Without one the session could move to a server that lacks
        // what the last holder has written.
        return try await client.exists(path) != nil && connection == client.connectionNumber ? .free : .unclear
    }

    /// Sees to it that the attempt's waits end with a change of the own node; `false` if that has news already.
    func watch(_ path: String) async throws(ZooKeeperError) -> Bool { try await arm(path, in: Pipeline(client), .now) }

    private func expectsReceipt(from other: ContenderName) -> Bool {
        if case .listings = trust { false } else { other.text.utf8.starts(with: "_c_".utf8) }
    }

    private func isWatching(_ path: String) -> Bool {
        own.map { $0.watch.event == nil && $0.path.isSameNode(as: path) } ?? false
    }

    /// Sends requests, with a watch on the own node if it has none; `false` if that node has news.
    private func arm(
        _ path: String, in pipeline: consuming Pipeline, _ urgency: Pipeline.Urgency, thenLists: Bool = false
    ) async throws(ZooKeeperError) -> Bool {
        let look = isWatching(path) ? nil : pipeline.watchExists(path)
        if thenLists { ask(in: &pipeline) }
        await pipeline.send(urgency)
        guard let look else { return true }
        guard case (let stat?, let watch) = try await look.value() else { return false }
        attempt.arm(watch, .existence)
        waiter?.watched(by: watch)
        // As made the node has version 0. A leader that handed over between the listing and the watch is heard by neither:
        // listing again tells.
        let listed = own?.path == path ? own?.version : 0
        own = (path, watch, stat.version)
        return stat.version == listed
    }

    // MARK: - Departure

    /// The contender holds.
    ///
    /// - Parameter isFirst: see ``ReleaseNotifier/isFirst``.
    func granted(_ path: String, isFirst: Bool) -> ReleaseNotifier {
        waiter?.granted(asFirstOn: isFirst ? connection : nil)
        return ReleaseNotifier(
            path: path, acl: attempt.acl, waiter: waiter, isFirst: isFirst, hasMetOthers: hasMetOthers)
    }

    /// Deletes the own node in the background, whatever becomes of the attempt.
    func abandon(_ path: String) {
        client.cleaner.start { [waiter = waiter.take()] client throws(ZooKeeperError) in
            defer { waiter?.leave(.unknown) }
            do throws(ZooKeeperError) {
                try await client.delete(path)
                waiter?.leave(.deleted)
            } catch let error where error.code == .noNode {
                // Gone is what was wanted.
            }
        }
    }
}
