import ConclaveClient
import ConclaveCore

/// Lets a waiter take the lock after its predecessor's release without listing the queue again.
///
/// A *receipt* is a node that the holder creates and deletes in the transaction that deletes its lock node. No listing
/// ever shows the receipt, but a watch on its path fires.
///
/// **Why this is safe.** The deletion of the predecessor alone proves nothing: the predecessor may have given up in the
/// middle of the queue, been replaced, or died and left a lock delay. A holder writes a receipt only if it releases
/// while no node precedes its own (``ReleaseNotifier``). New nodes get higher numbers, so the direct successor is then
/// first. The waiter accepts a receipt only if the watch on its own node has not fired and the connection has not
/// changed, because on a new connection the event for its own node may still be outstanding. A waiter that gets no
/// receipt, for example behind a client of another library, lists again.
///
/// **The early hand-over.** A receipt says that its holder and all earlier contenders have finished, which is true from
/// the moment at which it is sent. If both holder and waiter ask for it, Conclave's servers therefore deliver the
/// events of the receipt and of the holder's node before the transaction is committed, and after everything that the
/// waiter must be able to read (`EarlyRelease`). If the transaction is then lost, the holder does not resume, and only
/// repeats its delete without a receipt. Meanwhile the waiter's own node keeps all later contenders out.
struct Receipts {
    typealias Watched = (stat: Stat?, change: Watch)

    /// Appended to the holder's path. It ends in a letter, so a receipt cannot be mistaken for a contender.
    private static let suffix = "-released"

    let client: ZooKeeperClient
    /// Whether this contender takes part in early hand-overs.
    let isEarly: Bool

    /// Returns the operations that write the receipt for `node`. They must precede the node's delete in the same
    /// transaction, so that the waiter has the receipt's event by the time the deletion wakes it.
    static func operations(for node: String, data: [UInt8], acl: [ACL]) -> [WriteOperation] {
        let receipt = node + suffix
        return [.create(receipt, data, mode: .ephemeral, acl: acl), .delete(receipt)]
    }

    /// Requests a watch on the predecessor's receipt, unless its name shows that it cannot be a Conclave client. This
    /// request must precede the watch on the predecessor itself, or a release between the two would go unnoticed.
    func watch(_ predecessor: ContenderName, at path: String, in pipeline: inout Pipeline) -> Pending<Watched>? {
        guard predecessor.text.utf8.starts(with: "_c_".utf8) else { return nil }
        return pipeline.watchExists(path + Self.suffix, isEarly: isEarly)
    }

    /// Returns whether the receipt makes the waiter at `path` first. The caller has checked that the predecessor is
    /// gone and that the waiter's own watch has not fired. `link` is the connection's number before the watches.
    func provesFirst(_ receipt: Watched, for path: String, since link: UInt32) async throws(ZooKeeperError) -> Bool {
        guard receipt.stat == nil, receipt.change.event?.kind == .created, link == client.connectionNumber
        else { return false }
        guard receipt.change.event?.zxid == nil else { return true }
        // Apache ZooKeeper 3.8 sends events without a zxid, so get one from a reply. Otherwise the session could move
        // to a server that does not yet have the previous holder's writes.
        return try await client.exists(path) != nil && link == client.connectionNumber
    }
}
