import ConclaveClient
import ConclaveCore
import Synchronization

/// Why a put or take does not go on with the next session.
struct UnknownOutcome: Error, CustomStringConvertible {
    var description: String { "a transaction without an answer: the outcome is unknown" }
}

extension ZooKeeperClient {
    /// Keeps the session open until a take has handed its items to the caller or has put them back. A service may
    /// cancel the take and close the client at the same moment.
    fileprivate func reserveRepair(ofQueueAt path: String) throws(ZooKeeperError) -> PendingRepairs.Repair {
        let (repair, isTooLate) = repairs.begin(
            "put back the items of an interrupted take", at: path)
        guard isTooLate else { return repair }
        repairs.end(repair)
        throw .closing(at: path)
    }

    /// The facts of a mark or a claim if it bears the id of this attempt: then its transaction was performed.
    func trace(of attempt: AttemptID, at path: String, consistency: ReadConsistency = .sequential)
        async throws(ZooKeeperError) -> Stat?
    {
        do throws(ZooKeeperError) {
            let node = try await data(at: path, consistency: consistency)
            let isOwn = node.stat.ephemeralOwner == sessionID && node.bytes.starts(with: attempt.text.utf8)
            return isOwn ? node.stat : nil
        } catch let error where error.code == .noNode {
            return nil
        }
    }
}

/// Transactions that are performed once, whatever answers are lost.
extension QueueCore {
    /// Made only for whoever waits or has lost a connection: most calls need none.
    func makeAttempt() -> Attempt { Attempt(client, settings.path, settings.acl) }

    /// See ``Attempt/recover(from:)``.
    func recover(from error: ZooKeeperError) async throws(ZooKeeperError) {
        try await makeAttempt().recover(from: error)
    }

    /// Performs a transaction, and makes the parents that its new nodes lack.
    ///
    /// - Parameters:
    ///   - wanted: is evaluated each time that it is sent.
    ///   - candidates: the items that it concerns.
    ///   - isFirst: whether the queue was found not to exist.
    /// - Throws: `noNode` for an item whose name is another one's by now; `sequenceExhausted`.
    func perform(
        _ wanted: @autoclosure () -> [WriteOperation], on candidates: [QueueCandidate] = [], isFirst: Bool = false
    ) async throws(ZooKeeperError) -> [OperationResult] {
        lazy var attempt = makeAttempt()
        var operations = wanted()
        var parents = QueueParents(for: operations, nodes, of: client, acl: settings.acl, areMissing: isFirst)
        while true {
            try await confirm(candidates)
            do throws(ZooKeeperError) {
                guard !parents.isEmpty else { return try await client.transaction(operations) }
                var pipeline = Pipeline(client)
                parents.provide(in: &pipeline)
                let answer = pipeline.transaction(operations)
                await pipeline.send()
                defer { parents.found() }
                return try await answer.value()
            } catch {
                guard let failed = operations.first(where: { $0.path == error.path }),
                    case .create(let path, _, let mode, _) = failed, let parent = NodePath(path).parent
                else { throw error }
                // A counter that has come to its end gives the same number again.
                if error.code == .nodeExists, mode.isSequential {
                    throw ZooKeeperError(.sequenceExhausted, path: parent.text)
                }
                guard error.code == .noNode else { throw error }
                try await parents.missed(parent.text, isNumbered: mode.isSequential, attempt)
                operations = wanted()
            }
        }
    }

    /// Reads items again if the queue's node may have been replaced since they were read; see ``QueueIncarnation``.
    private func confirm(_ candidates: [QueueCandidate]) async throws(ZooKeeperError) {
        let doubted = state.withLock { state in candidates.filter { state.incarnation?.contains($0) != true } }
        guard !doubted.isEmpty else { return }
        try await client.sync(nodes.items)
        let found = try await client.dataOfMany(doubted.map { nodes.item($0.name) })
        for (candidate, node) in zip(doubted, found) where node?.stat.czxid != candidate.created {
            throw ZooKeeperError(.noNode, path: nodes.item(candidate.name))
        }
    }

    /// Performs a transaction once: it also notes the attempt in a mark, which tells after a lost answer whether it was performed.
    ///
    /// - Parameters:
    ///   - padding: by how much the request is to be longer, see ``QueueRoom``.
    ///   - taking: the items that it removes. They are put back in the background if the work is cancelled and it was performed.
    ///   - operations: is asked each time that the transaction is sent.
    /// - Returns: the results; `nil` if the answer was lost.
    /// - Throws: with ``UnknownOutcome`` as the cause if it may have been performed and the code does not say so.
    func performOnce(
        padding: Int = 0, taking: [QueueCandidate] = [], isFirst: Bool = false, _ operations: () -> [WriteOperation]
    ) async throws(ZooKeeperError) -> [OperationResult]? {
        var repair = taking.isEmpty ? nil : try client.reserveRepair(ofQueueAt: settings.path)
        defer { repair.map(client.repairs.end) }
        let id = AttemptID(drawnBy: client)
        var mark = marks.take()
        // From when it is sent until it is certain that it was not performed.
        var mayBeDone = false
        do throws(ZooKeeperError) {
            while true {
                var isSending = false
                do throws(ZooKeeperError) {
                    let isDone = mayBeDone ? try await client.trace(of: id, at: mark.path) != nil : false
                    var results: [OperationResult]?
                    if !isDone {
                        (mayBeDone, isSending) = (true, true)
                        let note = mark.write(id, padding: padding, acl: settings.acl)
                        results = try await perform([note] + operations(), on: taking, isFirst: isFirst)
                    }
                    mark.exists = true
                    marks.giveBack(mark)
                    return results
                } catch {
                    // Only the refusal of the transaction itself says that it was not performed.
                    if isSending {
                        mayBeDone = error.isOutcomeUnknown || error.code.isWorthReconnecting || error.isSessionOver
                    }
                    switch error.code {
                    case .nodeExists where error.path == mark.path: mark.exists = true
                    case .noNode where error.path == mark.path: mark.exists = false
                    default: try await recover(from: error)
                    }
                }
            }
        } catch {
            if mayBeDone, !error.isSessionOver {
                undo(id, mark, restoring: taking, for: repair.take())
            } else {
                marks.giveBack(mark)
            }
            guard mayBeDone, error.code == .sessionExpired || !error.isOutcomeUnknown && !error.isSessionOver else {
                throw error
            }
            throw ZooKeeperError(error.code, path: error.path, message: error.message, underlying: UnknownOutcome())
        }
    }

    /// Puts items back in the background if an attempt was performed, and deletes its mark: in one transaction, so that it is
    /// undone once.
    func undo(
        _ attempt: AttemptID, _ mark: QueueMark, restoring items: [QueueCandidate],
        for repair: PendingRepairs.Repair? = nil
    ) {
        let work: Cleaner.Work = { [self] client throws(ZooKeeperError) in
            guard !items.isEmpty else { return try await client.deleteIfPresent(mark.path) }
            // Both reads travel together, because the link is probably slow and the client may be closing.
            var pipeline = Pipeline(client)
            let parent = pipeline.exists(nodes.items)
            await pipeline.send()
            guard try await client.trace(of: attempt, at: mark.path, consistency: .latest) != nil else {
                return try await client.deleteIfPresent(mark.path)
            }
            let hasNumbers = QueueAdmission.hasNumbers(try await parent.value())
            let creates = items.map { nodes.restoration(of: $0, hasNumbers: hasNumbers, acl: settings.acl) }
            _ = try await perform([.delete(mark.path)] + creates)
        }
        client.cleaner.run(work, for: repair)
    }
}
