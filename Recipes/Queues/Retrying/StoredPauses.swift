import ConclaveClient
import ConclaveCore

/// Stores the pauses of a queue's items on the servers, and takes over those that other sessions have left.
///
/// A paused item has a persistent *record* with the length of its pause, which counts from the record's `mtime`. Its
/// last consumer also keeps the claim, so that searches and polls pass over the item as they do over a running one. If
/// that session ends, the next client that draws the item finds the record, and *adopts* the item with a claim of its
/// own. Earlier releases ignore records, and deliver an item as soon as it has no claim.
struct StoredPauses: QueuePart {
    /// Limits how often a session lists the records of a queue.
    private final class Listings: SessionLocal {
        let afterOrphan = OncePerInterval(.seconds(1))
        let whileIdle = OncePerInterval(.seconds(600))
    }

    /// An item that has a record and no claim.
    private struct Orphan {
        let name: QueueItemName
        let version: Int32
        /// What is left of the pause.
        let remaining: Duration
    }

    let transactions: QueueTransactions

    var client: ZooKeeperClient { transactions.client }
    var settings: QueueSettings { transactions.settings }
    private var timers: RetryTimers { client.locals[RetryTimers.self] }

    // MARK: - Storing

    /// Stores the pause of an item that this session has claimed, and takes charge of the item. It may be repeated after
    /// a lost reply, as long as the claim exists.
    ///
    /// - Parameter backsOff: see ``RetryTimers/keep(_:until:backsOff:_:)``.
    func store(
        _ pause: Duration, of item: QueueCandidate, claim: AttemptID, backsOff: Bool
    ) async throws(ZooKeeperError) {
        let (end, path, record) = (
            client.runtime.now.advanced(by: pause), nodes.claim(item.name), nodes.pause(item.name)
        )
        var keepsClaim = timers.room(forClaimsLike: path, of: client) > 0
        let checks: [WriteOperation] = [
            .check(nodes.item(item.name), version: item.version),
            keepsClaim ? .check(path, version: nil) : .delete(path),
        ]
        let data = Array("\(pause.wholeMilliseconds)".utf8)
        do throws(ZooKeeperError) {
            do throws(ZooKeeperError) {
                _ = try await transactions.perform(checks + [.create(record, data, acl: settings.acl)])
            } catch let error where error.code == .nodeExists {
                _ = try await transactions.perform(checks + [.setData(record, data)])
            }
        } catch let error where [.noAuth, .invalidACL, .quotaExceeded].contains(error.code) {
            report(error, "the pause of the item \(item.name.text) is not stored, and ends with this session")
            keepsClaim = true
        }
        timers.keep(
            paused(item.name, item.version, claim: keepsClaim ? claim : nil), until: end, backsOff: backsOff, client)
    }

    private func paused(_ name: QueueItemName, _ version: Int32, claim: AttemptID?) -> PausedItem {
        PausedItem(nodes: nodes, name: name, version: version, claim: claim)
    }

    // MARK: - Adopting

    /// Returns the drawn items that must not be delivered yet, and takes charge of them. It sends no request for items
    /// that were never delivered.
    func withhold(_ candidates: [QueueCandidate]) async throws(ZooKeeperError) -> [QueueCandidate] {
        let delivered = candidates.filter { $0.version != 0 }
        guard !delivered.isEmpty else { return [] }
        return try await makeAttempt().repeating { () throws(ZooKeeperError) in
            var withheld: [(item: QueueCandidate, orphan: Orphan)] = []
            for case (let item, let record?) in zip(
                delivered, try await client.dataOfMany(delivered.map { nodes.pause($0.name) }))
            {
                if let orphan = orphan(item.name, version: item.version, created: item.created, record) {
                    withheld.append((item, orphan))
                } else {
                    try await remove([
                        .check(nodes.item(item.name), version: item.version), .delete(nodes.pause(item.name)),
                    ])
                }
            }
            guard !withheld.isEmpty else { return [] }
            // The session that has left these items has probably left more.
            if try await adopt(withheld.map(\.orphan)) > 0, isDue(\.afterOrphan) { try await adoptAll() }
            return withheld.map(\.item)
        }
    }

    /// Now and then deletes in the background the records whose items an earlier release or another library has taken.
    func sweep() {
        guard isDue(\.whileIdle) else { return }
        client.cleaner.start { _ throws(ZooKeeperError) in try await adoptAll() }
    }

    private func isDue(_ listings: KeyPath<Listings, OncePerInterval>) -> Bool {
        client.locals[Listings.self][keyPath: listings].take(at: NodeName(settings.path), now: client.runtime.now)
    }

