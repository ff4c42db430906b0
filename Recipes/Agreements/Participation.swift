import ConclaveClient
import ConclaveCore
import ConclaveSystem

/// One participant's part in one change: it votes while it waits for the decision, and then carries that out.
struct Participation: Sendable {
    enum End: Sendable {
        case carriedOut
        /// Its entry has gone from the inbox.
        case forgotten
        /// The node of the change is missing or cannot be read, and the decision is never guessed. It stays in the inbox.
        case setAside
    }

    let role: ParticipantRole
    let nodes: AgreementNodes
    let hold: Hold
    let id: String
    /// The node in the inbox.
    let entry: NodeData

    private var client: ZooKeeperClient { hold.client }
    private var ballot: Ballot { Ballot(nodes, id, client) }
    private var entryPath: String { nodes.entry(of: role.name, for: id) }

    /// - Parameter isFresh: whether the entry has just been read. One that has waited for its turn may have been forgotten.
    func run(isFresh: Bool) async throws -> End {
        if !isFresh, try await isForgotten() { return .forgotten }
        let attempt = Attempt(client, nodes.path)
        let reading: Ballot.Reading
        do {
            reading = try await decide()
        } catch let error as ZooKeeperError where [.noNode, .noAuth, .dataInconsistency].contains(error.code) {
            // Both go together when a change is forgotten that nobody has prepared.
            if try await isForgotten() { return .forgotten }
            tell("its decision cannot be known: \(error)")
            return .setAside
        }
        guard try await carryOut(reading) else { return .forgotten }
        var end = End.carriedOut
        do {
            _ = try await attempt.repeating { () throws(ZooKeeperError) in
                try await hold.guarded([.check(ballot.path, version: reading.stat.version), .delete(entryPath)])
            }
        } catch {
            // Deleted by a request whose answer was lost, or forgotten.
            guard error.code == .noNode || error.code == .badVersion else { throw error }
            end = .forgotten
        }
        await HistoryPruner(nodes: nodes, client: client).nowAndThen(among: reading.record.participants.count)
        return end
    }

    private func isForgotten() async throws(ZooKeeperError) -> Bool {
        try await Attempt(client, nodes.path).repeating { () throws(ZooKeeperError) in
            try await client.exists(entryPath)?.czxid != entry.stat.czxid
        }
    }

    // MARK: Until the decision

    /// Returns when there is a decision and no step runs any more.
    private func decide() async throws -> Ballot.Reading {
        let (first, preparing) = (OneShot<Ballot.Reading>(), OneShot<Ballot.Reading>())
        return try await withThrowingTaskGroup(of: Void.self) { group in
            group.addTask {
                do {
                    try await vote(try await first.wait(), preparing)
                } catch {
                    // The timeout ends the change.
                    if !Task.isCancelled, hold.isHeld { tell("\(role.name) cannot vote: \(error)") }
                }
            }
            defer { group.cancelAll() }
            let (_, reading) = try await ballot.decision { reading in
                guard reading.stat.czxid == entry.stat.czxid else { return }
                first.fire(reading)
                if reading.record.phase == .preparing { preparing.fire(reading) }
            }
            guard reading.stat.czxid == entry.stat.czxid else {
                throw ZooKeeperError(.noNode, path: ballot.path, message: "the node is that of another change")
            }
            return reading
        }
    }

    private func vote(_ first: Ballot.Reading, _ preparing: OneShot<Ballot.Reading>) async throws {
        guard first.record.phase == .asking else { return try await takeOver() }
        guard try await vote(after: .canCommit, in: first) else { return }
        _ = try await vote(after: .prepare, in: try await preparing.wait())
    }

    /// - Returns: whether the vote was yes.
    private func vote(after step: ParticipantRole.Step, in reading: Ballot.Reading) async throws -> Bool {
        let attempt = Attempt(client, nodes.path)
        do {
            try await perform(step)
        } catch {
            guard hold.isLive else { throw error }
            let reason = "\(role.name) cannot \(step == .prepare ? "prepare" : "commit"): \(error)"
            _ = try await attempt.repeating { () throws(ZooKeeperError) in try await ballot.abort(because: reason) }
            return false
        }
        try await attempt.repeating { () throws(ZooKeeperError) in
            try await ballot.vote(in: reading, as: role.name, hold)
        }
        return true
    }

    /// An earlier process of this name was asked to prepare. Its vote stands; without one nobody knows how far it came.
    private func takeOver() async throws {
        try await Attempt(client, nodes.path).repeating { () throws(ZooKeeperError) in
            if try await client.exists(nodes.vote(of: role.name, on: id)) != nil { return try await ballot.count(hold) }
            try await ballot.abort(because: "\(role.name) was interrupted while it prepared")
        }
    }

    // MARK: After it

    /// - Returns: `false` if an operator has freed the participant of it.
    private func carryOut(_ reading: Ballot.Reading) async throws -> Bool {
        let step: ParticipantRole.Step = reading.record.phase == .committed ? .commit : .abort
        for failures in 1... {
            do {
                try await perform(step)
                break
            } catch is ParticipantRole.Unreadable where reading.isAbortedEarly {
                break
            } catch {
                guard !Task.isCancelled, hold.isLive else { throw error }
                tell("\(step.rawValue) of \(role.name), attempt \(failures): \(error)")
                // Nobody has prepared, so there is nothing to undo, and later changes need not wait for it.
                if reading.isAbortedEarly { break }
                guard let pause = role.retries.pause(after: failures) else { throw error }
                try await client.runtime.sleep(for: pause)
                if try await isForgotten() { return false }
            }
        }
        return true
    }

    private func perform(_ step: ParticipantRole.Step) async throws {
        try Task.checkCancellation()
        try hold.confirm()
        try await client.within(RecipeStep(.init(rawValue: step.rawValue), of: AgreementNodes.recipe, at: nodes.path)) {
            try await TimeLimit.run(role.timeLimit, on: client.runtime) {
                try await role.perform(step, ProposedChange(id: id, value: entry.bytes, token: hold.token))
            }
        }
    }

    private func tell(_ problem: String) {
        client.tell(
            RecipeEvent(.failed, of: AgreementNodes.recipe, at: nodes.path, reason: "change \(id): \(problem)".asRemark)
        )
    }
}
