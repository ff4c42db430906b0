import ConclaveCore
import ConclaveWire

/// The metadata that a data directory holds about its transaction history.
package struct StoredLineage: Sendable {
    package var record: HistoryRecord?
    /// The highest zxid that is known to be committed; see ``CommittedMark``.
    package var committed = Zxid.zero
    /// The random seed for new history ids.
    package var seed: UInt64 = 0
    /// Whether a digest in the logs differed from the tree's digest during replay.
    package var hadWrongDigest = false
    private var directory = DataDirectory(dataDirectory: ".", logDirectory: ".")

    package init() {}

    init<D: Disk>(in directory: DataDirectory, seed: UInt64, _ volume: inout Volume<D>) throws(StorageError) {
        (self.directory, self.seed) = (directory, seed ^ 0x6C69_6E65_6167_65)
        record = try HistoryRecord.read(in: directory.snapshots, &volume)
        committed = try CommittedMark.read(in: directory.logs, &volume)
    }

    /// The folders that preserve data replaced by a leader, as text for messages.
    package var keptIn: String { directory.folders.map(DataDirectory.replaced).joined(separator: " and ") }

    /// The shell command with which the operator makes a decision about this data directory.
    package func command(_ decision: Decision) -> String { decision.command(for: directory) }
}

extension Store {
    /// Recovers a standalone server; call it instead of ``recover(into:)``. Assigns a history id if there is none.
    ///
    /// - Throws: recovery errors, and also if the files belong to a member of an ensemble with several voters, or if
    ///   the log folder of the previous run is missing.
    package mutating func recoverStandalone(into target: inout some RecoveryTarget) throws(StorageError) -> MemberData {
        try begin(in: .closed)
        do throws(StorageError) {
            try directory.prepare(&volume)
            var data = MemberData()
            data.lineage = try StoredLineage(in: directory, seed: options.seed, &volume)
            let found = data.lineage.record
            let hasLost = try loadAlone(&data, into: &target)
            var random = SeededRandom(seed: data.lineage.seed)
            let kept = found?.deployment == .ensemble || data.recovered.isNew || hasLost ? nil : found?.claim.settledID
            let epoch = max(Int64(max(lastZxid, .zero).epoch), (try? readEpoch(FileName.currentEpoch)) ?? 0)
            var record = HistoryRecord(
                .settled(kept ?? HistoryID(random: random.next())), .alone, epoch: epoch, met: found?.met ?? [])
            if !data.recovered.isNew { record.ancestors = found?.ancestors ?? [] }
            if record != found { try record.publish(in: directory.snapshots, &volume) }
            if kept == nil, let member = try MemberRecord.read(in: directory.snapshots, &volume) {
                data.recovered.warnings.append(
                    "\(directory.snapshots) holds the files of server \(member.server) of an ensemble; they begin a history "
                        + "of their own now, so the server cannot rejoin that ensemble")
            }
            try Decision.acceptLoss.remove(from: directory, &volume)
            (data.lineage.record, data.lineage.seed) = (record, random.next())
            return data
        } catch { throw fail(error) }
    }

    /// - Returns: whether the files were damaged, and the operator has accepted the loss.
    private mutating func loadAlone(_ data: inout MemberData, into target: inout some RecoveryTarget)
        throws(StorageError) -> Bool
    {
        let untouched = try Decision.acceptLoss.isPending(in: directory, &volume) ? target : nil
        do throws(StorageError) {
            if let found = data.lineage.record, try !directory.snapshotFiles(&volume).isEmpty {
                try checkMayRunStandalone(on: found)
            }
            data.recovered = try load(into: &target)
            return false
        } catch {
            guard let untouched, error.isDamage else { throw error }
            try truncateBeforeDamage(writesEpochs: try volume.exists(directory.snapshotPath(FileName.currentEpoch)))
            target = untouched
            data.recovered = try load(into: &target)
            data.recovered.warnings.append("the operator has accepted a loss: the history now ends at \(lastZxid)")
            return true
        }
    }

    private mutating func checkMayRunStandalone(on record: HistoryRecord) throws(StorageError) {
        if record.deployment == .ensemble, try volume.exists(directory.snapshotPath(FileName.currentEpoch)),
            (try? readEpoch(FileName.currentEpoch)) != 0
        {
            throw missingVotersError
        }
        if record.deployment == .alone, try !volume.exists(directory.confirmedPath),
            try directory.logFiles(&volume).isEmpty
        {
            throw StorageError(
                .missing, file: directory.logs, "all logs are gone, and \(FileName.confirmed) with them",
                advice:
                    "Mount the volume of the logs, and check dataLogDir; or, to lose all that is not in a snapshot, run: "
                    + Decision.acceptLoss.command(for: directory))
        }
    }

    /// Throws if the data comes from an ensemble with several voters. Call it after ``recover(member:into:)`` when the
    /// operator's configuration lists no other voter.
    package func checkMayVoteAlone(with data: MemberData) throws(StorageError) {
        // A server that was restored from a backup has an empty `met` list and may vote alone.
        guard let record = data.lineage.record, record.deployment == .ensemble, record.met != [],
            data.epochs.current > 0
        else { return }
        throw missingVotersError
    }

    private var missingVotersError: StorageError {
        StorageError(
            .layout, file: directory.snapshots,
            "these are the files of a member of an ensemble, and the configuration lists no other voter",
            advice: "Put the server.N lines back; or, to continue alone permanently, stop the other members and run: "
                + Decision.continueAlone.command(for: directory))
    }

    /// Stores the history record. It is durable on return, unless ``setCurrentEpoch(_:nextHistory:)`` prepared it in
    /// advance. A prepared record only extends the list of epochs, and becomes durable with the next transaction.
    package mutating func save(_ record: HistoryRecord) throws(StorageError) {
        try begin(in: nil)
        do throws(StorageError) {
            let isPrepared = try prepared.replace(directory.snapshotPath(FileName.history), with: record.bytes, &volume)
            guard isPrepared, options.forceSync else { return try volume.synchronizeDirectory(directory.snapshots) }
            log.synchronizeWithNextBatch(directory.snapshots)
        } catch { throw fail(error) }
    }

    /// Records that `zxid` is committed. Write errors are ignored, because the ``CommittedMark`` is allowed to lag.
    package mutating func noteCommitted(_ zxid: Zxid) throws(StorageError) {
        try begin(in: nil)
        let isNew = try? CommittedMark.write(zxid, in: directory.logs, &volume)
        if isNew == true { log.synchronizeWithNextBatch(directory.logs) }
    }
}
