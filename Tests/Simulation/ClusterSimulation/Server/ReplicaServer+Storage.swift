import ConclaveConsensus
import ConclaveCore
import ConclaveReplica
import ConclaveSimulator
import ConclaveStorage

/// The work of the two storage threads. Which of them runs next is chosen at random.
extension ReplicaServer {
    package mutating func performStorage(world: inout World) {
        let isBackground = orders.isEmpty || !backgroundJobs.isEmpty && world.random.chance(perMille: 500)
        guard let order = isBackground ? backgroundJobs.popFirst() : orders.popFirst() else { return }
        do throws(StorageError) {
            let syncsBefore = slowDisk == nil ? 0 : disk.syncsInSeries
            let report = try perform(order, &world)
            if slowDisk != nil {
                let (syncs, last) = (disk.syncsInSeries - syncsBefore, performer?.store.lastZxid ?? .zero)
                slowDisk?.delay(report, syncs: syncs, isBackground: isBackground, logEndsAt: last, &world)
                tellDelayedReports(&world)
            } else if let report {
                tell(report, &world)
            }
        } catch {
            guard planted == .goesOnAfterDiskError, case .append(let batch) = order else {
                if let disk = performer?.store.disk.disk { stop(error, disk, &world) }
                return
            }
            tell(
                .appended(DurableReceipt(syncedThrough: batch.last?.zxid ?? .zero), isSnapshotDue: false, replay: 0),
                &world)
        }
        work(&world)
    }

    mutating func tellDelayedReports(_ world: inout World) {
        while let report = slowDisk?.takeReport(now: world.now) {
            tell(report, &world)
            work(&world)
        }
    }

    private mutating func tell(_ report: StorageReport, _ world: inout World) {
        observe(report, &world)
        if isUnordered(report) { return }
        switch report {
        case .acceptedEpochSaved, .currentEpochSaved:
            for packet in plantedBugState.heldPackets.take() ?? [] { perform(packet, &world) }
        default: break
        }
        replica?.handle(.stored(report), at: Self.moment(world, planted))
    }

    private mutating func perform(_ order: StorageRequest, _ world: inout World) throws(StorageError) -> StorageReport?
    {
        if let serial = order.neededRoom?.serial, world.random.chance(perMille: cluster.shortagePerMille) {
            return .snapshot(.postponed("the disk counts as full"), serial: serial)
        }
        switch (order, planted) {
        case (.saveAcceptedEpoch(let epoch), .forgetsAcceptedEpoch): return .acceptedEpochSaved(epoch)
        case (.saveCurrentEpoch(let epoch, _), .forgetsCurrentEpoch): return .currentEpochSaved(epoch)
        case (.reload, .skipsTruncation): return try performer?.perform(.reload(truncatingTo: nil))
        case (.receivedSnapshot(.install, let serial), .skipsInstallation):
            _ = try performer?.perform(.snapshot(.abandon, serial: serial))
            return .snapshot(.installed, serial: serial)
        case (.readHistory(let question), .handsOnGaps): return .historyRead(question.link, try gappy(question))
        default:
            guard order.isBackground else { return try performer?.perform(order) }
            passDisk()
            defer { passDisk() }
            return try companion?.perform(order)
        }
    }

    private mutating func passDisk() {
        guard var one = performer.take(), var other = companion.take() else { return }
        swap(&one.store.disk, &other.disk)
        (performer, companion) = (one, other)
    }

    /// The bug: the logs are sent although they have a gap that only a snapshot covers. They are read one epoch at a
    /// time, because the storage would notice a gap between two epochs.
    private mutating func gappy(_ question: LogReadRequest) throws(StorageError) -> [Proposal]? {
        let (ensemble, limitBytes) = (cluster.ensemble(id), cluster.historyBytes)
        return try performer?.store.withSnapshots { snapshots, volume throws(StorageError) -> [Proposal]? in
            if question.isFirst {
                guard let sizes = try snapshots.historySizes(behind: question.after, &volume),
                    ensemble.allowsHistorySync(logBytes: sizes.logBytes, snapshotBytes: sizes.snapshotBytes)
                else { return nil }
            }
            let end = min(question.through, Zxid(epoch: question.after.epoch, counter: .max))
            let part = try snapshots.history(after: question.after, through: end, limitBytes: limitBytes, &volume)
            guard let part, part.count == 1 else { return part }
            for epoch in stride(from: question.after.epoch + 1, through: question.through.epoch, by: 1) {
                let first = Zxid(epoch: epoch, counter: 1)
                guard first <= question.through else { break }
                let next = try snapshots.history(after: first, through: first, limitBytes: limitBytes, &volume)
                if let next, next.first?.zxid == first { return part + next }
            }
            return part
        }
    }
}

extension StorageRequest {
    /// The approximate number of bytes that the request writes or reads.
    var byteCount: Int {
        switch self {
        case .append(let batch): batch.reduce(0) { $0 + $1.body.count }
        case .snapshot(.write(let bytes), _), .receivedSnapshot(.write(let bytes), _): bytes.count
        case .snapshot(.check, _): 16_384
        case .snapshot, .receivedSnapshot, .reload, .beginHealing, .fillHoles, .leaveHistory, .findEntries: 512
        case .saveAcceptedEpoch, .saveCurrentEpoch, .saveHistory, .noteCommitted: 16
        case .readHistory, .purge, .rollLog, .close: 0
        }
    }

    /// Whether the request has to wait for the disk itself.
    var syncs: Bool {
        switch self {
        case .snapshot(.write, _), .receivedSnapshot(.write, _), .snapshot(.check, _), .rollLog, .noteCommitted: false
        default: true
        }
    }
}
