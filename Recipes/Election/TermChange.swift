import ConclaveClient
import ConclaveCore
import RecipeLayouts

/// The transaction with which a term begins out of turn: a new node takes an old sequence number.
///
/// The new term's token is higher than the `czxid` of every waiting candidate, so none of them may lead with its
/// present node. There are two ways to ensure that, and all releases obey both:
///
/// - The transaction writes ``HandOver/recordName``. The candidates keep their places, and renew their terms later.
///   Curator, however, lists every child of an election as a participant, and names the record as the leader once it is
///   the only child.
/// - The transaction deletes the waiting candidates and the record. They rejoin with newer nodes, in any order. A
///   `LeaderLatch` rejoins too, because its predecessor is deleted together with its own node.
///
/// The second way is taken if nobody waits, or if a waiting candidate may be a latch.
struct TermChange {
    /// The most waiting candidates that one transaction deletes.
    static let rejoinLimit = 100
    /// How often the deletion is tried while candidates come and go, before the record is written instead.
    private static let rejoinAttempts = 3

    let attempt: Attempt
    let identity: [UInt8]
    /// The children that the transaction deletes in any case. There is at least one.
    let replaced: [String]
    /// The path of the new leader's node.
    let new: String

    private var recordPath: String { node(HandOver.recordName) }

    private func node(_ name: String) -> String { NodePath.text(of: name, below: attempt.path) }

    /// Commits the transaction, and returns the `Stat` of the new node.
    ///
    /// - Parameter isBesideLatch: whether a latch may take part in the election even if none is waiting now.
    func commit(isBesideLatch: Bool = false) async throws(ZooKeeperError) -> Stat {
        for _ in 0..<Self.rejoinAttempts {
            let children = try await attempt.client.children(of: attempt.path)
            guard let clearing = operationsForRejoining(children, isBesideLatch) else { break }
            do throws(ZooKeeperError) {
                return try await commit(clearing)
            } catch let error where clearing.contains(where: { $0.path == error.path }) {
                // Either a candidate has come or gone since the listing, or a quota forbids the probe.
                if error.code == .noNode { continue }
                attempt.client.report(error, of: "election", at: attempt.path, "the node \(HandOver.recordName) stays")
                break
            }
        }
        let write = WriteOperation.setData(recordPath, [])
        var recordExists = true
        for _ in 0..<RecipeLimits.attempts.value {
            do throws(ZooKeeperError) {
                return try await commit(recordExists ? [write] : [.create(recordPath, [], acl: attempt.acl), write])
            } catch let error where error.path == recordPath && [.noNode, .nodeExists].contains(error.code) {
                recordExists.toggle()
            }
        }
        throw ZooKeeperError(.badVersion, path: recordPath, message: "another client changed the node repeatedly")
    }

    /// Returns the operations that delete all waiting candidates and the record, or `nil` if the record is to be kept.
    private func operationsForRejoining(_ children: Children, _ isBesideLatch: Bool) -> [WriteOperation]? {
        let waiting = children.names.filter { ContenderName($0)?.isCandidate == true && !replaced.contains($0) }
            .sorted()
        let mayMeetLatch = isBesideLatch || waiting.contains { !ContenderMarks.hasMarkedID($0.utf8) }
        guard waiting.isEmpty || mayMeetLatch, waiting.count <= Self.rejoinLimit else { return nil }
        let record = children.names.filter { $0 == HandOver.recordName }
        return CandidateNode.checkThatNoneHasJoined(attempt.path, since: children.stat, acl: attempt.acl)
            + (waiting + record).map { .delete(node($0)) }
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
