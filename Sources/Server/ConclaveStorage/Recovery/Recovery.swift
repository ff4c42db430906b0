import ConclaveCore

/// Recovers a data directory and returns an open ``Store``. It runs at the start, and again after a truncation and
/// during healing. A value opens one store; after an error, further calls throw `.stopped`.
///
/// An ensemble member starts even with corrupt files, because other servers can restore its data.
///
/// ```
/// damaged ─ beginHealing ─▶ files set aside ─▶ fetching ─ setCurrentEpoch ─▶ whole
///    ├───── fill: repair the logs with other servers' entries ──────────────▶ whole
///    └───── the operator accepts the loss: truncate before the damage ──────▶ whole
/// ```
package struct Recovery<D: Disk> {
    /// The state as recovery has left it. A store that recovers again takes it back after an error.
    private(set) var parts: StoreParts<D>
    private var loader: DataLoader<D>
    /// This server's id, set only while its files are damaged.
    private var damagedServer: Int64?
    private var hasOpened = false
    private var latch = FailureLatch()

    private var directory: DataDirectory { parts.directory }
    private var options: StorageOptions { parts.options }

    /// - Parameters:
    ///   - dataDirectory: the directory that contains `myid` and the snapshot folder ("dataDir").
    ///   - logDirectory: the directory that contains the log folder ("dataLogDir"). It may equal `dataDirectory`.
    package init(disk: D, dataDirectory: String, logDirectory: String, options: StorageOptions = StorageOptions()) {
        let directory = DataDirectory(dataDirectory: dataDirectory, logDirectory: logDirectory)
        self.init(StoreParts(disk: disk, directory: directory, options: options))
    }

    /// Continues with the parts of a store that has closed its files.
    init(_ parts: StoreParts<D>) {
        self.parts = parts
        loader = DataLoader(parts.directory, parts.options)
    }

    /// The disk as recovery has left it, for tests.
    package var disk: D { parts.volume.disk }

    // MARK: Opening a store

    /// Loads the snapshot and the logs into `target`, without the checks for a member or a standalone server.
    ///
    /// - Throws: in the cases that ``DataLoader`` refuses.
    package mutating func open(into target: inout some RecoveryTarget) throws(StorageError) -> (
        store: Store<D>, recovered: Recovered
    ) {
        try opening { recovery throws(StorageError) in try recovery.load(into: &target) }
    }

    /// Recovers a standalone server, and assigns a cluster id if there is none.
    ///
    /// - Parameter leavesEnsemble: whether a member continues alone. The caller then assigns the cluster id.
    /// - Throws: recovery errors, and also if the log folder of the previous run is missing.
    package mutating func openStandalone(into target: inout some RecoveryTarget, leavesEnsemble: Bool = false)
        throws(StorageError) -> (store: Store<D>, found: MemberData)
    {
        try opening { recovery throws(StorageError) in
            try recovery.recoverStandalone(into: &target, leavesEnsemble: leavesEnsemble)
        }
    }

    /// Recovers an ensemble member and reads its epochs. If the files are corrupt, the result says so, `target` is
    /// unchanged, and the store can only be healed.
    ///
    /// - Throws: only errors other than corruption, such as a failing disk or files in the wrong folder.
    package mutating func open(member server: Int64, into target: inout some RecoveryTarget) throws(StorageError) -> (
        store: Store<D>, found: MemberData
    ) {
        try opening { recovery throws(StorageError) in try recovery.recover(member: server, into: &target) }
    }

    /// Writes the entries into the holes of a damaged member's logs, and recovers again.
    mutating func open(
        member server: Int64, filling holes: [LogHole], with entries: [Zxid: [UInt8]],
        into target: inout some RecoveryTarget
    ) throws(StorageError) -> (store: Store<D>, found: MemberData) {
        let repair = HoleRepair<D>(directory: directory, options: options)
        return try opening { recovery throws(StorageError) in
            try repair.fill(holes, with: entries, &recovery.parts.volume)
            return try recovery.examine(server, into: &target)
        }
    }

    /// Moves a damaged member's files aside, and opens an empty store that waits for a leader's data.
    mutating func openEmpty(member server: Int64) throws(StorageError) -> Store<D> {
        try opening { recovery throws(StorageError) in try recovery.startOver(server) }.0
    }

    /// Sets a member's history aside, if it has any, and opens an empty store that waits for another history.
    ///
    /// - Returns: the store, and the folders that keep the old files.
    mutating func openWithoutHistory(member server: Int64, hasFiles: Bool, into target: inout some RecoveryTarget)
        throws(StorageError) -> (store: Store<D>, keptIn: String?)
    {
        let exchange = HistoryExchange<D>(directory: directory)
        return try opening { recovery throws(StorageError) in
            var keptIn: String?
            if hasFiles {
                try exchange.stage([], as: FileName.givenUp, &recovery.parts.volume)
                keptIn = try exchange.begin(&recovery.parts.volume)
                try exchange.complete(&recovery.parts.volume)
                recovery.parts.snapshots.forgetVerified()
            }
            try recovery.examineWithSnapshot(server, into: &target)
            return keptIn
        }
    }

    private mutating func opening<Found>(_ recover: (inout Self) throws(StorageError) -> Found) throws(StorageError)
        -> (Store<D>, Found)
    {
        try latch.check()
        guard !hasOpened else { throw StorageError(.misuse, "this recovery has already opened a store") }
        do throws(StorageError) {
            let found = try recover(&self)
            hasOpened = true
            return (Store(parts, damagedServer: damagedServer), found)
        } catch {
            parts.closeMark()
            throw latch.record(error)
        }
    }

    // MARK: Members and the operator's decisions

    private mutating func recover(member server: Int64, into target: inout some RecoveryTarget) throws(StorageError)
        -> MemberData
    {
        try directory.prepare(&parts.volume)
        let acceptsLoss = try Decision.acceptLoss.isPending(in: directory, &parts.volume)
        let isFounder = try parts.volume.exists(PathText.join(directory.logRoot, FileName.initialize))
        if try parts.member.stage(&parts.volume) == .moving { try moveAside() }
        var data = try examine(server, into: &target)
        // The server stays empty instead of whole, so that it casts no vote for a copy that lacks acknowledged writes.
        if acceptsLoss, data.soundness == .blank { data = try examineWithSnapshot(server, into: &target) }
        if case let mark = directory.snapshotPath(FileName.givenUp), try parts.volume.exists(mark) {
            data.needsHistory = !acceptsLoss && data.epochs.current == 0 && parts.lastZxid <= .zero
            if !data.needsHistory { try parts.volume.remove(mark) }
            // A promise to a recovered member does not tie this server to a history of which it has nothing.
            if data.needsHistory, data.soundness == .whole { data.soundness = .empty }
        }
        data.isFounder = isFounder && data.soundness == .empty && !data.needsHistory
        data.history = try StoredHistory(in: directory, seed: options.seed, &parts.volume)
        return data
    }

    /// Loads a member's files, which must not be damaged. A directory without any snapshot gets an empty one first.
    @discardableResult
    private mutating func examineWithSnapshot(_ server: Int64, into target: inout some RecoveryTarget)
        throws(StorageError) -> MemberData
    {
        parts.closeMark()
        if try directory.snapshotFiles(&parts.volume).isEmpty { try loader.publishEmptySnapshot(&parts.volume) }
        let data = try examine(server, into: &target)
        if case .damaged(let error, _) = data.soundness { throw error }
        return data
    }

    // MARK: Standalone servers

    private mutating func recoverStandalone(into target: inout some RecoveryTarget, leavesEnsemble: Bool)
        throws(StorageError) -> MemberData
    {
        try directory.prepare(&parts.volume)
        var data = MemberData()
        data.history = try StoredHistory(in: directory, seed: options.seed, &parts.volume)
        let found = data.history.record
        if found?.deployment == .alone, try !directory.snapshotFiles(&parts.volume).isEmpty {
            try LogPairing.checkPresence(directory, &parts.volume)
        }
        data.recovered = try load(into: &target)
        guard !leavesEnsemble else { return data }
        var random = SeededRandom(seed: data.history.seed)
        let kept = found?.deployment == .ensemble || data.recovered.isNew ? nil : found?.claim.settledID
        // The record's epoch is ahead of the log until the first transaction after a ``FirstEpoch``.
        let epoch = max(
            Int64(max(parts.lastZxid, .zero).epoch), kept != nil && found?.deployment == .alone ? found?.epoch ?? 0 : 0,
            try parts.member.readIntactEpoch(FileName.currentEpoch, &parts.volume))
        var record = HistoryRecord(
            .settled(kept ?? ClusterID(random: random.next())), .alone, epoch: epoch, met: found?.met ?? [])
        if !data.recovered.isNew { record.ancestors = found?.ancestors ?? [] }
        if kept != nil { record.fork = found?.fork }
        record.isBegunByServer = data.recovered.isNew || kept != nil && found?.isBegunByServer == true
        if record != found { try record.publish(in: directory.snapshots, &parts.volume) }
        if kept == nil, let member = try MemberRecord.read(in: directory.snapshots, &parts.volume) {
            data.recovered.warnings.append(
                "\(directory.snapshots) holds the files of server \(member.server) of an ensemble; they begin a history "
                    + "of their own now, so the server cannot rejoin that ensemble")
        }
        (data.history.record, data.history.seed) = (record, random.next())
        return data
    }

    // MARK: Loading and healing

    private mutating func load(into target: inout some RecoveryTarget) throws(StorageError) -> Recovered {
        let recovered = try loader.load(into: &target, parts.member, &parts.volume)
        if let name = recovered.snapshot { parts.snapshots.noteVerified(name) }
        parts.lastZxid = recovered.lastZxid
        parts.mark = try ConfirmedMark.establish(max(recovered.lastZxid, .zero), directory, &parts.volume)
        try LogPairing.update(
            directory, path: options.absoluteLogDirectory ?? directory.logRoot,
            dataPath: options.absoluteDataDirectory ?? directory.root, seed: options.seed, &parts.volume)
        parts.schedule.reset()
        // Count the replayed transactions towards the next snapshot, so that repeated crashes do not make the replay
        // ever longer.
        parts.schedule.appended(recovered.replayed, bytes: 0)
        return recovered
    }

    /// Loads a member's files, and reports damage in the result instead of throwing it.
    private mutating func examine(_ server: Int64, into target: inout some RecoveryTarget) throws(StorageError)
        -> MemberData
    {
        var data = MemberData()
        let untouched = target
        (loader, damagedServer) = (DataLoader(directory, options), nil)
        do throws(StorageError) {
            try parts.member.readMember(server, &parts.volume)
            data.recovered = try load(into: &target)
            data.epochs = try parts.member.readEpochs(lastZxid: parts.lastZxid, &parts.volume)
        } catch {
            guard error.isDamage else { throw error }
            if let unreadable = loader.unreadable { throw unreadable }
            parts.closeMark()
            parts.snapshots.forgetVerified()
            (target, data, damagedServer) = (untouched, MemberData(), server)
            data.soundness = .damaged(error, holes: try findHoles())
            return data
        }
        let owner = try parts.member.establish(server, epochs: data.epochs, &parts.volume)
        if parts.member.isHealing {
            data.soundness = .fetching
        } else if data.recovered.isBlank {
            data.soundness = .blank
        } else if data.epochs.accepted == 0, parts.lastZxid == .zero {
            data.soundness = .empty
        } else if owner != server {
            data.soundness = .borrowed(from: owner)
        }
        return data
    }

    private mutating func findHoles() throws(StorageError) -> [LogHole] {
        guard let base = loader.loadedSnapshot else { return [] }
        let repair = HoleRepair<D>(directory: directory, options: options)
        return try repair.findHoles(after: base, parts.member.epochBoundaries, &parts.volume)
    }

    private mutating func startOver(_ server: Int64) throws(StorageError) {
        try DamagedFiles(directory: directory).clearAside(&parts.volume)
        try parts.member.write(.moving, &parts.volume)
        try moveAside()
        var nothing = NoTarget()
        if case .damaged(let error, _) = try examine(server, into: &nothing).soundness { throw error }
    }

    private mutating func moveAside() throws(StorageError) {
        try DamagedFiles(directory: directory).moveAside(&parts.volume)
        try parts.member.write(.fetching, &parts.volume)
    }
}
