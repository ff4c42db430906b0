import ConclaveClient
import ConclaveCore
import ConclaveSystem
import RecipeLayouts

/// Manages the persistent nodes of a ``ProgressBoard``: the *records*, which are the final reports of ended workers,
/// and the *tally*, which sums up the records that were removed.
///
/// The tally has the format of a finished worker's report, so a reader that does not know its name still computes
/// correct totals.
struct ProgressRecords: Sendable {
    static let tallyName = RecipeMarks.tallyName
    /// The number of records that one transaction removes.
    private static let batchLimit = 32
    /// The errors of a removal that another worker's write has overtaken.
    private static let conflicts: [ZooKeeperError.Code] = [.noNode, .badVersion, .nodeExists]

    private struct Tally {
        let version: Int32
        /// The sum is `nil` if the node holds no report.
        let sum: ProgressBoard.Report?
    }

    let group: Group
    /// The maximum number of records to keep.
    let limit: Int

    private var tally: String { NodePath.text(of: Self.tallyName, below: group.path) }

    // MARK: - The last report

    /// Replaces the worker's node with its final report, and then removes the oldest records beyond the limit. Without
    /// a connection it returns early and continues in the background, on the next session if necessary.
    ///
    /// - Parameter owner: the session that created the worker's node.
    func leave(_ last: ProgressBoard.Report, at path: String, replacing owner: SessionID?) async {
        let (client, done) = (group.sessions.session, OneShot<Void>())
        let first = client.cleanUp(at: path, to: "record a worker's last report") { client throws(ZooKeeperError) in
            do throws(ZooKeeperError) {
                // Serialise this write with any pending removal of the worker's node, which deletes by name and could
                // hit the record.
                try await PathMutex.shared.run(at: path, of: client) { () async throws(ZooKeeperError) in
                    guard done.value == nil else { return }
                    try await write(try last.bytes(for: path), at: path, replacing: owner, client)
                }
            } catch {
                if error.code.isWorthReconnecting || error.isSessionOver { throw error }
                client.report(error, of: .progressBoard, at: path, "the worker's last report is not recorded")
                // The record cannot be written, so at least delete the node that shows the worker as running.
                client.removeIfOwned(path)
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
        // The session has just expired and the next one may be available at once, so wait for the retry.
        if client.state == .expired { await client.wait(for: rest) }
    }

    private func write(
        _ bytes: [UInt8], at path: String, replacing owner: SessionID?, _ client: ZooKeeperClient
    ) async throws(ZooKeeperError) {
        let attempt = Attempt(client, path, group.acl)
        for _ in 0..<RecipeLimits.attempts.value {
            // Check the owner first. After a lost reply, the node may already be the record, or belong to another
            // worker.
            try await client.sync(path)
            let found = try await client.exists(path)?.ephemeralOwner
            guard found == nil || found == owner || found == client.sessionID else { return }
            do throws(ZooKeeperError) {
                try await client.transaction(
                    (found == nil ? [] : [.delete(path)]) + [.create(path, bytes, acl: group.acl)])
                return
            } catch let error where error.code == .noNode || error.code == .nodeExists {
                // The node was created or deleted meanwhile, so retry. The board's node is a container, and may have
                // been removed too.
                if error.code == .noNode, found == nil { try await attempt.makeParents(group.path) }
            }
        }
        throw ZooKeeperError(.nodeExists, path: path, message: "other clients created or deleted the node repeatedly")
    }

    // MARK: - Removing

    /// Moves the record of a worker's earlier run into the tally, where that run would also be on a larger board.
    ///
    /// - Returns: `false` if the persistent node of that name holds no report.
    func retire(_ name: String, _ client: ZooKeeperClient) async throws(ZooKeeperError) -> Bool {
        let path = NodePath.text(of: name, below: group.path)
        var backoff = ConflictBackoff(on: client.runtime)
        while true {
            // Read the tally first. If another client then replaces the record, the tally's version reveals that.
            let old = try await client.dataIfPresent(at: tally)
            backoff.willWrite(with: client)
            guard let record = GroupMember.named(name, node: try await client.dataIfPresent(at: path)),
                record.session == .none
            else { return true }
            guard Self.report(in: record.payload) != nil else { return false }
            do throws(ZooKeeperError) {
                let sum = old.map { Tally(version: $0.stat.version, sum: Self.report(in: $0.bytes)) }
                _ = try await remove([record], addingTo: sum, client)
                return true
            } catch let error where Self.conflicts.contains(error.code) {
                // Another worker has changed the tally or the record, so one of the contenders always makes progress.
                await backoff.conflicted()
            }
        }
    }

    /// Removes the oldest records beyond the limit.
    ///
    /// Of several workers that end together, only one goes on pruning. Otherwise each of them would read all records
    /// again whenever another had removed one.
    private func prune(_ client: ZooKeeperClient) async throws(ZooKeeperError) {
        for _ in 0..<RecipeLimits.attempts.value {
            let (records, found) = try await read(client)
            guard records.count > limit else { return }
            var current = found.map { Tally(version: $0.version, sum: Self.report(in: $0.payload)) }
            do throws(ZooKeeperError) {
                var excess = records.dropLast(limit)
                while !excess.isEmpty {
                    let batch = excess.prefix(Self.batchLimit)
                    current = try await remove(batch, addingTo: current, client)
                    excess.removeFirst(batch.count)
                }
            } catch let error where Self.conflicts.contains(error.code) {
                // A worker that has changed the tally reads the records again, at the latest when it ends.
                guard try await client.exists(tally)?.version == current?.version else { return }
            }
        }
    }

    /// Deletes records and adds their units to the tally, in one transaction.
    ///
    /// - Returns: the new state of the tally.
    private func remove(
        _ records: ArraySlice<GroupMember>, addingTo old: Tally?, _ client: ZooKeeperClient
    ) async throws(ZooKeeperError) -> Tally {
        var sum = old?.sum ?? ProgressBoard.Report(total: 0, state: .finished)
        for report in records.compactMap({ Self.report(in: $0.payload) }) {
            sum.done = sum.done.addingClamped(report.done)
            // If the worker had no total, use its completed units. Otherwise the board's total would stay unknown
            // forever.
            sum.total = (sum.total ?? 0).addingClamped(report.total ?? report.done)
        }
        let bytes = try sum.bytes(for: tally)
        let write: WriteOperation =
            old == nil ? .create(tally, bytes, acl: group.acl) : .setData(tally, bytes, version: old?.version)
        try await client.transaction(records.map(removal) + [write])
        return Tally(version: old.map { $0.version &+ 1 } ?? 0, sum: sum)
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
                // Another client has removed the record, or a worker with this name is running again.
            }
        }
        return removed
    }

    /// Reads the records, oldest first, and the tally.
    private func read(
        _ client: ZooKeeperClient
    ) async throws(ZooKeeperError) -> (records: [GroupMember], tally: GroupMember?) {
        let names = try await client.childrenIfPresent(of: group.path)
        let ended = try await group.members(named: names, client).filter { $0.session == .none }
        // A node without a report belongs to another recipe, and must not be removed.
        let records = ended.filter { $0.name != Self.tallyName && Self.report(in: $0.payload) != nil }
        return (
            records.sorted { ($0.incarnation, $0.name) < ($1.incarnation, $1.name) },
            ended.first { $0.name == Self.tallyName }
        )
    }

    private func removal(of record: GroupMember) -> WriteOperation {
        .delete(NodePath.text(of: record.name, below: group.path), version: record.version)
    }

    /// Decodes a report; returns `nil` if the data is not a report. The board's readers report such a node.
    static func report(in bytes: [UInt8]) -> ProgressBoard.Report? {
        try? ProgressBoard.Report(configurationBytes: bytes)
    }
}
