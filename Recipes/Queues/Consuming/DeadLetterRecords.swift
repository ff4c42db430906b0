import ConclaveClient
import ConclaveCore
import RecipeLayouts

/// Limits how often a session looks for the records of dead letters that have gone.
private final class RecordSweeps: SessionLocal {
    let limiter = OncePerInterval(.seconds(600))
}

extension QueueTransactions {
    /// Stores an ``ItemRecord`` for each dead letter that a transaction has created from `item`, and reports a failure.
    ///
    /// The record is a node of its own, so that every library can read the letter's bytes. It needs a second
    /// transaction, because the servers choose the letter's name.
    func recordDeadLetters(in results: [OperationResult], from item: QueueCandidate, because text: String) async {
        let data = ItemRecord(
            name: item.name.text, deliveries: Int(item.version), since: item.since,
            failure: .init(text, at: client.runtime.wallTime.milliseconds)
        ).data
        for case .created(let letter, _) in results where NodePath(letter).parent == NodePath(nodes.dead) {
            let record = nodes.failure(ofLetter: NodeName(ofNodeAt: letter).text)
            let task = client.cleaner.repair("record why an item has failed", at: letter) {
                [self] client throws(ZooKeeperError) in
                do throws(ZooKeeperError) {
                    _ = try await perform([.create(record, data, acl: settings.acl)], parentsACL: sharedACL())
                } catch let error where error.code == .nodeExists {
                    try await client.setData(at: record, to: data)
                }
            }
            await client.wait(for: task)
        }
        guard client.locals[RecordSweeps.self].limiter.take(at: NodeName(nodes.dead), now: client.runtime.now) else {
            return
        }
        deleteRecordsOfFormerLetters()
    }
}

extension QueuePart {
    @discardableResult
    func deleteRecordsOfFormerLetters() -> Task<Void, Never> {
        deleteRecords(below: nodes.failures, endingIn: ItemRecord.failureSuffix, notIn: nodes.dead)
    }

    /// Deletes in the background the records whose items have left `queue`. Any library can take an item, and leaves
    /// its record behind.
    @discardableResult
    func deleteRecords(below folder: String, endingIn suffix: String, notIn queue: String) -> Task<Void, Never> {
        client.cleaner.start { client throws(ZooKeeperError) in
            // A record is younger than its item, so the records are listed first.
            let records = try await client.childrenIfPresent(of: folder)
            guard !records.isEmpty else { return }
            let kept = Set(names: try await client.childrenIfPresent(of: queue).map { $0 + suffix })
            let stale = records.filter { $0.hasSuffix(suffix) && !kept.contains($0) }
            for start in stride(from: 0, to: stale.count, by: RecipeLimits.readBatch.value) {
                var pipeline = Pipeline(client)
                let answers = stale[start...].prefix(RecipeLimits.readBatch.value)
                    .map { pipeline.delete(NodePath.text(of: $0, below: folder)) }
                await pipeline.send()
                // A record that stays does no harm, and the next sweep finds it again.
                for answer in answers { _ = await answer.succeeds() }
            }
        }
    }
}
