import ConclaveCore

/// A data directory before its store is opened: what its files say, and the changes with which the operator's
/// decisions are carried out. `DataOpener` in ConclaveStartup decides which changes to make.
package struct StoppedDirectory<D: Disk> {
    private let directory: DataDirectory
    private let options: StorageOptions
    private var volume: Volume<D>

    private var exchange: HistoryExchange<D> { HistoryExchange(directory: directory) }

    package init(disk: D, dataDirectory: String, logDirectory: String, options: StorageOptions = StorageOptions()) {
        directory = DataDirectory(dataDirectory: dataDirectory, logDirectory: logDirectory)
        self.options = options
        volume = Volume(disk: disk)
    }

    package var disk: D {
        get { volume.disk }
        set { volume.disk = newValue }
    }

    /// A recovery of the directory as it is now.
    package var recovery: Recovery<D> { Recovery(StoreParts(disk: disk, directory: directory, options: options)) }

    // MARK: Reading, which changes no file

    package mutating func pendingDecisions() throws(StorageError) -> [PendingDecisions<D>.Pending] {
        var decisions = PendingDecisions(directory, volume)
        defer { disk = decisions.disk }
        return try decisions.all()
    }

    package mutating func history() throws(StorageError) -> StoredHistory {
        try StoredHistory(in: directory, seed: options.seed, &volume)
    }

    package mutating func currentEpoch() throws(StorageError) -> Int64 {
        try MemberFiles<D>(directory).readIntactEpoch(FileName.currentEpoch, &volume)
    }

    /// The highest epoch that the server has promised or adopted with the present files.
    package mutating func highestStoredEpoch() throws(StorageError) -> Int64 {
        try max(MemberFiles<D>(directory).readIntactEpoch(FileName.acceptedEpoch, &volume), currentEpoch())
    }

    /// Whether a server has ever led or followed in this directory, even if its data has since been set aside.
    package mutating func hasJoined() throws(StorageError) -> Bool {
        // An epoch that cannot be parsed may belong to a history, so it counts.
        let epoch = try volume.readSmallFile(directory.snapshotPath(FileName.currentEpoch))
        if let epoch, epoch != Array("0".utf8) { return true }
        return try history().mark.hasJoined
    }

    /// The id of the server that has written the files, or `nil` if they do not record it.
    package mutating func owner() throws(StorageError) -> Int64? {
        try MemberRecord.read(in: directory.snapshots, &volume)?.server
    }

    /// The epoch of the files if they are still as a restore or `recover` has written them, and otherwise `nil`.
    package mutating func restoredEpoch() throws(StorageError) -> Int64? {
        guard let record = try history().record, record.deployment != .alone, record.epoch > 0,
            case let first = Zxid(epoch: UInt32(clamping: record.epoch), counter: 1),
            try directory.snapshotFiles(&volume).first?.zxid == first, try currentEpoch() <= record.epoch,
            try directory.logFiles(&volume).last?.epoch != first.epoch
        else { return nil }
        return record.epoch
    }

    /// The history of the files if they are still as a restore has written them, and otherwise `nil`.
    package mutating func restoredHistory() throws(StorageError) -> ClusterID? {
        guard try restoredEpoch() != nil, let record = try history().record, record.fork == nil else { return nil }
        return record.claim.id
    }

    /// The highest epoch that the name or the contents of any file mention.
    package mutating func highestEpoch() throws(StorageError) -> Int64 {
        let history = try history()
        let zxids = try directory.snapshotFiles(&volume).map(\.zxid) + directory.logFiles(&volume) + [history.proven]
        var epochs = zxids.map { Int64(max($0, .zero).epoch) }
        epochs += [history.mark.highest, history.record?.epoch ?? 0, history.record?.rivalEpoch ?? 0]
        epochs.append(try MemberRecord.read(in: directory.snapshots, &volume)?.accepted ?? 0)
        return epochs.reduce(try highestStoredEpoch(), max)
    }

    /// Loads the newest intact snapshot and the intact transactions that follow it. The result has the zxid -1 if no
    /// snapshot is intact.
    ///
    /// - Throws: `.layout` for another directory's logs.
    package mutating func loadIntactPart(into target: inout some RecoveryTarget) throws(StorageError) -> MemberData {
        _ = try missingLogs()
        var (data, loader) = (MemberData(), DataLoader<D>(directory, options))
        let boundaries = try MemberRecord.read(in: directory.snapshots, &volume)?.epochBoundaries ?? EpochBoundaries()
        let salvage = Salvage<D>(directory: directory, options: options)
        if try volume.exists(directory.snapshots),
            let part = try salvage.intactPrefix(into: &target, &loader, boundaries, &volume)
        {
            (data.recovered.lastZxid, data.lastIntactWrite) = (part.end, .init(part.end, at: part.time))
        }
        let current = try currentEpoch()
        (data.epochs, data.history) = (StoredEpochs(accepted: current, current: current), try history())
        return data
    }

    /// Returns why `accept-loss` must not be carried out, or `nil` if no data is left that `recover` could keep. Only
    /// a recovery skips the IDs and sequence numbers that the lost writes have used.
    package mutating func objectionToAcceptingLoss() throws(StorageError) -> StorageError? {
        guard try !pendingDecisions().contains(where: { $0.decision == .giveUp && $0.objection == nil }) else {
            return nil
        }
        return try dataLeft()
    }

    /// Returns the finding that `recover` could keep data here, or `nil` if it could not.
    package mutating func dataLeft() throws(StorageError) -> StorageError? {
        var nothing = NoTarget()
        guard let last = try loadIntactPart(into: &nothing).lastIntactWrite, last.zxid > .zero else { return nil }
        return StorageError(
            .misuse, "accept-loss is for a server without data, and this one has intact data (\(last))",
            advice: "To go on with that data and repeat no ID, run: conclave data recover "
                + PathText.quoted(directory.root))
    }

    /// Returns the finding that the volume of the logs is lost or not mounted, or `nil` if it is there.
    package mutating func missingLogs() throws(StorageError) -> StorageError? {
        do throws(StorageError) { try LogPairing.check(directory, &volume) } catch {
            guard error.isDamage else { throw error }
            return error
        }
        return nil
    }

    /// The path of a snapshot or log with transactions from an epoch that no ``FirstEpoch`` has preceded.
    package mutating func fileOfLowEpoch() throws(StorageError) -> String? {
        let isLow = { (zxid: Zxid) in zxid > .zero && zxid.epoch < FirstEpoch.margin }
        if let log = try directory.logFiles(&volume).first(where: isLow) { return directory.logPath(log) }
        return try directory.snapshotFiles(&volume).first { isLow($0.zxid) }.map { directory.snapshotPath($0.name) }
    }

    /// Throws if the logs are not where the directory has recorded them, but are still in the recorded place.
    package mutating func checkLogs() throws(StorageError) {
        guard let pairing = try LogPairing.read(in: directory, &volume),
            try pairing.isCurrent(
                in: DataDirectory(dataDirectory: directory.root, logDirectory: pairing.path), &volume),
            try !pairing.isCurrent(in: directory, &volume), try directory.logFiles(&volume).isEmpty
        else { return }
        throw StorageError(
            .layout, file: directory.logs, "no log is here; the logs of \(directory.root) are in \(pairing.path)"
        ).advising(.nameLogDirectory)
    }

    /// Whether the file `initialize` allows the server to begin with an empty tree.
    package mutating func isFounder() throws(StorageError) -> Bool {
        try volume.exists(PathText.join(directory.logRoot, FileName.initialize))
    }

    // MARK: Changes

    package mutating func markAsFounder() throws(StorageError) {
        try volume.publish([], as: FileName.initialize, in: directory.logRoot)
    }

    /// Creates the folders, and completes a decision that a crash has interrupted.
    /// - Returns: whether there was such a decision.
    package mutating func prepare() throws(StorageError) -> Bool {
        try directory.prepare(&volume)
        let isInterrupted = try exchange.isInterrupted(&volume)
        try exchange.complete(&volume)
        try exchange.discardStaged(&volume)
        return isInterrupted
    }

    package mutating func remove(_ decision: Decision) throws(StorageError) {
        try decision.remove(from: directory, &volume)
    }

    /// Removes files from `dataDir`, if they exist.
    package mutating func remove(paths: [String]) throws(StorageError) {
        for path in paths where try volume.exists(path) { try volume.remove(path) }
        try volume.synchronizeDirectory(directory.root)
    }

    package mutating func save(_ mark: EpochMark) throws(StorageError) { try mark.publish(in: directory, &volume) }

    package mutating func save(_ record: HistoryRecord) throws(StorageError) {
        try record.publish(in: directory.snapshots, &volume)
    }

    /// Raises the epoch files that a standalone server has from its time as a member, so that they cover its log.
    package mutating func raiseEpochFiles(to epoch: Int64) throws(StorageError) {
        var member = MemberFiles<D>(directory)
        for name in [FileName.acceptedEpoch, FileName.currentEpoch]
        where try volume.exists(directory.snapshotPath(name)) {
            if try member.readIntactEpoch(name, &volume) < epoch { try member.writeEpoch(epoch, name, &volume) }
        }
    }

    /// Sets the history aside, so that the directory is empty.
    ///
    /// - Parameters:
    ///   - awaitsHistory: whether the server must get its next history from another server.
    ///   - tookEffect: receives the folders that keep the old files, as soon as no crash can undo the change.
    package mutating func setAside(awaitsHistory: Bool, tookEffect: (String) -> Void) throws(StorageError) {
        if awaitsHistory { try exchange.stage([], as: FileName.givenUp, &volume) }
        tookEffect(try exchange.begin(&volume))
        try exchange.complete(&volume)
    }

    /// Sets the history aside, and begins another one with `snapshot`.
    ///
    /// - Parameter tookEffect: receives the folders that keep the old files, as soon as no crash can undo the change.
    package mutating func replace(
        with snapshot: some SnapshotBody, _ record: HistoryRecord, tookEffect: (String) -> Void
    )
        throws(StorageError)
    {
        try exchange.stage(snapshot, &volume)
        try exchange.stage(record.bytes, as: FileName.history, &volume)
        // Backups take a directory with epoch files for a member's. A member derives missing ones from the snapshot.
        if record.deployment == .ensemble {
            for name in [FileName.acceptedEpoch, FileName.currentEpoch] {
                try exchange.stage(Array("\(record.epoch)".utf8), as: name, &volume)
            }
        }
        try setAside(awaitsHistory: false, tookEffect: tookEffect)
    }
}
