import ConclaveClient
import ConclaveCore
import RecipeLayouts

/// The node of a candidate in a fair election, and the rule for writing to it.
///
/// Curator's `LeaderLatch` watches its predecessor once, and looks again only if the event is a deletion
/// (`LeaderLatch.checkLeadership`). A write to the predecessor uses up that watch. The latch then never leads, and
/// it blocks all candidates behind it. So a node is written only while its successor is certainly no latch.
package struct CandidateNode: Sendable {
    let parent: String
    let name: ContenderName

    /// Returns `nil` for any other node, such as that of a lock or of a first-come election.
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

    /// Operations that fail if a latch has become the successor; `nil` if the successor may be one already.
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
        if let successor = children.names.compactMap(ContenderName.init).filter({ $0.isCandidate && name < $0 }).min() {
            return ContenderMarks.hasMarkedID(successor.text.utf8) ? [.check(sibling(successor.text))] : nil
        }
        // A transaction cannot check that no child was added. But a sequential node gets the expected number only
        // then, so the transaction creates one and deletes it by that name.
        let probe = sibling("probe-")
        let expected = ContenderName.digits(of: SequentialName.nextNumber(below: children.stat))
        return [.create(probe, [], mode: .ephemeralSequential, acl: acl), .delete(probe + expected)]
    }

    /// Makes the candidate rejoin at the end of the queue, where no latch watches it, by deleting its node.
    ///
    /// Conclave's candidates of all releases rejoin at once, with a UUID of which only the second half differs. A
    /// `LeaderLatch` rejoins under a new UUID when its predecessor leaves.
    ///
    /// - Parameter leader: the node of the leader, without which nothing is deleted.
    /// - Returns: the new node; `nil` if none has come by the deadline.
    func requeue(
        under leader: String, by deadline: Instant, _ attempt: Attempt
    ) async throws(ZooKeeperError) -> CandidateNode? {
        do {
            try await attempt.client.transaction([.check(leader), .delete(path)])
        } catch let error where error.code == .noNode {
            guard error.path == path else { throw ZooKeeperError(.holdLost, path: leader) }
            return nil
        }
        let stablePrefix = name.text.prefix("_c_00000000-0000-0000".count)
        repeat {
            let names = try await attempt.watchChildren(of: parent).names
            if let rejoined = names.first(where: { $0.hasPrefix(stablePrefix) && HandOver.id(of: $0) != nil }) {
                return CandidateNode(at: sibling(rejoined))
            }
        } while try await attempt.wait(upTo: deadline.duration(since: attempt.client.runtime.now)) != nil
        return nil
    }

    /// Tells the client's instruments what a possible latch has prevented or may have suffered.
    func warn(_ reason: String, through client: ZooKeeperClient) {
        client.tell(RecipeEvent(.failed, of: "election", at: parent, reason: reason))
    }
}
