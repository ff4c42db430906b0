import ConclaveClient
import ConclaveSystem
import RecipeLayouts
import Synchronization

/// An item that a consumer has claimed. The queue keeps it until the consumer finishes with it.
///
/// No other consumer gets the item while it is claimed. The claim ends when the item is given back, this object is
/// dropped, the session ends, or the hold window closes (the client can no longer be sure that its session is alive).
/// Another consumer may then be working on the item already; ``lost()`` reports such a loss.
public final class QueueDelivery<Item: Sendable>: Sendable {
    /// The item that the producer put.
    public let item: Item
    /// The name of the item's node, which no other item of the queue has while the queue's node exists.
    public let name: String
    /// How many times the item has been delivered, including this delivery.
    public let count: Int
    package let hold: Hold
    private let paused: PausedItems
    private let candidate: QueueCandidate
    private let bytes: [UInt8]
    /// The zxid that created the claim.
    private let claimed: Zxid
    /// Fires when the servers have replied to the request that ends the claim; `nil` until that request is started.
    private let settlement = Mutex<OneShot<Result<Void, ZooKeeperError>>?>(nil)

    private var queue: QueueTransactions { paused.transactions }

    init(_ got: DrawnItem<Item>, at claimed: Zxid, _ paused: PausedItems) {
        let queue = paused.transactions
        item = got.item
        name = got.candidate.name.text
        count = Int(got.candidate.version) + 1
        self.paused = paused
        bytes = got.bytes
        self.claimed = claimed
        candidate = got.candidate.afterClaim
        // Every claim of an item has the same name; the item's version tells them apart.
        hold = Hold(
            client: queue.client, parent: queue.nodes.item(candidate.name),
            path: queue.nodes.claim(candidate.name), token: FencingToken(claimed), isShared: false,
            removal: .underVersion(candidate.version),
            recipeTrace: RecipeTrace(.queueItem, at: queue.settings.path, by: queue.client))
        hold.begin(ownWatch: nil)
    }

    deinit { hold.abandon() }

    /// A fencing token that grows with each delivery, so that storage can reject writes from an earlier delivery of the
    /// item.
    /// Record it in the storage before the first read, and send it with every write; see ``FenceGuard``.
    public var token: FencingToken { hold.token }

    /// Whether this consumer still has the item, as far as it can know.
    public var isHeld: Bool { hold.isHeld }

    /// Waits until the claim ends and returns why it was lost; `nil` if the item was finished or given back.
    public func lost() async throws(CancellationError) -> HoldLoss? { try await hold.waitForLoss() }

    /// Removes the item from the queue, because the work is done. Costs one request.
    ///
    /// The call returns only when the item has been removed. After a lost connection it waits for a new one.
    ///
    /// - Throws: `holdLost` if the claim or the session has ended first; the item may then be delivered again. A
    ///   cancelled call waits at most a second, and then throws `cancelled`, while the removal continues in the
    ///   background.
    public func finish() async throws(ZooKeeperError) {
        try await queue.client.runToEnd { [self] () async throws(ZooKeeperError) in
            try await complete()
            await waitUntilSettled()
            switch settlement.withLock({ $0?.value }) {
            case .success: return
            case .failure(let error): throw outcome(of: error).afterWrite()
            case nil: throw (Task.isCancelled ? ZooKeeperError(.cancelled, path: hold.path) : claimEnded).afterWrite()
            }
        }
    }

    /// Works like ``finish()``, but leaves the removal to the background if there is no connection.
    func complete() async throws(ZooKeeperError) {
        try await end { [queue, candidate] () async throws(ZooKeeperError) in
            _ = try await queue.perform(queue.nodes.finishing(candidate))
        } ifClaimIsGone: { [queue, candidate, claimEnded] () async throws(ZooKeeperError) in
            // If the claim was deleted by hand, another consumer may have paused the item since.
            let places = [queue.nodes.item(candidate.name), queue.nodes.paused(candidate.name)]
            for case .data(let node) in try await queue.client.read(places.map { .data($0) })
            where node.stat.czxid == candidate.created || ItemRecord(node.bytes)?.item == candidate.data {
                throw claimEnded
            }
        }
    }

    /// Postpones the item: no consumer gets it during the pause, and this delivery does not count.
    ///
    /// This delivery ends at once. The pause is stored on the servers, so it outlasts this client. It is measured by
    /// the clocks of this client and of the consumer that ends it.
    ///
    /// - Throws: `holdLost` if the claim had already ended.
    public func giveBack(after pause: Duration) async throws(ZooKeeperError) {
        guard pause > .zero else { return try await putBack() }
        try await end(pausing: pause, deliveries: count - 1, failure: nil)
    }

    /// Gives the item back because its work has failed; see ``RetryPauses``.
    ///
    /// - Parameter text: describes the failure as the log does.
    package func fail(pausing pauses: RetryPauses, because text: String) async throws(ZooKeeperError) {
        let pause = pauses.pause(afterDelivery: count)
        guard pause > .zero, !isLast else { return try await giveBack(because: text) }
        let failure = ItemRecord.Failure(text, at: queue.client.runtime.wallTime.milliseconds)
        try await end(pausing: pause, deliveries: count, failure: failure)
    }

    /// Gives the item back, so that it is handed out again. If it was handed out as often as the queue allows, it goes
    /// to the dead letters.
    ///
    /// - Throws: `holdLost` if the claim had already ended.
    public func giveBack() async throws(ZooKeeperError) {
        try await giveBack(because: Undeliverable.deliveryLimit.description)
    }

