import ConclaveCore
import ConclaveWire

/// Records the operator's decisions in a data directory, and carries them out before the server reads its files.
package struct PendingDecisions<D: Disk> {
    private let directory: DataDirectory
    private var volume: Volume<D>

    package init(dataDirectory: String, logDirectory: String, disk: D) {
        directory = DataDirectory(dataDirectory: dataDirectory, logDirectory: logDirectory)
        volume = Volume(disk: disk)
    }

    package var disk: D { volume.disk }

    // MARK: The operator's side

    package mutating func all() throws(StorageError) -> [Decision] {
        let names = try volume.list(directory.root)
        return Decision.allCases.filter { names.contains($0.fileName) }
    }

    package mutating func history() throws(StorageError) -> HistoryRecord? {
        try HistoryRecord.read(in: directory.snapshots, &volume)
    }

    /// Creates the decision's marker file. The file is empty, so that a decision can be recorded on a full disk.
    package mutating func record(_ decision: Decision) throws(StorageError) {
        try volume.publish([], as: decision.fileName, in: directory.root)
    }

    package mutating func cancel(_ decision: Decision) throws(StorageError) {
        try decision.remove(from: directory, &volume)
    }

    // MARK: The server's side

    /// Carries out the pending decisions. `accept-loss` stays pending, because recovery needs to see it too.
    ///
    /// - Parameters:
    ///   - hasOtherVoters: whether the server's configuration lists other voters.
    ///   - storedLists: the paths of files that list the members of the ensemble.
    /// - Returns: warnings that tell the operator what was done.
    package mutating func carryOut(hasOtherVoters: Bool, storedLists: [String] = [], seed: UInt64)
        throws(StorageError) -> [String]
    {
        var warnings: [String] = []
        if try Decision.giveUp.isPending(in: directory, &volume) {
            warnings.append("this server has given up its data; the files are now in \(try setFilesAside())")
            if hasOtherVoters { try volume.publish([], as: FileName.givenUp, in: directory.snapshots) }
            try cancel(.giveUp)
        }
        if try Decision.continueAlone.isPending(in: directory, &volume) {
            // Members stop serving when they learn that a new history has replaced theirs, so the server must not begin
            // one while it is still configured as a member.
            guard !hasOtherVoters else { throw otherVotersAreListed }
            warnings += try beginSuccessor(seed: seed)
            for path in storedLists where try volume.exists(path) { try volume.remove(path) }
            try volume.synchronizeDirectory(directory.root)
            try cancel(.continueAlone)
        }
        if try Decision.acceptLoss.isPending(in: directory, &volume), var record = try history(),
            let successor = record.successor.take()
        {
            try record.publish(in: directory.snapshots, &volume)
            warnings.append("the operator has accepted the loss of the writes of history \(successor)")
        }
        return warnings
    }

    private var otherVotersAreListed: StorageError {
        StorageError(
            .layout, file: Decision.continueAlone.path(in: directory),
            "this server is to continue alone, but its configuration lists other voters",
            advice: "Remove their server.N lines; or, to stay a member, run: conclave data cancel "
                + PathText.quoted(directory.root))
    }

    private mutating func beginSuccessor(seed: UInt64) throws(StorageError) -> [String] {
        let epochText = try volume.readSmallFile(directory.snapshotPath(FileName.currentEpoch)) ?? []
        let epoch = Int64(String(decoding: epochText, as: UTF8.self).filter { !$0.isWhitespace }) ?? 0
        guard let parent = try history()?.asFound(inEpoch: epoch), parent.deployment == .ensemble else { return [] }
        var random = SeededRandom(seed: seed)
        let id = ClusterID(random: random.next())
        var record = HistoryRecord(.settled(id), .alone, epoch: epoch)
        record.ancestors = (parent.ancestors + [parent.claim.id].compactMap(\.self))
            .suffix(HistorySummary.ancestorLimit)
        try record.publish(in: directory.snapshots, &volume)
        return ["this server continues alone: its new history \(id) replaces the history of its ensemble"]
    }

    /// Moves all files of the history into one numbered folder of `conclave.replaced`, and returns where they are.
    private mutating func setFilesAside() throws(StorageError) -> String {
        let next = try directory.nextReplacedNumber(&volume)
        let resumes = next > 1 ? try wasMoveInterrupted(into: next - 1) : false
        let targets = replacedFolders(resumes ? next - 1 : next)
        for (folder, target) in zip(directory.folders, targets) {
            try volume.createDurableDirectory(target)
            for name in try historyFiles(in: folder) {
                try volume.rename(PathText.join(folder, name), to: PathText.join(target, name))
            }
            try volume.synchronizeDirectory(target)
            try volume.synchronizeDirectory(folder)
        }
        return targets.joined(separator: " and ")
    }

    /// Returns whether a crash interrupted ``setFilesAside()`` while it was filling the folders with this number.
    ///
    /// Files move in a fixed order, so after an interruption every moved file precedes every remaining file. A folder
    /// with an earlier history fails this test, because its logs and snapshots sort after the current metadata files.
    /// If a power failure has reordered the renames, the test fails too, and the remaining files get a new folder.
    private mutating func wasMoveInterrupted(into number: Int) throws(StorageError) -> Bool {
        var (moved, remaining) = ([String](), [String]())
        for (index, target) in replacedFolders(number).enumerated() {
            moved += try historyFiles(in: target).map { "\(index)/\($0)" }
            remaining += try historyFiles(in: directory.folders[index]).map { "\(index)/\($0)" }
        }
        guard let lastMoved = moved.last, let firstRemaining = remaining.first else { return true }
        return lastMoved < firstRemaining
    }

    private func replacedFolders(_ number: Int) -> [String] {
        directory.folders.map { PathText.join(DataDirectory.replaced($0), "\(number)") }
    }

    /// Returns the sorted names of the files in `folder` that belong to a history.
    private mutating func historyFiles(in folder: String) throws(StorageError) -> [String] {
        guard try volume.exists(folder) else { return [] }
        let records = [FileName.history, FileName.committed, FileName.healing]
        return try volume.list(folder).filter { FileName.isStoreFile($0) || records.contains($0) }.sorted()
    }
}
