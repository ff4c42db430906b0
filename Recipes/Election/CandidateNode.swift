import ConclaveClient
import ConclaveCore
import RecipeLayouts

/// The node of a candidate in a fair election, and the rule for writing to it.
///
/// Curator's `LeaderLatch` watches its predecessor once, and looks again only if the event is a deletion
/// (`LeaderLatch.checkLeadership`). A write to the predecessor uses up that watch. The latch then never leads, and
/// it blocks all candidates behind it. So a node is written only while its successor is certainly no latch.
///
/// A latch also does not notice that its own node was deleted, and goes on watching. Before a hand-over deletes a node
/// that may be a latch's, it therefore raises the ACL version of the predecessor, and such a node is never written.
/// That flag fires no watch, and it lasts exactly as long as the watched node.
package struct CandidateNode: Sendable {
    let parent: String
    let name: ContenderName

    /// Returns `nil` unless `path` is the node of a candidate in a fair election.
    package init?(at path: String) {
        guard let name = ContenderName(NodeName(ofNodeAt: path).text), name.isCandidate,
            let parent = NodePath(path).parent
        else { return nil }
        (self.parent, self.name) = (parent.text, name)
    }

    var path: String { sibling(name.text) }

    func sibling(_ name: String) -> String { NodePath.text(of: name, below: parent) }

    /// Commits a transaction that writes to this node, unless a latch may be watching the node.
    ///
    /// - Parameter commit: sends the transaction, in which the given conditions must come after the first operation
    ///   and before any create. An error of the whole transaction names the path of its first operation.
    /// - Returns: `false` if nothing was written.
    func writeUnlessLatchMayWatch(
        with client: ZooKeeperClient, acl: [ACL] = .clientDefault,
        _ commit: (_ conditions: [WriteOperation]) async throws(ZooKeeperError) -> Void
    ) async throws(ZooKeeperError) -> Bool {
        for _ in 0..<RecipeLimits.attempts.value {
            guard let conditions = try await conditionsForWriting(client, acl) else { return false }
            do throws(ZooKeeperError) {
                try await commit(conditions)
                return true
            } catch {
                guard conditions.contains(where: { $0.path == error.path }) else { throw error }
                // Either the successor has changed since the listing, or a quota or an ACL forbids the condition.
                if error.code != .noNode { return false }
            }
        }
        return false
    }

    /// Returns operations that fail if a latch becomes this node's successor, or `nil` if a latch may already be
    /// watching.
    private func conditionsForWriting(_ client: ZooKeeperClient, _ acl: [ACL]) async throws(ZooKeeperError)
        -> [WriteOperation]?
    {
        let children: Children
        do {
            children = try await client.children(of: parent)
        } catch let error where error.code == .noNode {
            // This node has gone with its parent, which the write itself will report.
            return []
        }
        // The flag is read after the listing, because it is set before the latch's node is deleted.
        guard try await client.exists(path)?.aversion ?? 0 == 0 else { return nil }
        if let successor = children.names.compactMap(ContenderName.init).filter({ $0.isCandidate && name < $0 }).min() {
            return ContenderMarks.hasMarkedID(successor.text.utf8) ? [.check(sibling(successor.text))] : nil
        }
        return Self.checkThatNoneHasJoined(parent, since: children.stat, acl: acl)
    }

    /// Returns operations that fail with `noNode` if the election has gained a child since it had the given `Stat`.
    ///
    /// A transaction cannot check that directly. But a sequential node gets the expected number only if no child was
    /// added, so the operations create such a node and delete it by the expected name.
    static func checkThatNoneHasJoined(_ election: String, since stat: Stat, acl: [ACL]) -> [WriteOperation] {
        let probe = NodePath.text(of: "probe-", below: election)
        let expected = ContenderName.digits(of: SequentialName.nextNumber(below: stat))
        return [.create(probe, [], mode: .ephemeralSequential, acl: acl), .delete(probe + expected)]
    }

    /// Makes the candidate rejoin at the end of the queue, where no latch watches it, by deleting its node.
    ///
    /// Conclave's candidates rejoin at once, with a UUID of which only the second half differs. A
    /// `LeaderLatch` rejoins under a new UUID when its predecessor leaves.
    ///
    /// - Parameter leader: the node of the leader, without which nothing is deleted.
    /// - Returns: the new node; `nil` if none has come by the deadline.
    func requeue(
        under leader: String, by deadline: Instant, _ attempt: Attempt
    ) async throws(ZooKeeperError) -> CandidateNode? {
        guard try await delete(under: leader, attempt.client) else { return nil }
        repeat {
            if let node = rejoined(among: try await attempt.watchChildren(of: parent).names) { return node }
        } while try await attempt.wait(upTo: deadline.duration(since: attempt.client.runtime.now)) != nil
        return nil
    }

    /// The node with which the same candidate has rejoined the election after losing this node.
    func rejoined(among names: [String]) -> CandidateNode? {
        let stablePrefix = name.text.prefix("_c_00000000-0000-0000".count)
        let found = names.first { $0.hasPrefix(stablePrefix) && AttemptID.text(in: $0) != nil }
        return found.flatMap { CandidateNode(at: sibling($0)) }
    }

    /// Deletes this candidate's node, provided that the node `leader` exists. Returns whether this call deleted it.
    private func delete(under leader: String, _ client: ZooKeeperClient) async throws(ZooKeeperError) -> Bool {
        for _ in 0..<RecipeLimits.attempts.value {
            do throws(ZooKeeperError) {
                let conditions = try await flagPredecessor(client)
                try await client.transaction([.check(leader)] + conditions + [.delete(path)])
                return true
            } catch let error where error.code == .noNode {
                if error.path == leader { throw ZooKeeperError(.holdLost, path: leader) }
                if error.path == path { return false }
                // The predecessor has left, so a latch now watches another node.
            }
        }
        return false
    }

    /// If this node may belong to a latch, flags the node that the latch watches.
    ///
    /// - Returns: operations that fail if the flagged node has gone.
    private func flagPredecessor(_ client: ZooKeeperClient) async throws(ZooKeeperError) -> [WriteOperation] {
        guard !ContenderMarks.hasMarkedID(name.text.utf8) else { return [] }
        let names = try await client.children(of: parent).names.compactMap(ContenderName.init)
        guard let predecessor = names.filter({ $0.isCandidate && $0 < name }).max() else { return [] }
        let watched = sibling(predecessor.text)
        do throws(ZooKeeperError) {
            let (acl, stat) = try await client.acl(of: watched)
            if stat.aversion == 0 { try await client.setACL(of: watched, to: acl, version: 0) }
        } catch let error where error.code == .badVersion {
            // Another client has raised the version, which sets the flag just as well.
        } catch let error where [.noAuth, .invalidACL].contains(error.code) {
            warn("could not flag \(watched) (\(error)); restart a LeaderLatch that waited behind it", through: client)
        }
        return [.check(watched)]
    }

    /// Reports to the client's instruments that an operation was skipped because of a possible latch, or may have
    /// stalled one.
    func warn(_ reason: String, through client: ZooKeeperClient) {
        client.tell(RecipeEvent(.failed, of: .election, at: parent, reason: reason))
    }
}
