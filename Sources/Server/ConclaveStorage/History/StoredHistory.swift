import ConclaveCore
import ConclaveWire

/// The metadata that a data directory holds about its transaction history.
package struct StoredHistory: Sendable {
    package var record: HistoryRecord?
    /// The highest zxid that is known to be committed; see ``CommittedMark``.
    package var committed = Zxid.zero
    /// The newest write that the marks beside the logs prove, which damaged logs may no longer hold.
    package var proven = Zxid.zero
    /// The first zxid of the newest log file.
    package var newestLog = Zxid.zero
    /// The random seed for new cluster ids.
    package var seed: UInt64 = 0
    /// Whether a digest in the logs differed from the tree's digest during replay.
    package var hadWrongDigest = false
    package var mark = EpochMark()
    /// Whether the data is deleted when the server stops. Such a history begins with the first epoch, and unannounced.
    package var isTemporary = false
    private var directory = DataDirectory(dataDirectory: ".", logDirectory: ".")

    package init() {}

    init<D: Disk>(in directory: DataDirectory, seed: UInt64, _ volume: inout Volume<D>) throws(StorageError) {
        (self.directory, self.seed) = (directory, seed ^ 0x6C69_6E65_6167_65)
        record = try HistoryRecord.read(in: directory.snapshots, &volume)
        committed = try CommittedMark.read(in: directory.logs, &volume)
        newestLog = try directory.logFiles(&volume).last ?? .zero
        proven = committed
        if case .confirmed(let zxid) = try ConfirmedMark.read(directory, &volume) { proven = max(zxid, committed) }
        mark = try EpochMark.read(in: directory, &volume)
    }

    /// The folders that preserve data replaced by a leader, as text for messages.
    package var keptIn: String { directory.folders.map(DataDirectory.replaced).joined(separator: " and ") }

    /// The data directory, which the operator's commands name.
    var root: String { directory.root }
}
