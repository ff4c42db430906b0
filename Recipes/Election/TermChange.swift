import ConclaveClient
import ConclaveCore

/// The transaction with which a term begins out of turn: a new node takes an old sequence number.
///
/// The new term's token is higher than the `czxid` of every waiting candidate, so none of them may lead with its
/// present node. If a candidate waits, the transaction therefore writes ``HandOver/recordName``, which makes the
/// candidates renew their terms when their turn comes. If none waits, it deletes that record, because
/// Curator lists every child of an election as a participant.
///
/// Deleting the waiting candidates would need no record, but they would lose their places.
struct TermChange {
    /// How often the transaction is tried without the record while candidates come and go.
    private static let attemptsWithoutRecord = 3

    let attempt: Attempt
    let identity: [UInt8]
    /// The children that the transaction deletes in any case. There is at least one.
    let replaced: [String]
    /// The path of the new leader's node.
    let new: String

    private func node(_ name: String) -> String { NodePath.text(of: name, below: attempt.path) }

    /// Commits the transaction, and returns the `Stat` of the new node.
    func commit() async throws(ZooKeeperError) -> Stat {
        for _ in 0..<Self.attemptsWithoutRecord {
            let children = try await attempt.client.children(of: attempt.path)
            guard let clearing = operationsWithoutRecord(children) else { break }
            do throws(ZooKeeperError) {
                return try await commit(clearing)
            } catch let error where clearing.contains(where: { $0.path == error.path }) {
                // Either the children have changed since the listing, or a quota forbids the probe.
                if error.code == .noNode { continue }
                attempt.client.report(error, of: .election, at: attempt.path, "the node \(HandOver.recordName) stays")
                break
            }
        }
        return try await HandOver.writeRecord([], of: attempt.path, acl: attempt.acl) {
            (record: [WriteOperation]) async throws(ZooKeeperError) -> Stat in try await commit(record)
        }
    }

    /// Returns operations that delete the record and fail if a candidate has joined, or `nil` if a candidate waits.
    private func operationsWithoutRecord(_ children: Children) -> [WriteOperation]? {
        if children.names.contains(where: { ContenderName($0)?.isCandidate == true && !replaced.contains($0) }) {
            return nil
        }
        let record = children.names.filter { $0 == HandOver.recordName }
        return CandidateNode.checkThatNoneHasJoined(attempt.path, since: children.stat, acl: attempt.acl)
            + record.map { .delete(node($0)) }
    }

    private func commit(_ operations: [WriteOperation]) async throws(ZooKeeperError) -> Stat {
        // An error of the whole transaction names the first operation's path, which must not be one of `operations`.
        // The last write serves to get the new node's `Stat`, which a create inside a transaction does not return.
        let first: [WriteOperation] = [.check(node(replaced[0]))]
        let deletions: [WriteOperation] = replaced.map { .delete(node($0)) }
        let creation: [WriteOperation] = [
            .create(new, identity, mode: .ephemeral, acl: attempt.acl), .setData(new, identity),
        ]
        let results = try await attempt.client.transaction(first + operations + deletions + creation)
        guard case .dataSet(let stat)? = results.last else { throw ZooKeeperError(.protocolViolation, path: new) }
        return stat
    }
}
