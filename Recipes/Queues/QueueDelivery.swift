import ConclaveClient
import ConclaveSystem
import RecipeLayouts
import Synchronization

/// An item that a consumer has claimed. The queue keeps it until the consumer finishes with it.
///
/// While it is claimed nobody else gets it. It is free again when it is given back, when this object is dropped, when
/// the session ends, or when the hold window closes; then others may be working on it already, which ``lost()`` tells.
public final class QueueDelivery<Item: QueueItem>: Sendable {
    /// What was put.
    public let item: Item
    /// The name of the item's node, which no other item of the queue has while the queue's node exists.
    public let name: String
    /// How often it was handed to a consumer, this time included: 1 for the first time.
    public let count: Int
    package let hold: Hold
    private let core: QueueCore<Item>
    private let candidate: QueueCandidate
    private let bytes: [UInt8]
    /// The transaction that made the claim.
    private let claimed: Zxid
    /// Fired when the servers have answered what ends the claim; `nil` while nothing is on its way.
    private let settlement = Mutex<OneShot<Void>?>(nil)

    init(_ got: QueueGot<Item>, claimed: Zxid, core: QueueCore<Item>) {
        item = got.item
        name = got.candidate.name.text
        count = Int(got.candidate.version) + 1
        self.core = core
        bytes = got.bytes
        self.claimed = claimed
        // As the claim has left it: that wrote the data once more.
        candidate = QueueCandidate(
            name: got.candidate.name, data: got.candidate.data, version: got.candidate.version &+ 1)
        // Every claim of an item has the same name; the item's version tells them apart.
        hold = Hold(
            client: core.client, parent: core.nodes.item(candidate.name),
            path: core.nodes.claim(candidate.name), token: FencingToken(claimed), isShared: false,
            removal: .underVersion(candidate.version),
            recipeTrace: RecipeTrace("queue item", at: core.settings.path, by: core.client))
        hold.begin(ownWatch: nil)
    }

    deinit { hold.abandon() }

    /// Grows from delivery to delivery: what was written with an older one for the same item can be refused.
    /// Record it in the storage before the first read, and send it with every write; see ``FenceGuard``.
    public var token: FencingToken { hold.token }

    /// Whether this consumer still has the item, as far as it can know.
    public var isHeld: Bool { hold.isHeld }

    /// Waits for the end of the claim; `nil` if it was finished or given back.
    public func lost() async throws(CancellationError) -> HoldLoss? { try await hold.waitForLoss() }

    /// Removes the item from the queue, because the work is done. One request.
    ///
    /// If the answer is lost the removal goes on in the background, until it is done or the session is over.
    ///
    /// - Throws: `holdLost` if the item was free for others before: it may be handed out again.
    public func finish() async throws(ZooKeeperError) {
        try await end(by: [
            .delete(hold.path, version: nil), .delete(core.nodes.item(candidate.name), version: candidate.version),
        ])
    }

    /// Gives the item back after a pause, during which nobody gets it. If it was handed out as often as the queue
    /// allows, it goes to the dead letters.
    ///
    /// This delivery ends at once. The item is free earlier if this client's session ends.
    ///
    /// - Throws: `holdLost` if it was free for others before.
    public func giveBack(after pause: Duration) async throws(ZooKeeperError) {
        let isLast = core.settings.deliveryLimit.map { count >= $0 } ?? false
        guard pause > .zero, !isLast else { return try await giveBack() }
        // The claim stays where it is until then.
        try hold.releaseKeepingNode()
        let (runtime, path) = (core.client.runtime, hold.path)
        Task.detached(executorPreference: runtime.executor) { [weak client = core.client, claimed] in
            // Never cancelled. A client that has gone meanwhile has ended its session, and with it the claim.
            try? await runtime.sleep(for: pause)
            client?.cleaner.disown(path, incarnation: claimed)
        }
    }

    /// Gives the item back, so that it is handed out again. If it was handed out as often as the queue allows, it goes
    /// to the dead letters.
    ///
    /// - Throws: `holdLost` if it was free for others before.
    public func giveBack() async throws(ZooKeeperError) { try await end(by: givingBack) }

    /// Gives the item back as if it had not been handed out this time, for a consumer that is being stopped. Waits for the
    /// answer also in a task that is cancelled.
    ///
    /// If the item cannot be made anew as it is, the delivery counts.
    package func putBack() async throws(ZooKeeperError) {
        try await core.client.runToEnd { [self] () async throws(ZooKeeperError) in
            try await end { [core, candidate, givingBack] () async throws(ZooKeeperError) in
                do throws(ZooKeeperError) {
                    let acl = try await core.client.acl(of: core.nodes.item(candidate.name)).acl
                    _ = try await core.perform(core.nodes.uncounting(candidate, acl: acl) ?? givingBack)
                } catch let error where [.noAuth, .invalidACL, .quotaExceeded, .badArguments].contains(error.code) {
                    _ = try await core.perform(givingBack)
                }
            }
        }
    }

    /// Returns when what ends the claim has been answered, the session is over or the task is cancelled. Whoever closes the client
    /// before that has the item handed out again.
    package func waitUntilSettled() async {
        guard let settled = settlement.withLock({ $0 }), settled.value == nil else { return }
        _ = await Duty.unless(settled) { for await _ in core.client.states {} }
    }

    /// Ends the claim; after the last delivery it also moves the item to the dead letters.
    private var givingBack: [WriteOperation] {
        let (item, release) = (core.nodes.item(candidate.name), WriteOperation.delete(hold.path, version: nil))
        guard let limit = core.settings.deliveryLimit, count >= limit else {
            return [.check(item, version: candidate.version), release]
        }
        let letter = NodePath.text(of: QueueMarks.zooKeeper, below: core.nodes.dead)
        return [
            release, .delete(item, version: candidate.version),
            .create(letter, bytes, mode: .persistentSequential, acl: core.settings.acl),
        ]
    }

    private func end(by operations: [WriteOperation]) async throws(ZooKeeperError) {
        try await end { [core] () async throws(ZooKeeperError) in _ = try await core.perform(operations) }
    }

    /// - Parameter work: removes the claim in one transaction. It is repeated in the background while its outcome is unknown.
    private func end(by work: @escaping @Sendable () async throws(ZooKeeperError) -> Void) async throws(ZooKeeperError)
    {
        let (path, first, settled) = (hold.path, OneShot<Void>(), OneShot<Void>())
        settlement.withLock { $0 = $0 ?? settled }
        do {
            try await hold.release(to: "record the outcome of a delivery") { [claimed] client throws(ZooKeeperError) in
                do throws(ZooKeeperError) {
                    // After a lost answer: if it was done, names and version may be those of a new item by now.
                    let isRepeated = !first.fire(())
                    if isRepeated { try await client.sync(path) }
                    let isOpen = isRepeated ? try await client.exists(path)?.czxid == claimed : true
                    if isOpen { try await work() }
                    settled.fire(())
                } catch {
                    if !error.code.isWorthReconnecting, error.code != .cancelled { settled.fire(()) }
                    // Refused: a claim that stayed would keep everybody from an item of this name.
                    let isRefused = !error.code.isWorthReconnecting && !error.isOutcomeUnknown && !error.isSessionOver
                    if isRefused { client.cleaner.disown(path, incarnation: claimed) }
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
