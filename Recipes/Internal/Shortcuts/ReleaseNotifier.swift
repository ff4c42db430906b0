import ConclaveClient
import ConclaveCore

/// How a contender that was first leaves its queue, so that the next one needs no listing.
///
/// That a node has gone does not make the next one first: its owner may have given up in the middle of the queue, have put
/// another node in its place, or have died and left a lock delay. So an owner that was first says so:
///
/// - to a contender of its own session, in their ``LocalLine``;
/// - to any other with a *receipt*: a node that the transaction of the release creates and deletes. No listing ever shows it, and
///   only the watch of the next contender sees it.
///
/// Whoever gets neither lists, as behind the nodes of other libraries.
struct ReleaseNotifier: Sendable {
    /// The own node.
    let path: String
    let acl: [ACL]
    let waiter: LocalWaiter?
    /// Whether nobody is before it, and its token is below those of all behind it.
    let isFirst: Bool
    /// Whether it has seen other contenders.
    let isContended: Bool

    /// What goes in front of the delete, if a receipt is worth its two operations.
    ///
    /// - Parameter isLate: whether others have had time to come unseen.
    func receipt(isLate: Bool) -> [WriteOperation] {
        guard isContended || isLate, waiter?.owesReceipt ?? isFirst else { return [] }
        return Receipts.operations(for: path, acl: acl)
    }

    /// Sends the delete. The caller tells the waiter what comes of it.
    ///
    /// - Parameters:
    ///   - marker: goes in the same transaction.
    ///   - isQuiet: whether the next one of this session may begin before the servers have performed it.
    func send(
        marker: String?, isLate: Bool, isQuiet: Bool, with client: ZooKeeperClient
    ) async -> Pending<[OperationResult]> {
        let receipt = receipt(isLate: isLate)
        let operations = receipt + [.delete(path)] + (marker.map { [.delete($0)] } ?? [])
        var pipeline = Pipeline(client)
        let answer = operations.count == 1 ? pipeline.delete(path) : pipeline.transaction(operations)
        let isPassedOn = waiter != nil && isContended && receipt.isEmpty && isQuiet
        await pipeline.sendRegardless(isPassedOn ? .soon : .now)
        // The servers may refuse a receipt, and with it the delete.
        if !receipt.isEmpty || answer.hasFailed {
            waiter?.leave(.unknown)
        } else if isQuiet {
            waiter?.leave(.sent)
        }
        return answer
    }
}
