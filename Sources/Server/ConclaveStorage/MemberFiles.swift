import ConclaveCore
import ConclaveWire

/// The two epochs that an ensemble member stores durably.
package struct StoredEpochs: Equatable, Sendable {
    /// The highest epoch that the server has accepted from a prospective leader.
    package var accepted: Int64
    /// The epoch of the last leader whose history the server has adopted.
    package var current: Int64

    package init(accepted: Int64, current: Int64) {
        self.accepted = accepted
        self.current = current
    }
}

/// The small files beside the logs and snapshots: the epoch files, the member record, the history record, the committed
/// mark and the healing stage. Each epoch file holds one decimal number and is replaced atomically.
package struct MemberFiles<D: Disk> {
    /// The contents of the file `conclave.healing`.
    enum Stage: String {
        case moving = "moving\n"
        case fetching = "fetching\n"
    }

    private let directory: DataDirectory
    private var prepared = PreparedFiles()
    /// The member record, or `nil` for a standalone server.
    private var member: MemberRecord?
    /// This server's id, set only while the member record names another server as the owner of the files.
    private var pendingOwner: Int64?
    /// Whether the data counts as incomplete until a leader has restored it.
    private(set) var isHealing = false

    init(_ directory: DataDirectory) { self.directory = directory }

    /// Returns the server id in the file `myid`, or `nil` if the file does not exist.
    ///
    /// - Throws: `.layout` if the first line is not a number.
    package static func serverID(in dataDirectory: String, on disk: D) throws(StorageError) -> Int64? {
        var volume = Volume(disk: disk)
        return try readNumber(PathText.join(dataDirectory, FileName.serverID), .layout, &volume)
    }

    // MARK: Epochs

    /// Reads both epoch files. A missing file is created from the epoch of the newest transaction.
    ///
    /// - Throws: `.epochs` if the files contradict the log or each other.
    mutating func readEpochs(lastZxid: Zxid, _ volume: inout Volume<D>) throws(StorageError) -> StoredEpochs {
        let logged = Int64(max(lastZxid, .zero).epoch)
        let current = try currentEpoch(lastZxid: lastZxid, &volume)
        var accepted = logged
        if let stored = try readEpoch(FileName.acceptedEpoch, &volume) {
            accepted = stored
        } else {
            accepted = max(logged, current)
            try writeEpoch(accepted, FileName.acceptedEpoch, &volume)
        }
        guard accepted >= current else {
            throw StorageError(
                .epochs, file: directory.snapshotPath(FileName.acceptedEpoch),
                "the accepted epoch, \(accepted), is below the current one, \(current)")
        }
        return StoredEpochs(accepted: accepted, current: current)
    }

    /// Durably records that the server will follow no leader of an earlier epoch.
    mutating func setAcceptedEpoch(_ epoch: Int64, _ volume: inout Volume<D>) throws(StorageError) {
        try writeEpoch(epoch, FileName.acceptedEpoch, &volume)
        try record(syncs: false, &volume) { $0.accepted = epoch }
    }

    /// Durably records that the server has adopted the history of `epoch`. That history must already be synced.
    ///
    /// The member record is synced at the same time, and so are the files that will be replaced next
    /// (``PreparedFiles``).
    ///
    /// - Parameter nextHistory: the record that ``save(_:_:)`` will receive if a quorum adopts the epoch. It may differ
    ///   from the stored record only in its `trail` of epochs.
    mutating func setCurrentEpoch(
        _ epoch: Int64, nextHistory: HistoryRecord?, lastZxid: Zxid, _ volume: inout Volume<D>
    ) throws(StorageError) {
        try record(syncs: false, &volume) { $0.expect(epoch, after: max(lastZxid, .zero)) }
        var files = [(FileName.currentEpoch, Self.text(of: epoch))]
        if member != nil { files.append((FileName.acceptedEpoch, Self.text(of: epoch &+ 1))) }
        if let nextHistory { files.append((FileName.history, nextHistory.bytes)) }
        try prepared.prepare(
            files.map { (directory.snapshotPath($0), $1) },
            syncing: member == nil ? nil : directory.snapshotPath(FileName.member), &volume)
        try writeEpoch(epoch, FileName.currentEpoch, &volume)
        try record(syncs: false, &volume) { $0.current = epoch...epoch }
        try takeOwnership(&volume)
        let mark = try EpochMark.read(in: directory, &volume)
        let isMember = try HistoryRecord.read(in: directory.snapshots, &volume)?.deployment != .onlyVoter
        if case let next = mark.reaching(epoch, asMember: isMember), next != mark {
            try next.publish(in: directory, &volume)
        }
        guard isHealing else { return }
        // The data has been restored, so remove any pending `accept-loss`. It must not apply to a later loss.
        try Decision.acceptLoss.remove(from: directory, &volume)
        try endHealing(&volume)
    }

    func readEpoch(_ name: String, _ volume: inout Volume<D>) throws(StorageError) -> Int64? {
        try Self.readNumber(directory.snapshotPath(name), .epochs, &volume)
    }

    /// Returns 0 if the file is missing or holds no number.
    func readIntactEpoch(_ name: String, _ volume: inout Volume<D>) throws(StorageError) -> Int64 {
        do throws(StorageError) { return min(try readEpoch(name, &volume) ?? 0, Int64(Int32.max)) } catch {
            guard error.isDamage else { throw error }
            return 0
        }
    }

    mutating func writeEpoch(_ epoch: Int64, _ name: String, _ volume: inout Volume<D>) throws(StorageError) {
        try prepared.replace(directory.snapshotPath(name), with: Self.text(of: epoch), &volume)
        try volume.synchronizeDirectory(directory.snapshots)
    }

    // MARK: Member record

    var epochBoundaries: EpochBoundaries { member?.epochBoundaries ?? EpochBoundaries() }

    /// The accepted epoch according to the member record, which may outlive the epoch files.
    var recordedAcceptedEpoch: Int64? { member?.accepted }

    /// Checks the files against the member record. This must run before recovery recreates any missing file.
    mutating func readMember(_ server: Int64, _ volume: inout Volume<D>) throws(StorageError) {
        (member, pendingOwner) = (nil, nil)
        let ofLogs = try MemberRecord.read(in: directory.logs, &volume)
        member =
            directory.logs == directory.snapshots ? ofLogs : try MemberRecord.read(in: directory.snapshots, &volume)
        if let one = ofLogs?.server, let other = member?.server, one != other {
            throw StorageError(
                .corrupt, file: directory.logs,
                "these are the files of server \(one), and \(directory.snapshots) holds those of server \(other)")
        }
        if member == nil, let owner = ofLogs?.server, owner != server {
            throw StorageError(
                .corrupt, file: directory.logs, "these are the files of server \(owner), and this is server \(server)")
        }
        guard let member else { return }
        try LogPairing.checkPresence(directory, &volume)
        let found = StoredEpochs(
            accepted: try readEpoch(FileName.acceptedEpoch, &volume) ?? -1,
            current: try readEpoch(FileName.currentEpoch, &volume) ?? -1)
        guard member.allows(found) else {
            throw StorageError(
                .epochs, file: directory.snapshots,
                "\(FileName.acceptedEpoch) and \(FileName.currentEpoch) held \(member.accepted) and "
                    + "\(member.current.lowerBound); one of them is changed or gone")
        }
    }

    /// Stores the member record for recovered files, and finds out whether a healing is unfinished.
    ///
    /// - Returns: the server that owns the files.
    mutating func establish(_ server: Int64, epochs: StoredEpochs, _ volume: inout Volume<D>) throws(StorageError)
        -> Int64
    {
        // Files copied from another server keep that server as their owner until this server adopts an epoch.
        let owner = epochs.accepted == 0 ? server : member?.server ?? server
        if owner != server { pendingOwner = server }
        let record = MemberRecord(
            server: owner, accepted: epochs.accepted, current: epochs.current...epochs.current,
            epochBoundaries: epochBoundaries)
        for folder in directory.folders { try record.store(in: folder, &volume) }
        member = record
        isHealing = try stage(&volume) != nil
        return owner
    }

    /// Adds epoch boundaries to the member record, before the transactions that follow them are logged.
    mutating func add(_ boundaries: [EpochBoundaries.Boundary], syncs: Bool, _ volume: inout Volume<D>)
        throws(StorageError)
    {
        // Usually `setCurrentEpoch` has already stored the epoch boundary, and no write is needed.
        guard !boundaries.allSatisfy(epochBoundaries.all.contains) else { return }
        try record(syncs: syncs, &volume) { for boundary in boundaries { $0.epochBoundaries.add(boundary) } }
    }

    // MARK: History record and committed mark

    /// Replaces the history record. The caller must sync the snapshot folder.
    ///
    /// - Returns: whether the record had been prepared together with the current epoch.
    mutating func save(_ record: HistoryRecord, _ volume: inout Volume<D>) throws(StorageError) -> Bool {
        try prepared.replace(directory.snapshotPath(FileName.history), with: record.bytes, &volume)
    }

    /// Records that `zxid` is committed. Write errors are ignored, because the ``CommittedMark`` is allowed to lag.
    ///
    /// - Returns: whether the file is new, so that the caller must sync the log folder.
    func noteCommitted(_ zxid: Zxid, _ volume: inout Volume<D>) -> Bool {
        (try? CommittedMark.write(zxid, in: directory.logs, &volume)) == true
    }

    /// Resets the epochs, their boundaries and the committed mark, after all snapshots and logs have been moved away.
    mutating func forgetHistory(_ volume: inout Volume<D>) throws(StorageError) {
        try record(syncs: true, &volume) { $0.epochBoundaries = EpochBoundaries() }
        try CommittedMark.write(.zero, in: directory.logs, &volume)
        try forgetEpochs(&volume)
    }

    /// Durably empties the list of recent epochs before a diverged history is replaced. After a crash, the list would
    /// otherwise vouch for transactions that this server no longer has.
    mutating func forgetEpochs(_ volume: inout Volume<D>) throws(StorageError) {
        guard var record = try HistoryRecord.read(in: directory.snapshots, &volume) else { return }
        record.trail = EpochHistory()
        _ = try save(record, &volume)
        try volume.synchronizeDirectory(directory.snapshots)
    }

    // MARK: Healing stage

    func stage(_ volume: inout Volume<D>) throws(StorageError) -> Stage? {
        try volume.readSmallFile(stagePath).map { Stage(rawValue: String(decoding: $0, as: UTF8.self)) ?? .moving }
    }

    func write(_ stage: Stage, _ volume: inout Volume<D>) throws(StorageError) {
        try volume.publish(Array(stage.rawValue.utf8), as: FileName.healing, in: directory.snapshots)
    }

    /// Marks intact files as incomplete until the next current epoch is stored.
    mutating func beginFetching(_ volume: inout Volume<D>) throws(StorageError) {
        if !isHealing { try write(.fetching, &volume) }
        isHealing = true
    }

    private mutating func endHealing(_ volume: inout Volume<D>) throws(StorageError) {
        isHealing = false
        guard try volume.exists(stagePath) else { return }
        try volume.remove(stagePath)
        try volume.synchronizeDirectory(directory.snapshots)
    }

    // MARK: Private

    private var stagePath: String { directory.snapshotPath(FileName.healing) }

    /// Applies `change` to the member record and writes it. Does nothing if the store has no member record.
    private mutating func record(syncs: Bool, _ volume: inout Volume<D>, _ change: (inout MemberRecord) -> Void)
        throws(StorageError)
    {
        guard var record = member else { return }
        change(&record)
        try record.write(in: directory.snapshots, syncs: syncs, &volume)
        member = record
    }

    /// Records this server as the owner of files that were copied from another server.
    private mutating func takeOwnership(_ volume: inout Volume<D>) throws(StorageError) {
        guard let server = pendingOwner.take() else { return }
        member?.server = server
        for folder in directory.folders { try volume.publish(member?.bytes ?? [], as: FileName.member, in: folder) }
    }

    private mutating func currentEpoch(lastZxid: Zxid, _ volume: inout Volume<D>) throws(StorageError) -> Int64 {
        let logged = Int64(max(lastZxid, .zero).epoch)
        guard let stored = try readEpoch(FileName.currentEpoch, &volume) else {
            try writeEpoch(logged, FileName.currentEpoch, &volume)
            return logged
        }
        guard logged > stored else { return stored }
        // If the temporary epoch file covers the log, the server had adopted that epoch and crashed before the rename.
        guard let pending = try pendingEpoch(&volume), pending >= logged else {
            // The server crashed after syncing the new leader's transactions but before storing the epoch. It never
            // acknowledged them, so it is safe to continue in the old epoch. Claiming the new epoch would not be safe.
            if let accepted = try readEpoch(FileName.acceptedEpoch, &volume), accepted >= logged { return stored }
            throw StorageError(
                .epochs, file: directory.snapshotPath(FileName.currentEpoch),
                "the current epoch is \(stored), but the newest transaction, \(lastZxid), is of epoch \(logged)")
        }
        try record(syncs: true, &volume) { $0.expect(pending, after: lastZxid) }
        try writeEpoch(pending, FileName.currentEpoch, &volume)
        return pending
    }

    /// Returns the epoch in `currentEpoch.tmp`. Returns `nil` if the file is missing, or a failed write left it
    /// unreadable.
    private func pendingEpoch(_ volume: inout Volume<D>) throws(StorageError) -> Int64? {
        do throws(StorageError) {
            return try readEpoch(FileName.currentEpoch + FileName.temporarySuffix, &volume)
        } catch {
            guard error.code == .epochs else { throw error }
            return nil
        }
    }

    private static func text(of epoch: Int64) -> [UInt8] { Array(String(epoch).utf8) }

    /// The decimal number in the first line of a file.
    private static func readNumber(_ path: String, _ code: StorageError.Code, _ volume: inout Volume<D>)
        throws(StorageError) -> Int64?
    {
        guard let bytes = try volume.readSmallFile(path) else { return nil }
        let text = String(decoding: bytes, as: UTF8.self)
        let line = text.split(whereSeparator: \.isNewline).first ?? ""
        let digits = line.drop(while: \.isWhitespace)
        guard let end = digits.lastIndex(where: { !$0.isWhitespace }), let number = Int64(digits[...end]), number >= 0
        else {
            throw StorageError(code, file: path, "expected a number, found \(bytes.isEmpty ? "an empty file" : "text")")
        }
        return number
    }
}