    private func giveBack(because text: String) async throws(ZooKeeperError) {
        try await end { [queue, candidate, givingBack, isLast] () async throws(ZooKeeperError) in
            let results = try await queue.perform(givingBack)
            if isLast { await queue.recordDeadLetters(in: results, from: candidate, because: text) }
        }
        if isLast { queue.reportDeadLetter(name, because: Undeliverable.deliveryLimit) }
    }

    private func end(pausing pause: Duration, deliveries: Int, failure: ItemRecord.Failure?)
        async throws(ZooKeeperError)
    {
        try await end { [paused, candidate, claimed] () async throws(ZooKeeperError) in
            do throws(ZooKeeperError) {
                try await paused.pause(
                    candidate, by: paused.nodes.finishing(candidate), for: pause, deliveries: deliveries,
                    failure: failure)
            } catch let error where error.isRefusal {
                let name = candidate.name
                paused.report(error, "the pause of the item \(name.text) is not stored, and ends with this session")
                paused.client.locals[KeptClaims.self]
                    .keep(paused.nodes.claim(name), created: claimed, for: pause, paused.client)
            }
        }
    }

    /// Whether this is the last delivery that the queue allows.
    var isLast: Bool { queue.settings.deliveryLimit.map { count >= $0 } ?? false }

    /// Gives the item back without counting this delivery, for a consumer that is shutting down. Waits for the reply
    /// even if the task is cancelled.
    ///
    /// Resetting the count recreates the item's node. If the node cannot be recreated unchanged, the delivery counts.
    package func putBack() async throws(ZooKeeperError) {
        try await queue.client.runToEnd { [self] () async throws(ZooKeeperError) in
            try await end { [queue, candidate, givingBack] () async throws(ZooKeeperError) in
                try await queue.uncount(candidate, orElse: givingBack)
            }
        }
    }

    /// Waits until the request that ends the claim has a reply, the session ends or the task is cancelled. Closing the
    /// client earlier may cause the item to be delivered again.
    package func waitUntilSettled() async {
        guard let settled = settlement.withLock({ $0 }), settled.value == nil else { return }
        _ = await Scope.run {
            for await _ in queue.client.states {}
        } until: { () async throws(CancellationError) in
            _ = try await settled.wait()
            return true
        }
    }

    /// The operations that release the claim. After the last allowed delivery they also move the item to the dead
    /// letters.
    private var givingBack: [WriteOperation] {
        let (item, release) = (queue.nodes.item(candidate.name), WriteOperation.delete(hold.path, version: nil))
        guard isLast else { return [.check(item, version: candidate.version), release] }
        let letter = NodePath.text(of: QueueMarks.zooKeeper, below: queue.nodes.dead)
        return [
            release, .delete(item, version: candidate.version),
            .create(letter, bytes, mode: .persistentSequential, acl: queue.settings.acl),
        ]
    }

    private var claimEnded: ZooKeeperError {
        ZooKeeperError(.holdLost, path: hold.path, message: "the claim has ended; the item may be handed out again")
    }

    /// Returns `holdLost` for an error that says that the claim has gone, or that another consumer has had the item
    /// since.
    private func outcome(of error: ZooKeeperError) -> ZooKeeperError {
        error.code == .noNode || error.code == .badVersion || error.isSessionOver ? claimEnded : error
    }

    /// Ends the claim by running `work`, which removes the claim node. `work` is retried in the background while its
    /// outcome is unknown.
    ///
    /// - Parameter ifClaimIsGone: runs in place of a retry if the claim does not exist, normally because the first try
    ///   was applied.
    private func end(
        by work: @escaping @Sendable () async throws(ZooKeeperError) -> Void,
        ifClaimIsGone: @escaping @Sendable () async throws(ZooKeeperError) -> Void = {}
    ) async throws(ZooKeeperError) {
        let (path, first, settled) = (hold.path, OneShot<Void>(), OneShot<Result<Void, ZooKeeperError>>())
        settlement.withLock { $0 = $0 ?? settled }
        do {
            try await hold.release(to: "record the outcome of a delivery") { [claimed] client throws(ZooKeeperError) in
                do throws(ZooKeeperError) {
                    // Before a retry, check that this claim still exists. If the first try was applied, a new item may
                    // have the same name and version by now.
                    let isRepeated = !first.fire(())
                    if isRepeated { try await client.sync(path) }
                    let isOpen = isRepeated ? try await client.exists(path)?.czxid == claimed : true
                    if isOpen { try await work() } else { try await ifClaimIsGone() }
                    settled.fire(.success(()))
                } catch {
                    guard !Cleaner.retries(after: error), error.code != .cancelled else { throw error }
                    settled.fire(.failure(error))
                    // The transaction is not sent again, so delete the claim anyway, or it would block any item of this
                    // name.
                    if !error.isSessionOver { client.removeIfOwned(path, incarnation: claimed) }
                    throw error
                }
            }
        } catch {
            settled.fire(.failure(error))
            throw outcome(of: error)
        }
    }
}

/// Keeps the claims of the items whose pauses the servers refuse to store, so that these items do not return at once.
final class KeptClaims: SessionLocal {
    private let count = Atomic(0)

    func keep(_ claim: String, created: Zxid, for pause: Duration, _ client: ZooKeeperClient) {
        let hasRoom = count.add(1, ordering: .relaxed).newValue <= RecipeLimits.unstoredPauses.value
        _ = client.runtime.alarm(at: client.runtime.now.advanced(by: hasRoom ? pause : .zero)) { [self, weak client] in
            count.subtract(1, ordering: .relaxed)
            client?.removeIfOwned(claim, incarnation: created)
        }
    }
}
