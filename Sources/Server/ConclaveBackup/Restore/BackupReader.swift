import ConclaveCore
import ConclaveReplica
import ConclaveStorage
import ConclaveTree

/// Reconstructs past states from a backup. It modifies nothing and may run while the backup is being extended.
package struct BackupReader<D: Disk> {
    package let catalog: BackupCatalog
    private var folder: BackupFolder<D>
    private let checksDigests: Bool

    package init(_ folder: BackupFolder<D>, checksDigests: Bool = true) throws(StorageError) {
        var folder = folder
        catalog = try folder.catalog()
        self.folder = folder
        self.checksDigests = checksDigests
    }

    /// Verifies the backup by replaying all of it.
    /// - Returns: the number of transactions read, and the first error in each part.
    package mutating func verify() -> (transactions: Int, damage: [StorageError]) {
        var (count, damage) = (0, [StorageError]())
        do { _ = try folder.record() } catch { damage.append(error) }
        for part in catalog.parts {
            do throws(StorageError) {
                var state = try ReplayedState(part, in: &folder, checksDigests: checksDigests)
                try state.replay(part, in: &folder) { _ in
                    count += 1
                    return true
                }
            } catch { damage.append(error) }
        }
        return (count, damage)
    }

    /// Builds the state from which servers start after a restore. The caller must durably store the report's `record`
    /// before giving the state to any server.
    ///
    /// Cost: reads the backup from the restore point to its end, to find the sequence numbers and ids that were issued
    /// later.
    /// - Throws: `.gap` if the backup does not contain the restore point, or does not know that it is committed.
    package mutating func restore(_ order: RestoreOptions) throws(StorageError) -> (TreeSnapshot, RestoreReport) {
        let (index, state) = try find(order)
        var report = RestoreReport()
        (report.moment, report.digest) = (state.zxid, state.tree.digest)
        report.timeMilliseconds = state.last?.timeMilliseconds ?? catalog.parts[index].sinceMilliseconds
        report.record = try folder.record()
        let known = max(order.above, catalog.parts.last?.end ?? .zero)
        report.record.epoch = max(report.record.epoch, Int64(known.epoch)) + RestoreOptions.epochMargin
        report.record.margin += order.margin
        guard report.record.epoch < Int64(Int32.max) - RestoreOptions.epochMargin else {
            throw StorageError(.epochs, file: folder.path, "there are too few epochs left above \(known)")
        }
        // Use counter 1, because a leader treats counter 0 as the unchanged final state of the previous epoch.
        report.zxid = Zxid(epoch: UInt32(report.record.epoch), counter: 1)
        let numbers = try numbers(from: state, in: index, order, &report)
        var rewriter = RestoreRewriter(state.tree, report)
        rewriter.endSessions()
        rewriter.advanceNumbers(numbers, idPaths: order.idPaths)
        return rewriter.finish()
    }

    private mutating func find(_ order: RestoreOptions) throws(StorageError) -> (part: Int, ReplayedState) {
        let path = folder.path
        func lacks(_ reason: String) -> StorageError { StorageError(.gap, file: path, reason) }
        var (zxid, time): (Zxid?, Int64) = (nil, .max)
        switch order.moment {
        case .zxid(let wanted): zxid = wanted
        case .time(let wanted): time = wanted
        case .latest:
            guard let last = catalog.parts.last else { throw lacks("the backup is empty") }
            zxid = order.takesUnconfirmed ? last.end : catalog.newestCommitted ?? last.end
        }
        let index = catalog.parts.lastIndex { part in
            if let zxid { return part.start <= zxid && zxid <= part.end }
            return part.sinceMilliseconds <= time && time <= part.untilMilliseconds
        }
        guard let index else { throw lacks("the backup does not have this moment") }
        var part = catalog.parts[index]
        var state = try ReplayedState(part, in: &folder, checksDigests: checksDigests)
        // Stop reading at the restore point, because later entries may be corrupt.
        part.end = zxid ?? part.end
        try state.replay(part, in: &folder) { $0.header.zxid <= part.end && $0.header.timeMilliseconds <= time }
        if let zxid, zxid != state.zxid {
            throw lacks("the history has no transaction \(zxid); the previous transaction is \(state.zxid)")
        }
        let isCommitted = catalog.parts.contains { $0.start <= state.zxid && state.zxid <= $0.committed }
        guard isCommitted || order.takesUnconfirmed else { throw lacks("\(state.zxid) is not known to be committed") }
        return (index, state)
    }

    private mutating func numbers(
        from moment: ReplayedState, in index: Int, _ order: RestoreOptions, _ report: inout RestoreReport
    ) throws(StorageError) -> HighWaterMarks {
        var numbers = HighWaterMarks(at: moment.tree)
        var state = moment
        for part in catalog.parts[index...] {
            do throws(StorageError) {
                if state.zxid < part.start {
                    numbers.noteEnd(state.tree)
                    state = try ReplayedState(part, in: &folder, checksDigests: checksDigests)
                    numbers.noteStart(state.tree)
                }
                try state.replay(part, in: &folder) {
                    numbers.note($0.change)
                    return true
                }
            } catch {
                guard order.skipsDamage else {
                    throw StorageError(
                        error.code, file: error.file, offset: error.offset,
                        error.message
                            + ". The restore point itself is intact, but not all later numbers are known (--skip-damage)"
                    )
                }
                report.damage.append(error)
            }
        }
        numbers.noteEnd(state.tree)
        return numbers
    }
}
