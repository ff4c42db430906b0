import ConclaveClient
import ConclaveCore
import ConclaveSystem

/// One participant's work on one change: it votes while it waits for the decision, and then carries out the decision.
struct Participation: Sendable {
    enum End: Sendable {
        case carriedOut
        /// The change's entry has disappeared from the participant's inbox.
        case forgotten
        /// The change's node is missing or unreadable. The participant never guesses a decision, so the entry stays in
        /// the inbox.
        case setAside
    }

    let role: ParticipantRole
    let nodes: AgreementNodes
    let hold: Hold
    let id: String
    /// The change's entry in the participant's inbox, which holds the payload.
    let entry: NodeData

    private var client: ZooKeeperClient { hold.client }
    private var ballot: Ballot { Ballot(nodes, id, client) }
    private var entryPath: String { nodes.entry(of: role.name, for: id) }

    /// Votes, carries out the decision, and deletes the inbox entry.
    ///
    /// - Parameter isFresh: whether the entry has just been read. An entry read earlier may have been removed since,
    ///   and is checked first.
    func run(isFresh: Bool) async throws -> End {
        if !isFresh, try await isForgotten() { return .forgotten }
        let attempt = Attempt(client, nodes.path)
        let reading: Ballot.Reading
        do {
            reading = try await decide()
        } catch let error as ZooKeeperError where [.noNode, .noAuth, .dataInconsistency].contains(error.code) {
            // Removing a change that was aborted before the prepare phase deletes its node and its inbox entries
            // together.
            if try await isForgotten() { return .forgotten }
            tell("its decision cannot be read: \(error.descriptionForEvents)")
            return .setAside
        }
        guard try await carryOut(reading) else { return .forgotten }
        var end = End.carriedOut
        do {
            _ = try await attempt.repeating { () throws(ZooKeeperError) in
                try await hold.guarded([.check(ballot.path, version: reading.stat.version), .delete(entryPath)])
            }
        } catch {
            // The entry is already gone: a request whose reply was lost has deleted it, or the change was removed.
            guard error.code == .noNode || error.code == .badVersion else { throw error }
            end = .forgotten
        }
        await HistoryPruner(nodes: nodes, client: client).pruneOccasionally(among: reading.record.participants.count)
        return end
    }

    private func isForgotten() async throws(ZooKeeperError) -> Bool {
        try await Attempt(client, nodes.path).repeating { () throws(ZooKeeperError) in
            try await client.exists(entryPath)?.czxid != entry.stat.czxid
        }
    }

    // MARK: Voting

    /// Votes, and returns once the change is decided and none of the participant's steps is still running.
    private func decide() async throws -> Ballot.Reading {
        let (first, preparing) = (OneShot<Ballot.Reading>(), OneShot<Ballot.Reading>())
        return try await withThrowingTaskGroup(of: Void.self) { group in
            group.addTask {
                do {
                    try await vote(try await first.wait(), preparing)
                } catch {
                    // Only report the error. Without this vote the change times out and is aborted.
                    if !Task.isCancelled, hold.isHeld {
                        tell("\(role.name) cannot vote: \(error.descriptionForEvents)")
                    }
                }
            }
            defer { group.cancelAll() }
            let (_, reading) = try await ballot.decision { reading in
                guard reading.stat.czxid == entry.stat.czxid else { return }
                first.fire(reading)
                if reading.record.phase == .preparing { preparing.fire(reading) }
            }
            guard reading.stat.czxid == entry.stat.czxid else {
                throw ZooKeeperError(.noNode, path: ballot.path, message: "the node belongs to a different change")
            }
            return reading
        }
    }

    private func vote(_ first: Ballot.Reading, _ preparing: OneShot<Ballot.Reading>) async throws {
        guard first.record.phase == .asking else { return try await takeOver() }
        guard try await vote(after: .canCommit, in: first) else { return }
        _ = try await vote(after: .prepare, in: try await preparing.wait())
    }

    /// Runs a step and votes yes, or aborts the change if the step throws. Returns whether the vote was yes.
    private func vote(after step: ParticipantRole.Step, in reading: Ballot.Reading) async throws -> Bool {
        let attempt = Attempt(client, nodes.path)
        do {
            try await perform(step)
        } catch {
            guard hold.isLive else { throw error }
            // A step that is cancelled, because the change has been decided meanwhile, has not failed.
            if !Task.isCancelled {
                let cause = (error as? ParticipantRole.Unreadable)?.cause ?? error
                client.report(cause, of: .vote, at: nodes.path, "\(role.name) votes against the change \(id)")
            }
            let reason = "\(role.name) cannot \(step == .prepare ? "prepare" : "commit"): \(error.descriptionForEvents)"
            _ = try await attempt.repeating { () throws(ZooKeeperError) in try await ballot.abort(because: reason) }
            return false
        }
        try await attempt.repeating { () throws(ZooKeeperError) in
            try await ballot.vote(in: reading, as: role.name, hold)
        }
        return true
    }

    /// Resumes a change that an earlier process with this name was asked to prepare. If that process voted, its vote
    /// stands. Otherwise its progress is unknown, and the change is aborted.
    private func takeOver() async throws {
        try await Attempt(client, nodes.path).repeating { () throws(ZooKeeperError) in
            if try await client.exists(nodes.vote(of: role.name, on: id)) != nil { return try await ballot.count(hold) }
            try await ballot.abort(because: "\(role.name) was interrupted while it prepared")
        }
    }

    // MARK: Carrying out the decision

    /// Runs `commit` or `abort` with retries. Returns `false` if an operator has meanwhile released the participant
    /// from the change.
    private func carryOut(_ reading: Ballot.Reading) async throws -> Bool {
        let step: ParticipantRole.Step = reading.record.phase == .committed ? .commit : .abort
        for failures in 1... {
            do {
                try await perform(step)
                break
            } catch is ParticipantRole.Unreadable where reading.isAbortedEarly {
                // The participant has prepared nothing for this change, so there is nothing to undo.
                break
            } catch {
                guard !Task.isCancelled, hold.isLive else { throw error }
                tell("\(step.rawValue) of \(role.name), attempt \(failures): \(error.descriptionForEvents)")
                // No participant has prepared, so there is nothing to undo, and retries would only delay later changes.
                if reading.isAbortedEarly { break }
                guard let pause = role.retries.pause(after: failures) else { throw error }
                try await client.runtime.wait(for: pause)
                if try await isForgotten() { return false }
            }
        }
        return true
    }

    private func perform(_ step: ParticipantRole.Step) async throws {
        try Task.checkCancellation()
        try hold.confirm()
        let warning = OverrunWarning(recipe: .agreement, path: nodes.path)
        try await client.within(RecipeStep(.init(rawValue: step.rawValue), of: .agreement, at: nodes.path)) {
            try await TimeLimit.run(role.timeLimit, on: client, warning: warning) {
                try await role.perform(step, ProposedChange(id: id, value: entry.bytes, token: hold.token))
            }
        }
        // A cancelled step may have left out a part of its work.
        try Task.checkCancellation()
    }

    private func tell(_ problem: String) {
        client.tell(
            RecipeEvent(.failed, of: .agreement, at: nodes.path, reason: "change \(id): \(problem)".asRemark)
        )
    }
}
