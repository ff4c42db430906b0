import ConclaveClient
import ConclaveCore

/// Removes changes whose decisions no participant needs any more: old changes beyond the history limit, and changes
/// that an operator selects.
struct HistoryPruner: Sendable {
    let nodes: AgreementNodes
    let client: ZooKeeperClient

    /// Prunes at random, on average once for every `history / 10` changes, so that the amortised cost is about a dozen
    /// node reads for each change.
    ///
    /// - Parameter callers: how many clients call this method for one change.
    func pruneOccasionally(among callers: Int) async {
        guard client.runtime.random() <= UInt64.max / UInt64(callers) / UInt64(max(1, nodes.history / 10)) else {
            return
        }
        do {
            try await run()
        } catch {
            // Concurrent pruning is normal, and the session reports its own outages. A later run finishes the work.
            let isRace = [.noNode, .badVersion, .notEmpty].contains(error.code)
            guard !isRace, !error.isUnavailable, !error.isSessionOver, !error.isCancellation else { return }
            client.report(error, of: .agreement, at: nodes.path, "old changes are not removed")
        }
    }

    /// Removes one change now. Safe to retry.
    func forget(_ id: String) async throws(ZooKeeperError) {
        let ballot = Ballot(nodes, id, client)
        try await client.sync(nodes.path)
        for round in 1... {
            guard let node = try await client.dataIfPresent(at: ballot.path) else { return }
            let reading = try Ballot.Reading(node, at: ballot.path)
            guard reading.record.decision != nil else {
                throw ZooKeeperError(.notEmpty, path: ballot.path, message: "the change is open; abort it first")
            }
            let names = try await ballot.status().waitingFor
            guard names.isEmpty || reading.isAbortedEarly else {
                let who = names.joined(separator: ", ")
                throw ZooKeeperError(
                    .notEmpty, path: ballot.path,
                    message:
                        "the change is \(reading.record.phase.rawValue), and not yet carried out by \(who.visible())")
            }
            do throws(ZooKeeperError) {
                try await client.transaction(try await removal(id, reading, unfinishedBy: names))
                return
            } catch {
                // `noNode` means that a participant has deleted its inbox entry meanwhile, so read the change again.
                guard error.code == .noNode, round < RecipeLimits.attempts.value else { throw error }
            }
        }
    }

    /// Empties a participant's inbox, or removes one change from it. Safe to retry.
    func forget(participant name: String, in only: String?) async throws(ZooKeeperError) {
        try await client.sync(nodes.path)
        for id in try await client.childrenIfPresent(of: nodes.inbox(name)) where only?.isSameNode(as: id) ?? true {
            do {
                try await Ballot(nodes, id, client).abort(because: "\(name) was forgotten")
            } catch {
                // If the change's node is missing or corrupt, the participant has skipped the entry. Delete the entry
                // anyway.
                guard error.code == .noNode || error.code == .dataInconsistency else { throw error }
            }
            try await client.deleteIfPresent(nodes.entry(of: name, for: id))
        }
        guard only == nil else { return }
        do {
            try await client.deleteIfPresent(nodes.inbox(name))
        } catch {
            // Keep the inbox if a new change has been proposed to the participant meanwhile.
            guard error.code == .notEmpty else { throw error }
        }
    }

    private func run() async throws(ZooKeeperError) {
        let ids = try await client.children(of: nodes.changes).names
        guard ids.count > nodes.history else { return }
        var changes: [(id: String, node: NodeData)] = []
        for case (let id, let node?) in zip(ids, try await client.dataOfMany(ids.map(nodes.change))) {
            changes.append((id, node))
        }
        changes.sort { $0.node.stat.czxid < $1.node.stat.czxid }
        let now = changes.last?.node.stat.ctime ?? 0
        let unfinished = try await nodes.unfinished(client)
        var batch: [WriteOperation] = []
        for (id, node) in changes.dropLast(nodes.history) {
            // Allow a grace period after the timeout, during which the coordinator may still ask for the decision.
            let age = now - node.stat.ctime - 2 * RecipeLimits.lateDecision.wholeMilliseconds
            guard age > 0 else { continue }
            let reading: Ballot.Reading
            do {
                reading = try Ballot.Reading(node, at: nodes.change(id))
            } catch {
                client.report(error, of: .agreement, at: nodes.path, "an old change is not removed")
                continue
            }
            guard age > reading.record.timeout else { continue }
            batch += try await removal(id, reading, unfinishedBy: unfinished[NodeName(id)] ?? [])
            if batch.count >= RecipeLimits.putBatch.value { try await client.transaction(exchange(&batch, with: [])) }
        }
        if !batch.isEmpty { try await client.transaction(batch) }
    }

    private func removal(
        _ id: String, _ reading: Ballot.Reading, unfinishedBy names: [String]
    ) async throws(ZooKeeperError) -> [WriteOperation] {
        let ballot = Ballot(nodes, id, client)
        guard reading.record.decision != nil else {
            try await ballot.abort(because: nil)
            return []
        }
        guard names.isEmpty || reading.isAbortedEarly else { return [] }
        let votes = reading.stat.numChildren == 0 ? [] : try await client.children(of: ballot.path).names
        let others = votes.map { nodes.vote(of: $0, on: id) } + names.map { nodes.entry(of: $0, for: id) }
        return others.map { .delete($0) } + [.delete(ballot.path, version: reading.stat.version)]
    }
}
