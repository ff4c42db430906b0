import ConclaveConsensus
import ConclaveCore
import ConclaveStorage
import ConclaveTree
import ConclaveWire

/// What storage is asked for, and what it reports.
extension ReplicaMachine {
    /// What storage is to do next. To be asked for at the end of a turn, until there is nothing: what has come by then goes with one sync.
    package mutating func nextOrder() -> StorageOrder? {
        if let order = orders.popFirst() { return order }
        if storage.changesHistory, !isReplacingHistory, storage.waiting.first?.changesHistory == true {
            abandonSnapshot()
            guard choreCount == 0 else { return orders.popFirst() }
        }
        switch storage.next(limit: rules.batchLimit, now: now) {
        case .batch(let batch): return .append(batch)
        case .step(let step): begin(step)
        case nil: return nil
        }
        return orders.popFirst()
    }

    private mutating func begin(_ step: StorageStep) {
        switch step {
        case .append: preconditionFailure("transactions go in batches")
        case .saveAcceptedEpoch(let epoch): orders.append(.saveAcceptedEpoch(epoch))
        case .saveCurrentEpoch(let epoch): orders.append(.saveCurrentEpoch(epoch))
        case .saveHistory(let record): orders.append(.saveHistory(record))
        case .reload(let zxid): orders.append(.reload(cuttingTo: zxid))
        case .beginHealing: orders.append(.beginHealing)
        case .fillHoles: orders.append(.fillHoles(healing.holes, healing.entries))
        case .replaceHistory:
            isReplacingHistory = true
            snapshotNotBefore = now
            _ = makeSnapshot()
        }
    }

    mutating func order(chore: StorageOrder) {
        choreCount += 1
        orders.append(chore)
    }

    mutating func log(_ proposal: Proposal) {
        disk.append(proposal, now: now)
        // Who stands alone has nothing to apply before its own disk has it.
        if phase != .alone { tail.append(proposal) }
        lastLogged = proposal.zxid
        bytesToLoad += proposal.body.count
        storage.add(.append(proposal))
    }

    /// Whether the own disk has everything up to a transaction that this server has applied. The begin of an epoch is none, and
    /// nobody serves in the epoch before the disk has what stands in front of it.
    func isLogged(_ zxid: Zxid) -> Bool { zxid.counter == 0 || syncedThrough >= zxid }

    // MARK: Reports

    mutating func stored(_ report: StorageReport) {
        switch report {
        case .appended(let receipt, let isSnapshotDue, let replay):
            storage.done()
            transactionsToReplay = replay
            if isSnapshotDue, snapshot == nil, isSnapshotWorthIt { self.isSnapshotDue = true }
            synced(receipt)
        case .acceptedEpochSaved(let epoch):
            storage.done()
            acceptedEpoch = epoch
            savedEpoch(isCurrent: false)
            leader?.savedAcceptedEpoch(now: now)
            learner?.savedAcceptedEpoch(now: now)
        case .currentEpochSaved(let epoch):
            storage.done()
            currentEpoch = epoch
            savedEpoch(isCurrent: true)
            dropLostChange()
            leader?.savedCurrentEpoch(now: now)
            learner?.savedCurrentEpoch(now: now)
        case .historySaved: storage.done()
        case .reloaded(let tree, let warnings): reloaded(tree, warnings)
        case .beganHealing(let aside): beganHealing(aside: aside)
        case .filledHoles(let data, let tree): filledHoles(data, tree)
        case .foundEntries(let entries): found(entries)
        case .notCut:
            storage.done()
            learner?.truncationFailed(now: now)
        case .historyRead(let link, let proposals):
            choreCount -= 1
            isReadingHistory = false
            leader?.historyRead(link, proposals: proposals, now: now)
            relay?.historyRead(link, proposals: proposals, now: now)
            readNextHistory()
        case .snapshot(let report, let serial): stored(report, serial: serial)
        case .purged(let names):
            choreCount -= 1
            isPurging = false
            if !names.isEmpty { note(.info, "purged \(names.count) old files") }
        }
    }

    /// Everything up to the receipt's zxid survives a crash.
    package mutating func synced(_ receipt: DurableReceipt) {
        syncedThrough = max(syncedThrough, receipt.through)
        disk.synced(through: receipt.through)
        if phase == .alone { server.committed(through: receipt.through, at: moment) }
        leader?.synced(through: receipt.through, now: now)
        learner?.synced(receipt, now: now)
    }

    /// The tree was read from disk anew, behind a cut or because memory had gone ahead.
    private mutating func reloaded(_ tree: DataTree, _ warnings: [String]) {
        storage.done()
        for warning in warnings { note(.warning, warning) }
        server.replace(tree)
        position(at: tree.lastProcessed)
        history.truncate(to: tree.lastProcessed)
        checkDigestAfterCut()
        learner?.truncated(now: now)
    }

    /// The tree stands on disk in place of the history.
    mutating func historyReplaced() {
        storage.done()
        mustReload = false
        if lineage.replaced(by: leaderID, knowsIDs: learner?.offer != nil) {
            note(.info, "has the tree of its leader", .healed)
        }
        learner?.snapshotWritten(now: now)
    }

    mutating func position(at zxid: Zxid) {
        tail = RingBuffer()
        lastLogged = zxid
        syncedThrough = zxid
        committedThrough = zxid
    }

    // MARK: Old files, and the end

    mutating func notePurge() {
        guard rules.purgeMilliseconds > 0, !isStopping, now >= nextPurge else { return }
        nextPurge = now.advanced(byMilliseconds: rules.purgeMilliseconds)
        isPurgeDue = true
    }

    /// Removes old files, unless somebody needs them at the moment.
    mutating func purge() {
        guard !isPurging, !isStopping, !storage.changesHistory, !isHealing else { return }
        // Snapshots may follow each other within a second, and a learner take longer than that.
        if rules.purgesAfterSnapshots, leader?.isCatchingSomebodyUp == true || relay?.isCatchingSomebodyUp == true {
            return
        }
        (isPurgeDue, isPurging) = (false, true)
        order(chore: .purge)
    }

    /// Nothing is on its way to the disk.
    var isAtRest: Bool {
        storage.isIdle && choreCount == 0 && snapshot == nil && !isReplacingHistory && !server.hasProposals
    }

    /// The last thing that storage is asked for, when everything that was accepted is on the disk.
    /// - Returns: whether something was done.
    mutating func end() -> Bool {
        guard isStopping, !hasEnded, isAtRest else { return false }
        hasEnded = true
        orders.append(.close)
        return true
    }
}
