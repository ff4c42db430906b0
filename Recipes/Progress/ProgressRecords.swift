import ConclaveClient
import ConclaveCore
import ConclaveSystem
import RecipeLayouts

/// The persistent nodes of a ``ProgressBoard``: the last reports of workers that have ended, and the tally of those that were
/// removed.
///
/// The tally is a finished worker's report, so that whoever does not know its name still shows the right sums.
struct ProgressRecords: Sendable {
    static let tallyName = RecipeMarks.tallyName

    let group: Group
    /// How many records stay.
    let limit: Int

    private var tally: String { NodePath.text(of: Self.tallyName, below: group.path) }

    // MARK: - The last report

    /// Puts the last report in the place of the worker's node, then removes the oldest records beyond the limit. Returns when
    /// that is done or there is no connection; it goes on by itself then, also with the next session.
    ///
    /// - Parameter owner: the session that made the worker's node.
    func leave(_ last: ProgressReport, at path: String, replacing owner: SessionID?) async {
        let (client, done) = (group.sessions.session, OneShot<Void>())
        let first = client.cleaner.repair("record a worker's last report", at: path) { client throws(ZooKeeperError) in
            do throws(ZooKeeperError) {
                // In turn with the removal of the worker's node, which deletes by name.
                try await PathTurns.shared.run(at: path, of: client) { () async throws(ZooKeeperError) in
                    guard done.value == nil else { return }
                    try await write(try last.bytes(for: path), at: path, replacing: owner, client)
                }
            } catch {
                if error.code.isWorthReconnecting || error.isSessionOver { throw error }
                // Without a record the worker is at least not shown as running.
                client.cleaner.disown(path)
            }
            done.fire(())
            try await prune(client)
        }
        await client.wait(for: first)
        guard done.value == nil else { return }
        let rest = Task.detached(executorPreference: client.runtime.executor) {
            if !client.state.isOver { await client.cleaner.waitUntilIdle() }
            guard done.value == nil, group.sessions.successor(of: client) != nil else { return }
            await leave(last, at: path, replacing: owner)
        }
        // The loss of the session has only just been noticed, and the next one may be there at once.
        if client.state == .expired { await client.wait(for: rest) }
    }

    private func write(
        _ bytes: [UInt8], at path: String, replacing owner: SessionID?, _ client: ZooKeeperClient
    ) async throws(ZooKeeperError) {
        let attempt = Attempt(client, path, group.acl)
        for _ in 0..<RecipeLimits.attempts.value {
            // After a lost answer the node may be another's, or the record that is wanted.
            try await client.sync(path)
            let found = try await client.exists(path)?.ephemeralOwner
            guard found == nil || found == owner || found == client.sessionID else { return }
            do throws(ZooKeeperError) {
                try await client.transaction(
                    (found == nil ? [] : [.delete(path)]) + [.create(path, bytes, acl: group.acl)])
                return
            } catch let error where error.code == .noNode || error.code == .nodeExists {
                // The node has come or gone meanwhile; an empty board goes too.
                if error.code == .noNode, found == nil { try await attempt.makeParents(group.path) }
            }
        }
    }

    // MARK: - Removing

    /// Removes the oldest records beyond the limit. Each goes in one transaction with the addition of its units to the tally.
    private func prune(_ client: ZooKeeperClient) async throws(ZooKeeperError) {
        for _ in 0..<RecipeLimits.attempts.value {
            let (records, found) = try await read(client)
            var sum = found.flatMap { Self.report(in: $0.payload) } ?? ProgressReport(total: 0, state: .finished)
            var version = found?.version
            do throws(ZooKeeperError) {
                for record in records.dropLast(limit) {
                    if let report = Self.report(in: record.payload) {
                        sum.done = sum.done.addingClamped(report.done)
                        // Else the total of the board would be unknown for ever.
                        sum.total = (sum.total ?? 0).addingClamped(report.total ?? report.done)
                    }
                    let bytes = try sum.bytes(for: tally)
                    try await client.transaction([
                        removal(of: record),
                        version == nil
                            ? .create(tally, bytes, acl: group.acl) : .setData(tally, bytes, version: version),
                    ])
                    version = version.map { $0 &+ 1 } ?? 0
                }
                return
            } catch let error where [.noNode, .badVersion, .nodeExists].contains(error.code) {
                // Another worker removes records too.
            }
        }
    }

    /// Removes the tally, and the oldest records beyond a limit.
    ///
    /// - Returns: how many records were removed.
    func clear(keeping limit: Int, _ client: ZooKeeperClient) async throws(ZooKeeperError) -> Int {
        let (records, found) = try await read(client)
        if found != nil { try await client.deleteIfPresent(tally) }
        var removed = 0
        for record in records.dropLast(max(0, limit)) {
            do {
                try await client.transaction([removal(of: record)])
                removed += 1
            } catch let error where error.code == .noNode || error.code == .badVersion {
                // Somebody else was faster, or it is at work again.
            }
        }
        return removed
    }

    /// The records, the oldest first, and the tally.
    private func read(
        _ client: ZooKeeperClient
    ) async throws(ZooKeeperError) -> (records: [GroupMember], tally: GroupMember?) {
        let names = try await client.childrenIfPresent(of: group.path)
        let ended = try await group.members(named: names, client).filter { $0.session == .none }
        // What holds no report is another recipe's, and stays.
        let records = ended.filter { $0.name != Self.tallyName && Self.report(in: $0.payload) != nil }
        return (
            records.sorted { ($0.incarnation, $0.name) < ($1.incarnation, $1.name) },
            ended.first { $0.name == Self.tallyName }
        )
    }

    private func removal(of record: GroupMember) -> WriteOperation {
        .delete(NodePath.text(of: record.name, below: group.path), version: record.version)
    }

    /// `nil` for data that is none.
    static func report(in bytes: [UInt8]) -> ProgressReport? { try? ProgressReport(configurationBytes: bytes) }
}
