import ConclaveClient
import ConclaveCore
import RecipeLayouts

/// What the elected member does: it keeps the assignment right for those who are members.
///
/// A member that has gone is replaced at once; newcomers are let come in together first. Writes stand under a check of the
/// node by which it was elected and of the version that was read, so that one who was overtaken writes nothing.
extension Partitioner {
    /// Newcomers that keep coming are waited for so often at most.
    private static let settlingLimit = 3

    /// Stands for election, and assigns while it is elected.
    func assign() async throws {
        let election = MasterElection(sessions, at: path + PartitionerChild.assigner.suffix, identity: member, acl: acl)
        try await election.run { term in
            try await Attempt.run(sessions, at: path, acl: acl) { attempt throws(ZooKeeperError) in
                try await assign(under: term.path, attempt)
            }
            return .competeAgain
        }
    }

    /// Returns when the node by which this member was elected is not there any more.
    private func assign(under term: String, _ attempt: Attempt) async throws(ZooKeeperError) {
        while true {
            do throws(ZooKeeperError) {
                try await keepRight(under: term, attempt)
            } catch {
                if error.path == term, error.code == .noNode { return }
                // Somebody else has written the assignment, or has removed a watch: all is read anew.
                let isOvertaken =
                    error.path == assignmentPath && [.badVersion, .noNode, .nodeExists].contains(error.code)
                if !isOvertaken, error.code != .noWatcher { try await attempt.recover(from: error) }
            }
        }
    }

    /// Writes an assignment whenever the one that is there is wrong, until that fails.
    private func keepRight(under term: String, _ attempt: Attempt) async throws(ZooKeeperError) -> Never {
        var current = try await load(attempt)
        var settled = 0
        while true {
            if let (new, isUrgent) = SharePlan.correction(
                of: current?.assignment, shares, to: try await members(attempt))
            {
                if settle > .zero, !isUrgent, settled < Self.settlingLimit {
                    let isOver = try await attempt.wait(upTo: settle) == nil
                    settled = isOver ? Self.settlingLimit : settled + 1
                    continue
                }
                let bytes = try new.bytes(for: assignmentPath)
                let write: WriteOperation =
                    if let current {
                        .setData(assignmentPath, bytes, version: current.version)
                    } else {
                        .create(assignmentPath, bytes, acl: acl)
                    }
                try await attempt.client.transaction([.check(term), write])
                current = (new, current.map { $0.version &+ 1 } ?? 0)
            }
            settled = 0
            _ = try await attempt.wait()
        }
    }

    /// The assignment that is there, if there is one.
    private func load(_ attempt: Attempt) async throws(ZooKeeperError) -> (assignment: ShareAssignment, version: Int32)?
    {
        guard let node = try await attempt.client.dataIfPresent(at: assignmentPath) else { return nil }
        // What is no assignment is replaced by one.
        let assignment = try? ShareAssignment(configurationBytes: node.bytes)
        return (assignment ?? ShareAssignment(generation: 0, owners: [:]), node.stat.version)
    }

    /// The names of the members; a watch tells of the next change.
    private func members(_ attempt: Attempt) async throws(ZooKeeperError) -> [String] {
        while true {
            do {
                return try await attempt.watchChildren(of: membersPath).names
            } catch let error where error.code == .noNode {
                if try await attempt.watchExists(membersPath) == nil { return [] }
            }
        }
    }
}
