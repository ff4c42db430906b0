import ConclaveClient
import ConclaveCore
import Synchronization

/// Takes, claims or moves drawn items with a conditional transaction, and draws again if another client was faster.
struct QueueTaker<Item: Sendable>: QueuePart {
    let reader: QueueReader
    let dueItems: DueItems
    let earlierPauses: EarlierPauses
    let coding: ValueCoding<Item>

    var transactions: QueueTransactions { dueItems.paused.transactions }
    var client: ZooKeeperClient { reader.client }
    var settings: QueueSettings { reader.settings }
    var screen: QueueScreen<Item> {
        QueueScreen(reader: reader, dueItems: dueItems, earlierPauses: earlierPauses, coding: coding)
    }

    /// Takes at least one item and at most `count`; `nil` if the caller does not wait and there is none.
    func take(upTo count: Int, _ waitPolicy: QueueWaitPolicy) async throws(ZooKeeperError) -> [Item]? {
        guard count > 0 else { return [] }
        return try await call(waitPolicy, timeoutMessage: timeoutMessage) {
            _ throws(ZooKeeperError) -> [Item]? in
            try await QueueWaiter(reader: reader, dueItems: dueItems).get(
                waits: waitPolicy.waits
            ) { snapshot throws(ZooKeeperError) in
                try await takeNow(upTo: count, snapshot)?.map(\.item)
            }
        }
    }

    /// Claims an item for a consumer; `nil` if the caller does not wait and there is none.
    func claim(_ waitPolicy: QueueWaitPolicy) async throws(ZooKeeperError) -> QueueDelivery<Item>? {
        try await call(waitPolicy, timeoutMessage: timeoutMessage) {
            _ throws(ZooKeeperError) -> QueueDelivery<Item>? in
            try await QueueWaiter(reader: reader, dueItems: dueItems).get(
                waits: waitPolicy.waits
            ) { snapshot throws(ZooKeeperError) in
                try await claimNow(snapshot)
            }
        }
    }

    /// Atomically replaces up to `count` free items at the head with the nodes that `create` makes of them, and returns
    /// how many were moved. Skips items that other clients get first.
    func moveFirst(
        upTo count: Int,
        _ create: @escaping @Sendable ([DrawnItem<Item>]) async throws(ZooKeeperError) -> [WriteOperation]
    ) async throws(ZooKeeperError) -> Int {
        var most = count
        while true {
            var drawn = try await screen.draw(upTo: most, claims: true)
            if drawn.isEmpty { return 0 }
            while !drawn.isEmpty {
                do throws(ZooKeeperError) {
                    let letters = drawn
                    let moved = try await settle(&drawn) { () async throws(ZooKeeperError) in
                        try await transactions.move(letters.map(\.candidate), create(letters))
                        return letters.count
                    }
                    if let moved { return moved }
                } catch {
                    // The batch may exceed these servers' request size limit, so retry with half as many items.
                    guard error.code == .badArguments, drawn.count > 1 else { throw error }
                    most = drawn.count / 2
                    drawn = []
                }
            }
        }
    }

    /// Takes free items in one transaction; `nil` if there are none.
    private func takeNow(upTo count: Int, _ snapshot: QueueSnapshot?) async throws(ZooKeeperError) -> [DrawnItem<Item>]?
    {
        while true {
            var drawn = try await screen.draw(upTo: count, claims: false, from: snapshot)
            precondition(drawn.count <= count, "More items were drawn than the caller takes.")
            if drawn.isEmpty { return nil }
            while !drawn.isEmpty {
                let chosen = drawn
                let taken = try await settle(&drawn) { () async throws(ZooKeeperError) in
                    let removals = chosen.flatMap { nodes.removal(of: $0.candidate, acl: settings.acl) }
                    _ = try await transactions.performOnce(taking: chosen.map(\.candidate)) { _ in removals }
                    return chosen
                }
                if let taken { return taken }
            }
        }
    }

    /// Claims a free item; `nil` if there is none.
    private func claimNow(_ snapshot: QueueSnapshot?) async throws(ZooKeeperError) -> QueueDelivery<Item>? {
        while true {
            var drawn = try await screen.draw(upTo: 1, claims: true, from: snapshot)
            if client.scopes.isClosing {
                // The client is closing, so the item would not be processed, yet a claim would count as a delivery.
                reader.giveBack(drawn.map(\.candidate))
                throw ZooKeeperError.closing(at: settings.path)
            }
            precondition(drawn.count <= 1, "A drawn item is neither claimed nor given back.")
            guard let got = drawn.first else { return nil }
            do throws(ZooKeeperError) {
                let claim = try await settle(&drawn) { () async throws(ZooKeeperError) in
                    try await transactions.claim(got.candidate)
                }
                if let claim { return QueueDelivery(got, at: claim, dueItems.paused) }
            } catch {
                // Another library has put an item so large that the claim exceeds the request size limit. Skip it; it
                // can only be taken.
                guard error.code == .badArguments, !QueueClaiming.refusesLargeItems else { throw error }
                reader.skip(got.candidate)
                report(error, "the item \(got.candidate.name.text) is too large to claim, and is skipped")
            }
        }
    }

    /// Runs a transaction that takes, claims or moves the drawn items, and records the outcome in the window.
    ///
    /// - Returns: `nil` if another client got one of the items first. That item is then removed from `drawn`.
    private func settle<R: Sendable>(
        _ drawn: inout [DrawnItem<Item>], _ transaction: @escaping @Sendable () async throws(ZooKeeperError) -> R
    ) async throws(ZooKeeperError) -> R? {
        do throws(ZooKeeperError) {
            let result = try await client.runToEnd(transaction)
            reader.recordWins(drawn.map(\.candidate))
            return result
        } catch {
            guard let place = drawn.firstIndex(where: { nodes.isLost($0.candidate, to: error) }) else {
                reader.giveBack(drawn.map(\.candidate))
                throw error
            }
            let lost = drawn.remove(at: place)
            reader.recordLoss(lost.candidate)
            return nil
        }
    }

    /// Names a skipped item, so that the user learns why a queue that is not empty has delivered nothing.
    @Sendable private func timeoutMessage() -> String? {
        reader.skipped.min().map {
            ZooKeeperError.Code.deadlineExceeded.explanation
                + "; \($0.text) is too large to claim and can only be taken"
        }
    }
}

package enum QueueClaiming {
    /// Whether a claim throws `badArguments` for an item that is too large to claim, instead of skipping it. Set by
    /// callers that fall back to taking the item.
    @TaskLocal package static var refusesLargeItems = false
}