    /// Returns `nil` if the item may be delivered now. While this session's deliveries fail, an item whose pause is over
    /// still has to wait for its turn in the ``RetryBackoff``.
    private func orphan(_ name: QueueItemName, version: Int32, created: Zxid, _ record: NodeData) -> Orphan? {
        // A record that is older than its item belongs to an earlier queue at this path.
        guard record.stat.mzxid > created, let length = Int64(String(decoding: record.bytes, as: UTF8.self)),
            length >= 0
        else { return nil }
        // If this machine's clock is behind the servers', the whole pause begins again, but it never gets longer.
        let remaining = length - min(length, max(0, client.runtime.wallTime.milliseconds &- record.stat.mtime))
        guard remaining > 0 || timers.isFailing(nodes) else { return nil }
        return Orphan(name: name, version: version, remaining: .milliseconds(remaining))
    }

    /// Adopts the orphans of all records, and deletes the records that have no item. It leaves the rest to another client
    /// that is doing the same.
    private func adoptAll() async throws(ZooKeeperError) {
        let records = try await client.childrenIfPresent(of: nodes.pauses)
        guard !records.isEmpty else { return }
        let kept = Set(names: try await client.childrenIfPresent(of: nodes.claims)).union(timers.hidden(in: nodes))
        let names = records.compactMap { nodes.item(ofPause: $0, ordering: settings.ordering) }.filter {
            !kept.contains($0.text)
        }
        for start in stride(from: 0, to: names.count, by: RecipeLimits.readBatch.value) {
            let batch = names[start...].prefix(RecipeLimits.readBatch.value)
            var pipeline = Pipeline(client)
            let items = batch.map { pipeline.exists(nodes.item($0)) }
            await pipeline.send()
            var orphans: [Orphan] = []
            for case (let name, (let answer, let record?)) in zip(
                batch, zip(items, try await client.dataOfMany(batch.map(nodes.pause))))
            {
                if let item = try await answer.value() {
                    orphans += orphan(name, version: item.version, created: item.czxid, record).map { [$0] } ?? []
                } else {
                    try await remove([.delete(nodes.pause(name))])
                }
            }
            if !orphans.isEmpty, try await adopt(orphans) == 0 { return }
        }
    }

    /// Claims the orphans as far as this session has room, hides the others, and returns how many it has taken charge of.
    private func adopt(_ orphans: [Orphan]) async throws(ZooKeeperError) -> Int {
        let room = timers.room(forClaimsLike: nodes.claim(orphans[0].name), of: client)
        let (id, now) = (AttemptID(drawnBy: client), client.runtime.now)
        func keep(_ orphan: Orphan, claim: AttemptID?) {
            timers.keep(
                paused(orphan.name, orphan.version, claim: claim), until: now.advanced(by: orphan.remaining),
                backsOff: true, client)
        }
        for orphan in orphans.dropFirst(room) { keep(orphan, claim: nil) }
        guard room > 0 else { return orphans.count }
        var pipeline = Pipeline(client)
        Parents.provide(nodes.claims, levels: 1, in: &pipeline, mode: .container, acl: settings.acl)
        let answers = orphans.prefix(room).map { orphan in
            pipeline.transaction([
                .check(nodes.item(orphan.name), version: orphan.version),
                .check(nodes.pause(orphan.name), version: nil),
                .create(
                    nodes.claim(orphan.name), QueueClaim.data(id, identity: settings.identity), mode: .ephemeral,
                    acl: settings.acl),
            ])
        }
        await pipeline.send()
        var (count, failure): (Int, ZooKeeperError?) = (orphans.dropFirst(room).count, nil)
        // Every answer must be read, because a claim that this session does not know of would block its item.
        for (orphan, answer) in zip(orphans, answers) {
            do throws(ZooKeeperError) {
                _ = try await answer.value()
                keep(orphan, claim: id)
                count += 1
            } catch let error where [.nodeExists, .noNode, .badVersion].contains(error.code) {
                // Another client has adopted, released or taken the item.
            } catch let error where error.isOutcomeUnknown || Cleaner.retries(after: error) || error.isSessionOver {
                if error.code != .throttled { keep(orphan, claim: id) }
                // A claim that may exist is in this session's charge, so the caller's outcome is not in doubt.
                failure = ZooKeeperError(error.code, path: error.path, message: error.message)
            } catch {
                // This client may take items, but cannot create claims.
                keep(orphan, claim: nil)
                count += 1
            }
        }
        if let failure { throw failure }
        return count
    }

    /// Deletes a record. Its pause is over, so a record that cannot be deleted does no harm.
    private func remove(_ operations: [WriteOperation]) async throws(ZooKeeperError) {
        do throws(ZooKeeperError) {
            try await client.transaction(operations)
        } catch let error where [.noNode, .badVersion, .noAuth].contains(error.code) {
            // Another client was faster, or has to do it.
        }
    }
}
