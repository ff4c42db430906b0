import ConclaveClient
import ConclaveCore
import RecipeLayouts

/// The work of the elected member, which keeps the assignment in step with the group's members.
///
/// The shares of a departed member move at once. After a join the assigner waits briefly, so that several newcomers
/// cause only one reassignment. Every write checks the assigner's election node and the assignment's version, so a
/// deposed assigner cannot write.
extension Partitioner {
    /// The maximum number of times that a reassignment is postponed while more members keep joining.
    private static let settlingLimit = 3

    /// Joins the election of the assigner, and maintains the assignment whenever this member is elected.
    func assign() async throws {
        let election = MasterElection(sessions, at: path + PartitionerChild.assigner.suffix, identity: member, acl: acl)
        try await election.run { term in
            try await Attempt.run(sessions, at: path, acl: acl) { attempt throws(ZooKeeperError) in
                try await assign(under: term.path, attempt)
            }
            return .competeAgain
        }
        try Task.checkCancellation()
    }

    /// Maintains the assignment, and returns when a write finds that this member's election node, `term`, is gone.
    private func assign(under term: String, _ attempt: Attempt) async throws(ZooKeeperError) {
        while true {
            do throws(ZooKeeperError) {
                try await maintainAssignment(under: term, attempt)
            } catch {
                if error.path == term, error.code == .noNode { return }
                // If another client has changed the assignment or a watch was removed, read everything again.
                let isConflict =
                    error.path == assignmentPath && [.badVersion, .noNode, .nodeExists].contains(error.code)
                if !isConflict, error.code != .noWatcher { try await attempt.recover(from: error) }
            }
        }
    }

    /// Rewrites the assignment whenever it does not match the current members. Ends only by throwing.
    private func maintainAssignment(under term: String, _ attempt: Attempt) async throws(ZooKeeperError) -> Never {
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

    /// Reads the stored assignment and its version; returns `nil` if there is none.
    private func load(_ attempt: Attempt) async throws(ZooKeeperError) -> (
        assignment: Partitioner.Assignment, version: Int32
    )? {
        guard let node = try await attempt.client.dataIfPresent(at: assignmentPath) else { return nil }
        do {
            return (try Partitioner.Assignment(configurationBytes: node.bytes), node.stat.version)
        } catch {
            attempt.client.report(error, of: .partitioner, at: path, "the stored assignment is overwritten")
            return (Partitioner.Assignment(generation: 0, owners: [:]), node.stat.version)
        }
    }

    /// Returns the names of the members, and sets a watch for the next change.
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
