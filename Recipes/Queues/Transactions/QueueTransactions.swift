import ConclaveClient
import ConclaveCore
import RecipeLayouts

/// Sends a queue's transactions so that each takes effect once, even if its reply is lost.
///
/// A put or a take also writes a *mark* (``QueueMark``), from which the client learns the outcome. A claim is its own
/// mark, and a move cannot succeed twice.
final class QueueTransactions: QueuePart {
    let client: ZooKeeperClient
    let settings: QueueSettings
    let reader: QueueReader
    let marks: QueueMarkPool

    init(_ reader: QueueReader) {
        (client, settings, self.reader) = (reader.client, reader.settings, reader)
        marks = QueueMarkPool(client, below: reader.nodes.marks)
    }

    /// Performs a transaction, creating any missing parents of its new nodes.
    ///
    /// - Parameters:
    ///   - wanted: the operations, evaluated again each time the transaction is sent.
    ///   - candidates: the items that the transaction takes, claims or moves.
    ///   - isFirst: whether the queue was found not to exist.
    ///   - parentsACL: the ACL for missing parents, if it is not that of this client's other nodes.
    /// - Throws: `noNode` if a candidate's name now belongs to a different item; `sequenceExhausted`.
    func perform(
        _ wanted: @autoclosure () -> [WriteOperation], on candidates: [QueueCandidate] = [], isFirst: Bool = false,
        parentsACL: [ACL]? = nil
    ) async throws(ZooKeeperError) -> [OperationResult] {
        let acl = parentsACL ?? settings.acl
        lazy var attempt = Attempt(client, settings.path, acl)
        var operations = wanted()
        var parents = QueueParents(for: operations, nodes, of: client, acl: acl, areMissing: isFirst)
        while true {
            let checks = try await reader.checks(for: candidates)
            do throws(ZooKeeperError) {
                let results = Array(try await send(operations + checks, with: &parents).dropLast(checks.count))
                if case .create(_, _, let mode, _)? = operations.last, mode.isSequential {
                    SequenceWarning.check(results, of: .queue, client)
                }
                return results
            } catch {
                if [.badVersion, .noNode, .noAuth].contains(error.code),
                    checks.contains(where: { $0.path == error.path })
                {
                    reader.forgetStamp()
                    continue
                }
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

    private func send(
        _ operations: [WriteOperation], with parents: inout QueueParents
    ) async throws(ZooKeeperError) -> [OperationResult] {
        guard !parents.isEmpty else { return try await client.transaction(operations) }
        var pipeline = Pipeline(client)
        parents.provide(in: &pipeline)
        let answer = pipeline.transaction(operations)
        await pipeline.send()
        defer { parents.found() }
        return try await answer.value()
    }

    /// Performs a transaction exactly once. The transaction also writes an attempt id to a ``QueueMark`` node, which
    /// shows after a lost reply whether the transaction was applied.
    ///
    /// - Parameters:
    ///   - padding: the number of bytes to add to the request; see ``QueuePadding``.
    ///   - taking: the items that the transaction removes. If it was applied but the call is cancelled, they are
    ///     restored in the background.
    ///   - operations: called with the mark each time the transaction is sent.
    /// - Returns: the results; `nil` if the transaction was applied but its reply was lost.
    /// - Throws: an error whose outcome is unknown if the transaction may have been applied. If the session has
    ///   expired, its cause is ``UnknownOutcome``, which keeps the call from being repeated on the next session.
    func performOnce(
        padding: Int = 0, taking: [QueueCandidate] = [], isFirst: Bool = false, parentsACL: [ACL]? = nil,
        _ operations: (QueueMark) -> [WriteOperation]
    ) async throws(ZooKeeperError) -> [OperationResult]? {
        var repair = taking.isEmpty ? nil : try client.reserveRepair(ofQueueAt: settings.path)
        defer { repair.map(client.repairs.end) }
        let id = AttemptID(drawnBy: client)
        var mark = marks.take()
        var write = UnconfirmedWrite()
        do throws(ZooKeeperError) {
            while true {
                do throws(ZooKeeperError) {
                    var results: [OperationResult]?
                    let found = try await write.find { () throws(ZooKeeperError) in
                        try await client.findWrite(of: id, at: mark.path)
                    }
                    if found == nil {
                        let note = mark.write(id, padding: padding, acl: settings.acl)
                        results = try await write.send { () throws(ZooKeeperError) in
                            try await perform(
                                [note] + operations(mark), on: taking, isFirst: isFirst, parentsACL: parentsACL)
                        }
                    }
                    marks.giveBack(mark.used)
                    return results
                } catch {
                    switch error.code {
                    case .nodeExists where error.path == mark.path: mark.exists = true
                    case .noNode where error.path == mark.path: mark.exists = false
                    default: try await recover(from: error)
                    }
                }
            }
        } catch {
            if write.mayHaveArrived, !error.isSessionOver {
                undo(id, mark, restoring: taking, for: repair.take())
            } else {
                marks.giveBack(mark)
            }
            guard write.mayHaveArrived, error.code == .sessionExpired else {
                throw error.afterWrite(if: write.mayHaveArrived)
            }
            throw ZooKeeperError(error.code, path: error.path, message: error.message, underlying: UnknownOutcome())
                .afterWrite()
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
            guard try await client.findWrite(of: attempt, at: mark.path, consistency: .latest) != nil else {
                return try await client.deleteIfPresent(mark.path)
            }
            let hasSequenceNumbers = QueueAdmission.hasSequenceNumbers(try await parent.value())
            let creates = items.map {
                nodes.restoration(of: $0, hasSequenceNumbers: hasSequenceNumbers, acl: settings.acl)
            }
            _ = try await perform([.delete(mark.path)] + creates)
        }
        client.cleaner.run(work, for: repair)
    }

    /// Claims a free item, and returns the zxid that created the claim.
    func claim(_ candidate: QueueCandidate) async throws(ZooKeeperError) -> Zxid {
        let id = AttemptID(drawnBy: client)
        let path = nodes.claim(candidate.name)
        let operations = nodes.claiming(
            of: candidate, QueueClaim.data(id, identity: settings.identity), acl: settings.acl)
        var write = UnconfirmedWrite()
        do throws(ZooKeeperError) {
            while true {
                do throws(ZooKeeperError) {
                    var zxid = try await write.find { () throws(ZooKeeperError) in
                        try await client.findWrite(of: id, at: path)?.czxid
                    }
                    if zxid == nil {
                        zxid = try await write.send { () throws(ZooKeeperError) in
                            guard case .dataSet(let stat)? = try await perform(operations, on: [candidate]).last else {
                                throw ZooKeeperError(.protocolViolation, path: path)
                            }
                            return stat.mzxid
                        }
                    }
                    // Return the claim only while the session is certainly alive. Otherwise reconnect and look for the
                    // claim again.
                    if let zxid, client.isHolding { return zxid }
                    throw ZooKeeperError(.connectionLoss, path: path)
                } catch {
                    try await recover(from: error)
                }
            }
        } catch {
            if write.mayHaveArrived, !error.isSessionOver {
                client.cleanUp(at: nodes.state, to: "give back the item of an interrupted claim") {
                    [self] client throws(ZooKeeperError) in
                    guard try await client.findWrite(of: id, at: path, consistency: .latest) != nil else { return }
                    do throws(ZooKeeperError) {
                        try await uncount(candidate.afterClaim, orElse: [.delete(path)])
                    } catch let error where error.code == .noNode || error.code == .badVersion {
                        // Another library has taken or written the item.
                        try await client.deleteIfOwned(path, incarnation: nil)
                    }
                }
            }
            throw error
        }
    }

    /// Releases a claim without counting its delivery, or performs `fallback` if the item cannot be recreated
    /// unchanged.
    func uncount(_ claimed: QueueCandidate, orElse fallback: [WriteOperation]) async throws(ZooKeeperError) {
        do throws(ZooKeeperError) {
            let acl = try await client.acl(of: nodes.item(claimed.name)).acl
            _ = try await perform(nodes.uncounting(claimed, acl: acl) ?? fallback)
        } catch let error where [.noAuth, .invalidACL, .quotaExceeded, .badArguments].contains(error.code) {
            report(error, "the interrupted delivery of the item \(claimed.name.text) is counted")
            _ = try await perform(fallback)
        }
    }

    /// Removes the candidates and performs `creates` in one transaction. Retrying after a lost reply is safe: if the
    /// first transaction was applied, the candidates are gone and the retry fails.
    @discardableResult
    func move(
        _ candidates: [QueueCandidate], _ creates: [WriteOperation]
    ) async throws(ZooKeeperError) -> [OperationResult] {
        let operations = candidates.flatMap { nodes.removal(of: $0, acl: settings.acl) } + creates
        return try await makeAttempt().repeating { () throws(ZooKeeperError) in
            try await perform(operations, on: candidates)
        }
    }
}

/// Encodes the data of a claim node: the attempt id, a space, and the consumer's identity, truncated if it is too long.
enum QueueClaim {
    static func data(_ attempt: AttemptID, identity: String) -> [UInt8] {
        Array("\(attempt.text) \(identity.prefix(bytes: QueuePadding.identityBytes))".utf8)
    }

    static func identity(in data: [UInt8]) -> String {
        String(decoding: QueueMarks.consumer(inClaim: data), as: UTF8.self)
    }
}

/// The underlying error of a put or take that may have been applied, and so must not be retried on the next session.
struct UnknownOutcome: Error, CustomStringConvertible {
    var description: String { "a transaction got no reply: the outcome is unknown" }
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
    fileprivate func findWrite(of attempt: AttemptID, at path: String, consistency: ReadConsistency = .sequential)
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
