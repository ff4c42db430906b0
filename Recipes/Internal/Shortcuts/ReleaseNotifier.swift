import ConclaveClient
import ConclaveCore

/// Deletes a holder's node, and tells the next contender that it is now first, so that it needs no listing.
///
/// A successor in the same session is told through the ``LocalLine``, and any other through a receipt (``Receipts``). A
/// successor that gets neither sees an ordinary deletion and lists the queue.
struct ReleaseNotifier: Sendable {
    /// The path of the holder's node.
    let path: String
    let acl: [ACL]
    let waiter: LocalWaiter?
    /// Whether every earlier contender has finished, and the holder's fencing token is lower than those of all waiters.
    let isFirst: Bool
    /// Whether the holder saw other contenders while it acquired the lock.
    let isContended: Bool
    /// Whether the recipe allows the servers to announce the release before it is committed.
    let handsOverEarly: Bool

    /// Returns the operations of a receipt, or none if the holder is not first or no waiter is likely to need one.
    ///
    /// - Parameter isLate: whether the hold has lasted long enough for unseen contenders to have joined the queue.
    func receipt(isLate: Bool, data: [UInt8] = []) -> [WriteOperation] {
        guard isContended || isLate, waiter?.owesReceipt ?? isFirst else { return [] }
        return Receipts.operations(for: path, data: data, acl: acl)
    }

    /// Sends the delete. The caller must report its outcome to ``waiter``.
    ///
    /// - Parameters:
    ///   - marker: the path of the lock delay's marker, which is deleted in the same transaction.
    ///   - mayPassEarly: whether the next waiter may hold before the servers have confirmed the delete.
    func send(
        marker: String?, isLate: Bool, mayPassEarly: Bool, with client: ZooKeeperClient
    ) async -> Pending<[OperationResult]> {
        // An announcement makes the leader renew its lease, which a lock without contention should not cost.
        let isEarly = handsOverEarly && isContended && mayPassEarly && marker == nil
        let receipt = receipt(isLate: isLate, data: isEarly ? client.earlyReceiptData : [])
        let operations = receipt + [.delete(path)] + (marker.map { [.delete($0)] } ?? [])
        var pipeline = Pipeline(client)
        let answer = operations.count == 1 ? pipeline.delete(path) : pipeline.transaction(operations)
        let isPassedOn = waiter != nil && isContended && receipt.isEmpty && mayPassEarly
        await pipeline.sendRegardless(isPassedOn ? .soon : .now)
        // The servers may reject a receipt, and the delete with it, so the next local waiter must not rely on it.
        if !receipt.isEmpty || answer.hasFailed {
            waiter?.leave(.unknown)
        } else if mayPassEarly {
            waiter?.leave(.sent)
        }
        return answer
    }
}
