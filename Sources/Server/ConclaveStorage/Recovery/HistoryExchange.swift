import ConclaveCore
import ConclaveWire

/// Moves all files of a history into a numbered folder of `conclave.replaced`, and puts staged files in their place.
///
/// ```
/// stage files as recovered.* ─▶ conclave.setting-aside.<number> ─ move ─▶ conclave.installing ─ rename ─▶ done
/// ```
///
/// The exchange takes effect when its first marker file exists. Before that nothing has changed, and after that any
/// start completes it. It only renames files, so it needs no space beyond that of the staged files.
struct HistoryExchange<D: Disk> {
    private static var installing: String { "conclave.installing" }
    private static var stagedPrefix: String { "recovered." }

    let directory: DataDirectory

    func isInterrupted(_ volume: inout Volume<D>) throws(StorageError) -> Bool {
        try names(&volume).contains { $0 == Self.installing || settingAsideNumber($0) != nil }
    }

    /// Removes the files that an exchange has staged without taking effect.
    func discardStaged(_ volume: inout Volume<D>) throws(StorageError) {
        for name in try names(&volume) where name.hasPrefix(Self.stagedPrefix) {
            try volume.remove(directory.snapshotPath(name))
            try volume.synchronizeDirectory(directory.snapshots)
        }
    }

    func stage(_ bytes: [UInt8], as name: String, _ volume: inout Volume<D>) throws(StorageError) {
        try volume.publish(bytes, as: Self.stagedPrefix + name, in: directory.snapshots)
    }

    func stage(_ snapshot: some SnapshotBody, _ volume: inout Volume<D>) throws(StorageError) {
        let name = Self.stagedPrefix + FileName.snapshot(snapshot.digest.zxid)
        _ = try volume.write(snapshot, to: directory.snapshotPath(name))
    }

    /// Lets the exchange take effect, and returns the folders that ``complete(_:)`` will fill, as text for messages.
    func begin(_ volume: inout Volume<D>) throws(StorageError) -> String {
        let number = try directory.nextReplacedNumber(&volume)
        try volume.publish([], as: settingAsidePrefix + "\(number)", in: directory.snapshots)
        return targets(number).joined(separator: " and ")
    }

    /// Completes an exchange that has taken effect. It does nothing if there is none.
    func complete(_ volume: inout Volume<D>) throws(StorageError) {
        if let number = try names(&volume).compactMap(settingAsideNumber).first {
            for decision in [Decision.giveUp, .recover] { try decision.remove(from: directory, &volume) }
            try setAside(number, &volume)
            try volume.rename(
                directory.snapshotPath(settingAsidePrefix + "\(number)"), to: directory.snapshotPath(Self.installing))
            try volume.synchronizeDirectory(directory.snapshots)
        }
        guard try volume.exists(directory.snapshotPath(Self.installing)) else { return }
        for name in try names(&volume) where name.hasPrefix(Self.stagedPrefix) {
            let target = String(name.dropFirst(Self.stagedPrefix.count))
            try volume.rename(directory.snapshotPath(name), to: directory.snapshotPath(target))
        }
        try volume.synchronizeDirectory(directory.snapshots)
        try volume.remove(directory.snapshotPath(Self.installing))
        try volume.synchronizeDirectory(directory.snapshots)
    }

    private func setAside(_ number: Int, _ volume: inout Volume<D>) throws(StorageError) {
        let records = [FileName.history, FileName.committed, FileName.healing]
        for (folder, target) in zip(directory.folders, targets(number)) {
            try volume.createDurableDirectory(target)
            for name in try volume.list(folder).sorted() where FileName.isStoreFile(name) || records.contains(name) {
                // A server may be started on the files that are set aside, and must not look for the present logs then.
                if name == FileName.logPlace || name == FileName.logOwner {
                    try volume.remove(PathText.join(folder, name))
                } else {
                    try volume.rename(PathText.join(folder, name), to: PathText.join(target, name))
                }
            }
            try volume.synchronizeDirectory(target)
            try volume.synchronizeDirectory(folder)
        }
    }

    private func targets(_ number: Int) -> [String] {
        directory.folders.map { PathText.join(DataDirectory.replaced($0), "\(number)") }
    }

    private func names(_ volume: inout Volume<D>) throws(StorageError) -> [String] {
        try volume.exists(directory.snapshots) ? volume.list(directory.snapshots).sorted() : []
    }
}

private let settingAsidePrefix = "conclave.setting-aside."

/// Returns the folder number in the name of the first marker file, or `nil` for any other name.
private func settingAsideNumber(_ name: String) -> Int? {
    name.hasPrefix(settingAsidePrefix) ? Int(name.dropFirst(settingAsidePrefix.count)) : nil
}
