import ConclaveClient
import ConclaveCore

/// The names of the nodes with which a leader hands over to a chosen candidate, regardless of the queue's order.
///
/// ```
/// path/_o_<leader's id>-<candidate's id>-offer    ephemeral, the leader's: this candidate may take my place
/// path/handed-over                                persistent: when (mzxid) a term last began out of turn
/// ```
///
/// The candidate accepts with one transaction, which deletes the offer, the leader's node and the candidate's node, and
/// creates a new node with the leader's sequence number. So there is exactly one lowest node at every zxid. The new
/// term is that transaction's zxid, which is higher than the creation zxids of the waiting candidates. When their turn
/// comes, they see `handed-over` and re-create their nodes at the same place, so terms still increase.
/// ``TermChange`` decides when that record is written.
package enum HandOver {
    /// The child that records the last hand-over. Its name does not end in a number, so it does not contend.
    package static let recordName = "handed-over"

    /// Commits a transaction that writes the record of an election, and creates the record first if it is missing.
    /// The record's version is above 0 afterwards.
    ///
    /// - Parameter commit: sends the transaction, in which the given operations must not come first.
    static func writeRecord<R>(
        _ data: [UInt8], of election: String, acl: [ACL],
        _ commit: ([WriteOperation]) async throws(ZooKeeperError) -> R
    ) async throws(ZooKeeperError) -> R {
        let path = NodePath.text(of: recordName, below: election)
        let write = WriteOperation.setData(path, data)
        var exists = true
        for _ in 0..<RecipeLimits.attempts.value {
            do throws(ZooKeeperError) {
                return try await commit(exists ? [write] : [.create(path, [], acl: acl), write])
            } catch let error where error.path == path && [.noNode, .nodeExists].contains(error.code) {
                exists.toggle()
            }
        }
        throw ZooKeeperError(.badVersion, path: path, message: "another client changed the node repeatedly")
    }

    /// Deletes the record of an election in the background, if it still has this version.
    static func removeRecord(of election: String, version: Int32, with client: ZooKeeperClient) {
        client.cleaner.repair("remove the record of a hand-over", at: election) { client throws(ZooKeeperError) in
            do throws(ZooKeeperError) {
                try await client.delete(NodePath.text(of: recordName, below: election), version: version)
            } catch let error where error.code == .noNode || error.code == .badVersion {
                // Another client has deleted the record, or a later term has updated it.
            }
        }
    }

    /// The name of an offer from the leader to the candidate.
    package static func offerName(from leader: String, to candidate: String) -> String? {
        guard let leader = AttemptID.text(in: leader), let candidate = AttemptID.text(in: candidate) else { return nil }
        return "_o_\(leader)-\(candidate)-offer"
    }

    /// Whether the child with this name is an offer.
    package static func isOffer(_ name: String) -> Bool { name.utf8.starts(with: "_o_".utf8) }
}
