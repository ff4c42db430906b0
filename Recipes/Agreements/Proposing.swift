import ConclaveClient
import ConclaveCore
import ConclaveSystem

/// The coordinator's side of an agreement. It delivers the change to all participants in one transaction, and then
/// waits for the decision.
struct Proposing: Sendable {
    private let nodes: AgreementNodes
    private let id: String
    private let data: [UInt8]
    private let record: ChangeRecord

    private var path: String { nodes.change(id) }

    init(_ nodes: AgreementNodes, id: String, data: [UInt8], to names: [String], timeout: Duration)
        throws(ZooKeeperError)
    {
        try nodes.check(id, "the id of a change")
        for name in names { try nodes.check(name, "the name of a participant") }
        let (names, limit) = (Set(names: names).sorted().map(\.text), RecipeLimits.participants.value)
        guard (1...limit).contains(names.count) else {
            throw ZooKeeperError(
                .badArguments, path: nodes.path, message: "a change has 1 to \(limit) participants, not \(names.count)")
        }
        guard timeout.wholeMilliseconds > 0 else {
            throw ZooKeeperError(
                .badArguments, path: nodes.path, message: "the timeout of a change must be at least a millisecond")
        }
        self.nodes = nodes
        self.id = id
        self.data = data
        record = ChangeRecord(participants: names, timeout: timeout.wholeMilliseconds, checksum: CRC32.of(data))
    }

    func run(_ sessions: any SessionSource) async throws -> AgreementDecision {
        let runtime = sessions.runtime
        let start = runtime.now
        let end = start.advanced(byMilliseconds: record.timeout)
        // The deadline computed from the stored timeout. It can differ from `end`, because a repeated proposal keeps
        // its original timeout.
        let storedEnd = OneShot<Instant>()
        let result = await Scope.run {
            try await Attempt.run(sessions, at: path, acl: nodes.acl, afterLoss: .restarts) {
                attempt throws(ZooKeeperError) in
                let timeout = try await attempt.repeating { () throws(ZooKeeperError) in try await publish(attempt, end)
                }
                let end = start.advanced(byMilliseconds: timeout)
                storedEnd.fire(end)
                let (decision, reading) = try await Ballot(nodes, id, attempt.client).decision(by: end)
                // Participants normally prune the history, but after an early abort none of them may be running.
                if reading.isAbortedEarly {
                    await HistoryPruner(nodes: nodes, client: attempt.client).pruneOccasionally(among: 1)
                }
                return decision
            }
        } until: { () async throws(CancellationError) in
            // Sleep twice instead of once, so that a process paused past `end` still gets the full grace period to read
            // the decision.
            try await runtime.wait(until: end)
            try await runtime.wait(for: RecipeLimits.lateDecision)
            guard let later = storedEnd.value, later > end else { return true }
            try await runtime.wait(until: later)
            try await runtime.wait(for: RecipeLimits.lateDecision)
            return true
        }
        if case .failure(let error) = result, error.isCancellation, !Task.isCancelled { throw unknown(sessions) }
        // The participants may still commit a change that has reached them.
        if case .failure(let error as ZooKeeperError) = result { throw error.afterWrite(if: storedEnd.value != nil) }
        return try result.get()
    }

    private func unknown(_ sessions: any SessionSource) -> ZooKeeperError {
        ZooKeeperError(
            .operationTimeout, path: path, message: "no server answered in time: the outcome of the change is unknown",
            underlying: sessions.session.outage(patience: .zero))
    }

    /// Creates the change and its inbox entries. Also succeeds if an identical change exists.
    ///
    /// - Returns: the stored change's timeout, in milliseconds.
    private func publish(_ attempt: Attempt, _ end: Instant) async throws(ZooKeeperError) -> Int64 {
        let client = attempt.client
        // After the grace period, an earlier try may already have been applied, carried out and pruned, so the change
        // must not be created again.
        guard client.runtime.now < end.advanced(by: RecipeLimits.lateDecision) else {
            try await client.sync(nodes.path)
            guard try await client.exists(path) != nil else { throw ZooKeeperError(.cancelled, path: path) }
            return try await compare(client)
        }
        let entries = record.participants.map {
            WriteOperation.create(nodes.entry(of: $0, for: id), data, acl: nodes.acl)
        }
        while true {
            do {
                try await client.transaction([.create(path, record.bytes, acl: nodes.acl)] + entries)
                return record.timeout
            } catch {
                if error.code == .nodeExists, error.path == path { return try await compare(client) }
                guard error.code == .noNode, let parent = NodePath(error.path ?? "/").parent else { throw error }
                try await attempt.makeParents(parent.text, .persistent)
            }
        }
    }

    private func compare(_ client: ZooKeeperClient) async throws(ZooKeeperError) -> Int64 {
        let found = try await Ballot(nodes, id, client).read().record
        guard found.checksum == record.checksum, Set(names: found.participants) == Set(names: record.participants)
        else {
            throw ZooKeeperError(.nodeExists, path: path, message: "another change has this id")
        }
        return found.timeout
    }
}
