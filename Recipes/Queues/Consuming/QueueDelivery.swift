import ConclaveClient
import ConclaveSystem
import RecipeLayouts
import Synchronization

/// An item that a consumer has claimed. The queue keeps it until the consumer finishes with it.
///
/// No other consumer gets the item while it is claimed. The claim ends when the item is given back, this object is
/// dropped, the session ends, or the hold window closes (the client can no longer be sure that its session is alive).
/// Another consumer may then be working on the item already; ``lost()`` reports such a loss.
public final class QueueDelivery<Item: QueueItem>: Sendable {
    /// The item that the producer put.
    public let item: Item
    /// The name of the item's node, which no other item of the queue has while the queue's node exists.
    public let name: String
    /// How many times the item has been delivered, including this delivery.
    public let count: Int
    package let hold: Hold
    private let queue: QueueTransactions
    private let candidate: QueueCandidate
    private let bytes: [UInt8]
    /// The id in the claim's node.
    private let claim: AttemptID
    /// The zxid that created the claim.
    private let claimed: Zxid
    /// Fires when the servers have replied to the request that ends the claim; `nil` until that request is started.
    private let settlement = Mutex<OneShot<Void>?>(nil)

    init(_ got: DrawnItem<Item>, claim: AttemptID, at claimed: Zxid, _ queue: QueueTransactions) {
        item = got.item
        name = got.candidate.name.text
        count = Int(got.candidate.version) + 1
        self.queue = queue
        bytes = got.bytes
        (self.claim, self.claimed) = (claim, claimed)
        candidate = got.candidate.afterClaim
        // Every claim of an item has the same name; the item's version tells them apart.
        hold = Hold(
            client: queue.client, parent: queue.nodes.item(candidate.name),
            path: queue.nodes.claim(candidate.name), token: FencingToken(claimed), isShared: false,
            removal: .underVersion(candidate.version),
            recipeTrace: RecipeTrace("queue item", at: queue.settings.path, by: queue.client))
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
    /// If the reply is lost, the removal is retried in the background until it succeeds or the session ends.
    ///
    /// - Throws: `holdLost` if the claim had already ended; the item may then be delivered again.
    public func finish() async throws(ZooKeeperError) {
        try await end(by: [
            .delete(hold.path, version: nil), .delete(queue.nodes.item(candidate.name), version: candidate.version),
        ])
        queue.client.locals[RetryTimers.self].succeeded(in: queue.nodes, queue.client)
    }

    /// Gives the item back after a pause, during which no consumer gets it. An item that has reached the delivery limit
    /// goes to the dead letters.
    ///
    /// This delivery ends at once. The pause is stored on the servers, so it outlasts this client. Only releases up to
    /// 0.3.0 and other libraries can get the item earlier. Costs one request now, and four when the pause is over.
    ///
    /// - Throws: `holdLost` if the claim had already ended.
    public func giveBack(after pause: Duration) async throws(ZooKeeperError) {
        try await giveBack(after: pause, backsOff: false)
    }

    /// Gives the item back because its work has failed; see ``RetryPauses``.
    package func fail(pausing pauses: RetryPauses) async throws(ZooKeeperError) {
        let pause = pauses.pause(afterDelivery: count)
        if pause > .zero {
            queue.client.locals[RetryTimers.self].failed(in: queue.nodes, pauses, deliveredAt: claimed, queue.client)
        }
        try await giveBack(after: pause, backsOff: true)
    }

    private func giveBack(after pause: Duration, backsOff: Bool) async throws(ZooKeeperError) {
        guard pause > .zero, !isLast else { return try await giveBack() }
        try await end { [queue, candidate, claim] () async throws(ZooKeeperError) in
            try await StoredPauses(transactions: queue).store(pause, of: candidate, claim: claim, backsOff: backsOff)
        }
    }

    /// Gives the item back, so that it is handed out again. If it was handed out as often as the queue allows, it goes
    /// to the dead letters.
    ///
    /// - Throws: `holdLost` if the claim had already ended.
    public func giveBack() async throws(ZooKeeperError) {
        try await end(by: givingBack)
        if isLast { queue.reportDeadLetter(name, because: Undeliverable.deliveryLimit) }
    }

    /// Whether this is the last delivery that the queue allows.
    private var isLast: Bool { queue.settings.deliveryLimit.map { count >= $0 } ?? false }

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
            try await settled.wait()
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

    private func end(by operations: [WriteOperation]) async throws(ZooKeeperError) {
        try await end { [queue] () async throws(ZooKeeperError) in _ = try await queue.perform(operations) }
    }

    /// Ends the claim by running `work`, which removes the claim node or hands it to ``RetryTimers``. `work` is retried in the
    /// background while its outcome is unknown.
    private func end(by work: @escaping @Sendable () async throws(ZooKeeperError) -> Void) async throws(ZooKeeperError)
    {
        let (path, first, settled) = (hold.path, OneShot<Void>(), OneShot<Void>())
        settlement.withLock { $0 = $0 ?? settled }
        do {
            try await hold.release(to: "record the outcome of a delivery") { [claimed] client throws(ZooKeeperError) in
                do throws(ZooKeeperError) {
                    // Before a retry, check that this claim still exists. If the first try was applied, a new item may
                    // have the same name and version by now.
                    let isRepeated = !first.fire(())
                    if isRepeated { try await client.sync(path) }
                    let isOpen = isRepeated ? try await client.exists(path)?.czxid == claimed : true
                    if isOpen { try await work() }
                    settled.fire(())
                } catch {
                    guard !Cleaner.retries(after: error), error.code != .cancelled else { throw error }
                    settled.fire(())
                    // The transaction is not sent again, so delete the claim anyway, or it would block any item of this
                    // name.
                    if !error.isSessionOver { client.removeIfOwned(path, incarnation: claimed) }
                    throw error
                }
            }
        } catch {
            settled.fire(())
            guard error.code == .noNode || error.code == .badVersion else { throw error }
            // The claim has gone, or another consumer has had the item since.
            throw ZooKeeperError(
                .holdLost, path: path, message: "the claim has ended; the item may be handed out again")
        }
    }
}
