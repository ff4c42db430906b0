import ConclaveCore
import ConclaveTree
import ConclaveWire

/// From a receipt to tree, watches and answers.
extension ServerMachine {
    /// Applies and answers everything up to a zxid, in order.
    mutating func commit(through zxid: Zxid) {
        budget.answeredQueued()
        let before = budget.total
        // Looking at the first where it stands would copy it.
        while let first = inFlight.popFirst() {
            guard first.zxid < zxid || first.isDue(committed: zxid, leadsThrough: leadsThrough) else {
                return inFlight.prepend(first)
            }
            // In an ensemble the leader and its learners commit in steps.
            if budget.hasSpentTurn(since: before), role == .standalone {
                uncommitted = zxid
                return inFlight.prepend(first)
            }
            switch first.work {
            case .apply(let proposal, let answer, let requester):
                budget.spend(TurnBudget.transaction + proposal.body.count * TurnBudget.copiedByte)
                let transaction = proposal.transaction
                apply(transaction)
                finish(requester, transaction, answer)
            case .replicate(let proposal):
                budget.spend(TurnBudget.transaction + proposal.body.count * TurnBudget.copiedByte)
                let transaction = proposal.transaction
                apply(transaction)
                finishReplicated(transaction)
            case .barrier(let path, let requester): finishBarrier(requester, path)
            }
        }
    }

    private mutating func apply(_ transaction: Transaction) {
        if options.access.audits, case .closeSession = transaction.change {
            audit.removed(ephemerals: tree.ephemerals(of: transaction.header.session), of: transaction.header.session)
        }
        effects.removeAll()
        effects.isRecording = !watches.isEmpty
        effects.recordsPartStats = !learner.awaited.isEmpty
        tree.apply(transaction, effects: &effects)
        preparer.applied(through: transaction.header.zxid)
        metrics.applied(transaction.header, digest: tree.digest, as: role, at: wall)
        if let mismatch = effects.digestMismatch {
            statistics.digestMismatches += 1
            hasWrongDigest = true
            note(
                .error,
                "zxid \(mismatch.zxid): digest mismatch: found \(mismatch.found), expected \(mismatch.expected)")
        }
        deliverEvents(of: transaction.header.zxid)
        if case .closeSession = transaction.change {
            let session = transaction.header.session
            expiry.remove(session)
            preparer.closed(session)
            places[session] = nil
            if options.localSessions { local.endedElsewhere.insert(session) }
            if !learner.observers.isEmpty { learner.observers[session] = nil }
        }
    }

    private mutating func finish(
        _ requester: InFlight.Requester, _ transaction: Transaction, _ answer: Preparer.Answer
    ) {
        switch requester {
        case .server:
            guard case .closeSession = transaction.change else { return }
            closeConnection(of: transaction.header.session)
        case .handshake(let id):
            guard let slot = slotIndex[id], case .creating(let session) = slots[slot].phase else { return }
            establish(slot, session)
            resumeReading(slot)
            process(slot)
        case .request(let id, let xid, let operation, let received):
            finishRequest(id, xid: xid, operation: operation, received: received, transaction, answer)
        }
    }

    mutating func finishRequest(
        _ id: ConnectionID, xid: Int32, operation: OperationCode, received: Instant, _ transaction: Transaction,
        _ answer: Preparer.Answer
    ) {
        if options.access.audits { audit.ended(on: id, with: transaction.change) }
        guard let slot = answerable(id) else {
            if operation == .closeSession { closeConnection(of: transaction.header.session) }
            return
        }
        // The leader knows the session elsewhere: only a new connection tells it where the client is (ZOOKEEPER-710).
        if case .failure(.sessionMoved) = answer { return close(slot, .sessionMoved(transaction.header.session)) }
        metrics.updates.record(from: received, to: now)
        write(answer, slot, xid: xid, received: received)
        if operation == .closeSession { return close(slot, .sessionEnded(transaction.header.session)) }
        runWaiting(slot)
    }

    mutating func finishBarrier(_ requester: InFlight.Requester, _ path: NodePath) {
        budget.answeredQueued()
        guard case .request(let id, let xid, _, let received) = requester, let slot = answerable(id) else { return }
        reply(slot, xid: xid, received: received) { $0.writePath(path) }
        runWaiting(slot)
    }

    /// The slot of a connection that still wants an answer, with the request taken off its queue.
    private mutating func answerable(_ id: ConnectionID) -> Int? {
        guard let slot = slots[answeredSlot].id == id ? answeredSlot : slotIndex[id], slots[slot].phase != .closing
        else { return nil }
        answeredSlot = slot
        _ = slots[slot].waiting.popFirst()
        slots[slot].outstanding -= 1
        return slot
    }

    mutating func closeConnection(of session: SessionID) {
        guard let id = connectionOfSession[session], let slot = slotIndex[id] else { return }
        close(slot, .sessionEnded(session))
    }

    /// Answers the reads that waited behind a write, up to the next write.
    private mutating func runWaiting(_ slot: Int) {
        guard case .established(let session) = slots[slot].phase else { return }
        while let next = slots[slot].waiting.first {
            if case .inFlight = next { return }
            _ = slots[slot].waiting.popFirst()
            slots[slot].outstanding -= 1
            switch next {
            case .inFlight: break
            case .failure(let code, let xid, let received): replyFailure(slot, xid: xid, code, received: received)
            case .refusal(let refusal, let xid, let received): reply(slot, refusal, xid: xid, received: received)
            case .read(let frame, let received):
                var reader = ByteReader(frame)
                guard let header = try? RequestHeader(from: &reader) else { continue }
                read(slot, session, header, &reader, received: received)
            }
            guard case .established = slots[slot].phase else { return }
        }
        if slots[slot].delay == .untilAnswered { slots[slot].delay = .none }
    }

    private mutating func write(_ answer: Preparer.Answer, _ slot: Int, xid: Int32, received: Instant) {
        if case .failure(let code) = answer { return replyFailure(slot, xid: xid, code, received: received) }
        if case .oversize(let refusal) = answer { return reply(slot, refusal, xid: xid, received: received) }
        let start = beginReply(slot, xid: xid)
        switch answer {
        case .nothing, .failure, .oversize: break
        case .path(let path): slots[slot].output.writePath(path)
        case .created(let path, let stat):
            slots[slot].output.writePath(path)
            slots[slot].output.writeStat(stat)
        case .stat(let stat): slots[slot].output.writeStat(stat)
        case .configuration(let text, let stat):
            slots[slot].output.writeBuffer(text)
            slots[slot].output.writeStat(stat)
        case .results(let results): slots[slot].output.writeMultiResults(results)
        }
        endReply(slot, start, received: received)
    }
}
