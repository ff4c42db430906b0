import ConclaveClient
import ConclaveCore

/// Sends the requests of one contender in a lock's queue: create, list, watch the predecessor, and delete.
///
/// Requests that do not depend on each other's replies share a `Pipeline`. They cost one round trip together, and the
/// servers execute them in order.
final class PredecessorWatcher {
    private let attempt: Attempt
    private let parent: String
    private let isReader: Bool
    /// How often a waiting contender refreshes its position, or `nil` if the caller has not asked for positions.
    private let reportInterval: Duration?
    private var parents: ParentCreator
    /// The optimisations, or `nil` if they are switched off. To read the plain algorithm, assume `nil` throughout.
    var shortcuts: LockShortcuts?
    /// A listing that has been requested but not yet used, with the number of the connection at that time.
    private var listing: (names: Pending<Children>, connection: UInt32)?
    /// The watch on the contender's own node, with the node's data version when the watch was set.
    private var own: (path: String, watch: Watch, version: Int32)?
    /// The contender's turn among the calls that have waited for a cleanup. It ends when the create has been sent.
    private var turns: [PendingCleanup.Turn] = []

    init(_ attempt: Attempt, at parent: String, as kind: ContenderKind, isShared: Bool, report: PositionReport?) {
        self.attempt = attempt
        self.parent = parent
        isReader = kind == .read
        reportInterval = report?.interval
        parents = ParentCreator(parent, of: attempt.client, acl: attempt.acl)
        shortcuts = LockShortcuts(attempt, at: parent, as: kind, isShared: isShared, reportsPosition: report != nil)
    }

    private var client: ZooKeeperClient { attempt.client }

    // MARK: - Create

    /// Waits for any ``PendingCleanup`` below the parent. A blocking attempt must then call ``create(_:_:beside:)`` at
    /// once, because the session's later calls wait for that, so that they keep their order.
    func awaitCleanup() async throws(ZooKeeperError) {
        if attempt.isTry { return try await client.awaitCleanup(at: parent) }
        turns = try await client.awaitTurns(at: CollectionOfOne(parent), isShared: isReader)
    }

    /// Creates the contender's node and any missing parents, and requests the first listing in the same round trip.
    ///
    /// - Parameter beside: appends further requests after the listing, unless a shortcut omits the listing.
    func create(
        _ prefix: String, _ identity: [UInt8], beside: (inout Pipeline) -> Void = { _ in }
    ) async throws(ZooKeeperError) -> ZooKeeperClient.CreatedNode {
        let line = shortcuts?.localLine(at: parent)
        while true {
            shortcuts?.reset()
            (listing, own) = (nil, nil)
            var pipeline = Pipeline(client)
            let (connection, lists) = (client.connectionNumber, shortcuts?.needsListing(in: line) ?? true)
            // The listing is omitted only when this session already has nodes in the queue, so the parent exists.
            if lists || parents.hasMissed { parents.provide(in: &pipeline) }
            let made = pipeline.create(prefix, identity, mode: .ephemeralSequential, acl: attempt.acl)
            if lists {
                listing = (pipeline.names(below: parent, shortcuts?.firstScope(beside: prefix)), connection)
                beside(&pipeline)
            }
            await pipeline.send(lists ? .now : .soon) { submit in shortcuts?.join(line, submit) ?? submit() }
            turns = []
            do throws(ZooKeeperError) {
                try await shortcuts?.awaitReply(to: made)
                let node = try await made.value()
                parents.found()
                if await shortcuts?.created(node, listing: listing?.names, on: connection) == true { listing = nil }
                return node
            } catch {
                shortcuts?.reset()
                listing = nil
                guard error.code == .noNode else { throw error }
                try await parents.missed(attempt)
            }
        }
    }

    // MARK: - List

    var hasPendingListing: Bool { listing != nil }

    /// Adds a listing to `pipeline`. The next call of ``list()`` returns its result.
    func requestListing(in pipeline: inout Pipeline) {
        listing = (pipeline.names(below: parent, shortcuts?.scope), client.connectionNumber)
    }

    /// Returns the names of the parent's children, in any order. For a reader, a shortcut may omit the other readers.
    func list() async throws(ZooKeeperError) -> [String] {
        if listing == nil {
            var pipeline = Pipeline(client)
            requestListing(in: &pipeline)
            await pipeline.send()
        }
        guard let listing = listing.take() else { preconditionFailure("a listing must have been requested") }
        let children = try await listing.names.value()
        if own == nil, shortcuts?.waiter == nil { parents.seen() }
        shortcuts?.listed(children, on: listing.connection)
        return children.names
    }

    // MARK: - Watch

