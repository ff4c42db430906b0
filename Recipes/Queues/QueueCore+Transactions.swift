import ConclaveClient
import ConclaveCore
import Synchronization

/// The underlying error of a put or take that may have been applied, and so must not be retried on the next session.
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

    /// Returns the `Stat` of a mark or claim if this session owns it and it holds the attempt's id, which proves that
    /// the attempt's transaction was applied. Otherwise returns `nil`.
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
    /// Creates an ``Attempt`` on demand. Only calls that wait or recover from an error need one.
    func makeAttempt() -> Attempt { Attempt(client, settings.path, settings.acl) }

    /// Reconnects and syncs after a lost connection, and rethrows any other error.
    func recover(from error: ZooKeeperError) async throws(ZooKeeperError) {
        try await makeAttempt().recover(from: error)
    }

    /// Performs a transaction, creating any missing parents of its new nodes.
    ///
    /// - Parameters:
    ///   - wanted: the operations, evaluated again each time the transaction is sent.
    ///   - candidates: the items that the transaction takes, claims or moves.
    ///   - isFirst: whether the queue was found not to exist.
    /// - Throws: `noNode` if a candidate's name now belongs to a different item; `sequenceExhausted`.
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
                // An exhausted sequence counter repeats its last number, so the create collides with an existing node.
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

    /// Performs a transaction exactly once. The transaction also writes an attempt id to a ``QueueMark`` node, which
    /// shows after a lost reply whether the transaction was applied.
    ///
    /// - Parameters:
    ///   - padding: the number of bytes to add to the request; see ``QueueRoom``.
    ///   - taking: the items that the transaction removes. If it was applied but the call is cancelled, they are
    ///     restored in the background.
    ///   - operations: called each time the transaction is sent.
    /// - Returns: the results; `nil` if the transaction was applied but its reply was lost.
    /// - Throws: an error with ``UnknownOutcome`` as its cause if the transaction may have been applied and the error
    ///   code does not imply that.
    func performOnce(
        padding: Int = 0, taking: [QueueCandidate] = [], isFirst: Bool = false, _ operations: () -> [WriteOperation]
    ) async throws(ZooKeeperError) -> [OperationResult]? {
        var repair = taking.isEmpty ? nil : try client.reserveRepair(ofQueueAt: settings.path)
        defer { repair.map(client.repairs.end) }
        let id = AttemptID(drawnBy: client)
        var mark = marks.take()
        // True from the moment the transaction is sent until it is certain that it was not applied.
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
                    // Only a rejection of the transaction proves that it was not applied. A failed read of the mark
                    // proves nothing.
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

    /// Deletes an abandoned attempt's mark in the background, and restores the items if the attempt did remove them.
    /// One transaction does both, so the items are restored only once.
    func undo(
        _ attempt: AttemptID, _ mark: QueueMark, restoring items: [QueueCandidate],
        for repair: PendingRepairs.Repair? = nil
    ) {
        let work: Cleaner.Work = { [self] client throws(ZooKeeperError) in
            guard !items.isEmpty else { return try await client.deleteIfPresent(mark.path) }
            // Send both reads in one round trip, because the link is probably slow and the client may be closing.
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
