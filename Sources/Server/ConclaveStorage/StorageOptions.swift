import ConclaveCore

/// The settings of a ``Store``. The defaults match Apache ZooKeeper's, and its configuration keys are given in quotes.
package struct StorageOptions: Sendable {
    /// A snapshot is due after this many transactions, less up to one half of them chosen at random, so that the
    /// servers of an ensemble do not all write theirs at once ("snapCount").
    package var snapshotEvery = 100_000
    /// A snapshot is due after this many bytes of log, reduced at random by up to one half. 0 disables the rule
    /// ("snapSizeLimitInKb").
    package var snapshotEveryBytes: Int64 = 4_194_304 * 1024
    /// The seed for the random snapshot thresholds and for new cluster ids.
    package var seed: UInt64 = 0
    /// Log files grow in steps of this size; 0 switches preallocation off ("preAllocSize").
    package var preallocateBytes = 64 << 20
    /// How many preallocated bytes are filled with zeros at a time, which makes small batches cheaper to sync.
    package var zeroedBytes = 0
    /// A new log file is begun when one has reached this size; `nil` is no limit ("txnLogSizeLimitInKb").
    package var logSizeLimitBytes: Int64?
    /// Whether an append waits for the sync. If not, acknowledged writes can be lost in a power failure ("forceSync").
    package var forceSync = true
    /// How many valid snapshots ``SnapshotStore/purge(_:)`` leaves, at least 1 ("autopurge.snapRetainCount").
    package var retainSnapshots = 3
    /// An empty data directory may be started as a new, empty database ("db.autocreate").
    package var autoCreate = true
    /// Whether logs without any snapshot may be replayed onto an empty tree ("snapshot.trust.empty"). This is needed
    /// for data from old Apache releases, which wrote no initial snapshot.
    package var trustEmptySnapshot = false
    /// Whether snapshots end with the digest part ("digest.enabled").
    package var writesDigest = true
    /// The longest transaction, path or value that is written or read back, in bytes.
    package var maximumEntryBytes = Limits.entry.value

    /// The absolute path of `dataLogDir`, which the data directory records; `nil` if the given path is absolute.
    package var absoluteLogDirectory: String?
    /// The absolute path of `dataDir`, which is recorded with that of the logs.
    package var absoluteDataDirectory: String?

    package init() {}
}