    /// Waits until the predecessor or the contender's own node is changed or deleted.
    ///
    /// Each contender watches only its direct predecessor, so a release wakes one waiter instead of all. The deletion
    /// of the predecessor does not grant the lock, because that contender may have given up in the middle of the queue.
    ///
    /// - Parameters:
    ///   - listed: the predecessor according to the last listing, or `nil` if there has been no listing yet.
    ///   - reportPosition: is called periodically during the wait if the caller has asked for positions.
    /// - Returns: `true` if a shortcut has proved that the contender is first. Otherwise the caller must list again.
    func wait(
        _ name: ContenderName, behind listed: ContenderName?, reportPosition: () async -> Void
    ) async throws(ZooKeeperError) -> Bool {
        let path = NodePath.text(of: name.text, below: parent)
        var predecessor = shortcuts?.willWait(behind: listed) ?? listed
        if let isFirst = try await shortcuts?.waiter?.wait(at: path, behind: &predecessor, self, attempt) {
            return isFirst
        }
        guard let predecessor else {
            _ = try await watchOwnNode(path, thenLists: true)
            return false
        }
        let (other, connection) = (NodePath.text(of: predecessor.text, below: parent), client.connectionNumber)
        var pipeline = Pipeline(client)
        let receiptRequest = shortcuts?.receipts?.watch(predecessor, at: other, in: &pipeline)
        let request = pipeline.watchExists(
            other, isEarly: receiptRequest != nil && shortcuts?.receipts?.isEarly == true)
        guard try await watchOwnNode(path, after: pipeline) else { return false }
        let (receipt, (stat, change)) = (try await receiptRequest?.value(), try await request.value())
        // One request both checks that the predecessor exists and sets the watch, so its deletion cannot be missed.
        if stat != nil {
            attempt.arm(change, .existence)
            while change.event == nil, isWatching(path) {
                if try await attempt.wait(recheckingAfter: reportInterval) == nil { await reportPosition() }
            }
        }
        guard let receipt, stat == nil || change.event?.kind == .deleted, isWatching(path) else { return false }
        return try await shortcuts?.receipts?.provesFirst(receipt, for: path, since: connection) ?? false
    }

    /// Whether the contender's own node has a watch that has not fired.
    func isWatching(_ path: String) -> Bool {
        own.map { $0.watch.event == nil && $0.path.isSameNode(as: path) } ?? false
    }

    /// Whether the watch on the contender's own node has reported its deletion.
    func hasSeenDeletion(of path: String) -> Bool {
        own.map { $0.watch.event?.kind == .deleted && $0.path.isSameNode(as: path) } ?? false
    }

    /// Sends `requests`, followed by a watch on the contender's own node unless one is already set. With that watch, a
    /// contender whose node is deleted by another client queues again instead of waiting forever.
    ///
    /// - Returns: `false` if the node is gone, or was written while it had no watch. The caller must then list again.
    func watchOwnNode(
        _ path: String, after requests: consuming Pipeline? = nil, _ urgency: Pipeline.Urgency = .now,
        thenLists: Bool = false
    ) async throws(ZooKeeperError) -> Bool {
        var pipeline = requests.take() ?? Pipeline(client)
        let request = isWatching(path) ? nil : pipeline.watchExists(path)
        if thenLists { requestListing(in: &pipeline) }
        await pipeline.send(urgency)
        guard let request else { return true }
        guard case (let stat?, let watch) = try await request.value() else { return false }
        attempt.arm(watch, .existence)
        shortcuts?.waiter?.watched(by: watch)
        // Another client can wake a contender by writing to its node. A write between the listing and this watch
        // shows only in the version, which starts at 0.
        let knownVersion = own?.path == path ? own?.version : 0
        own = (path, watch, stat.version)
        return stat.version == knownVersion
    }

    // MARK: - Delete

    /// Deletes the contender's node in a background task. The task is not affected by the caller's cancellation, and
    /// retries after each lost connection until the node is gone or the session has ended.
    func abandon(_ path: String) {
        let waiter = shortcuts?.reset()
        client.cleanUp(at: parent) { client throws(ZooKeeperError) in
            defer { waiter?.leave(.unknown) }
            do throws(ZooKeeperError) {
                try await client.delete(path)
                waiter?.leave(.deleted)
            } catch let error where error.code == .noNode {
                // The node is already gone, which is the goal.
            }
        }
    }

    /// Deletes in the background the nodes with `id` that a request without a reply may have created below `parents`.
    func abandon(_ id: AttemptID, below parents: [String]) {
        let lateReply = shortcuts?.lateReply
        client.cleanUp(at: parent) { client throws(ZooKeeperError) in
            if try await lateReply?.deleteNode(with: client) == true { return }
            for parent in parents { try await client.sweep(below: parent, after: id) }
        }
    }
}
