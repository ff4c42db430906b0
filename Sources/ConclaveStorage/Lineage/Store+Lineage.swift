import ConclaveCore
import ConclaveWire

/// What a data directory tells of its history besides the transactions.
package struct StoredLineage: Sendable {
    package var record: HistoryRecord?
    /// See ``CommittedMark``.
    package var committed = Zxid.zero
    /// Where new ids come from.
    package var seed: UInt64 = 0
    /// A digest in the logs was not that of the tree.
    package var hadWrongDigest = false
    /// Of snapshots and logs.
    fileprivate var folders: [String] = []

    package init() {}

    /// Where what a leader replaces is kept.
    package var keptIn: String { folders.map(DataDirectory.replaced).joined(separator: " and ") }

    /// The command with which a person gives a history up.
    package func commandToGiveUp(_ id: HistoryID) -> String {
        folders.map { "mv \(PathText.quoted($0)) \(PathText.quoted("\($0).\(id)"))" }.joined(separator: " && ")
    }
}

extension Store {
    /// Takes the place of ``recover(into:)`` for a standalone server, and gives a history without an id one.
    ///
    /// - Throws: also if the files are those of one voter among several, or the folder of logs is not the one of the last run.
    package mutating func recoverAlone(into target: inout some RecoveryTarget) throws(StorageError) -> MemberData {
        try begin(in: .closed)
        do throws(StorageError) {
            try directory.prepare(&volume)
            let found = try HistoryRecord.read(in: directory.snapshots, &volume)
            if let found, try !directory.snapshotFiles(&volume).isEmpty { try refuseToStandAlone(on: found) }
            var data = MemberData()
            data.recovered = try load(into: &target)
            data.lineage = try lineage(nil)
            var random = SeededRandom(seed: data.lineage.seed)
            let kept = found?.company == .ensemble || data.recovered.isNew ? nil : found?.claim.settledID
            let epoch = max(Int64(max(lastZxid, .zero).epoch), (try? readEpoch(FileName.currentEpoch)) ?? 0)
            let record = HistoryRecord(
                .settled(kept ?? HistoryID(random: random.next())), .alone, epoch: epoch, met: found?.met ?? [])
            if record != found { try record.publish(in: directory.snapshots, &volume) }
            if kept == nil, let member = try MemberRecord.read(in: directory.snapshots, &volume) {
                data.recovered.warnings.append(
                    "\(directory.snapshots) holds the files of server \(member.server) of an ensemble; they begin a history "
                        + "of their own now, with which the server cannot go back")
            }
            (data.lineage.record, data.lineage.seed) = (record, random.next())
            return data
        } catch { throw fail(error) }
    }

    private mutating func refuseToStandAlone(on record: HistoryRecord) throws(StorageError) {
        if record.company == .ensemble, try volume.exists(directory.snapshotPath(FileName.currentEpoch)),
            (try? readEpoch(FileName.currentEpoch)) != 0
        {
            throw lostList
        }
        if record.company == .alone, try !volume.exists(directory.confirmedPath),
            try directory.logFiles(&volume).isEmpty
        {
            throw StorageError(
                .missing, file: directory.logs, "all logs are gone, and \(FileName.confirmed) with them",
                advice:
                    "Mount the volume of the logs, and check dataLogDir; or, to lose all that is not in a snapshot, run: "
                    + forgetID)
        }
    }

    /// After ``recover(member:into:)``, for a server whose list, as a person has written it, has no other voter.
    package func checkMayVoteAlone(with data: MemberData) throws(StorageError) {
        // A restored server has met nobody.
        guard let record = data.lineage.record, record.company == .ensemble, record.met != [], data.epochs.current > 0
        else { return }
        throw lostList
    }

    private var forgetID: String { "rm " + PathText.quoted(directory.snapshotPath(FileName.history)) }

    private var lostList: StorageError {
        StorageError(
            .layout, file: directory.snapshots,
            "these are the files of a member of an ensemble, and the configuration lists no other voter",
            advice: "Put the server.N lines back; or, to go on alone for good, stop the other members and run: "
                + forgetID)
    }

    mutating func lineage(_ record: HistoryRecord?) throws(StorageError) -> StoredLineage {
        var lineage = StoredLineage()
        lineage.record = record
        lineage.committed = try CommittedMark.read(in: directory.logs, &volume)
        lineage.seed = options.seed ^ 0x6C69_6E65_6167_65
        lineage.folders = directory.folders
        return lineage
    }

    /// Certain to survive when this returns.
    package mutating func save(_ record: HistoryRecord) throws(StorageError) {
        try begin(in: nil)
        do throws(StorageError) { try record.publish(in: directory.snapshots, &volume) } catch { throw fail(error) }
    }

    /// See ``CommittedMark``. A mark that cannot be written only lags.
    package mutating func noteCommitted(_ zxid: Zxid) throws(StorageError) {
        try begin(in: nil)
        try? CommittedMark.write(zxid, in: directory.logs, &volume)
    }
}
