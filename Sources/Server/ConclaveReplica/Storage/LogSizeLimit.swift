import ConclaveCore

/// Keeps the disk use of logs in proportion to the tree and to the free space, and warns when that space runs low.
struct LogSizeLimit: Sendable {
    /// However full the disk is, this much log is written between two snapshots.
    private static let leastBytes = 256 << 10
    private static let warningGapMilliseconds: Int64 = 600_000

    private let rules: StorageRules
    private var freeBytes = Int.max
    private var lastWarning: (at: Instant, freeBytes: Int)?

    init(_ rules: StorageRules) { self.rules = rules }

    /// The size of the log since the last snapshot at which the next snapshot is due.
    ///
    /// A log can be purged only after `retainedSnapshots` further snapshots. So each log may take only a share of the
    /// free space that leaves room for those that follow it. Without a purge, an early snapshot would free nothing.
    func bytes(treeBytes: Int) -> Int {
        let usual = max(rules.shortLogBytes, 2 * treeBytes)
        guard rules.purgesAfterSnapshots || rules.purgeMilliseconds > 0 else { return usual }
        return min(usual, max(Self.leastBytes, freeBytes / (min(rules.retainedSnapshots, 1 << 20) + 1)))
    }

    /// Warns every ten minutes while space is low, and also whenever the free space has halved.
    mutating func measured(_ space: DiskSpace, treeBytes: Int, now: Instant, _ actions: inout [ReplicaAction]) {
        freeBytes = Int(clamping: space.freeBytes)
        guard freeBytes < max(2 * treeBytes, Int(min(space.totalBytes / 4, 2 << 30))) else { return }
        if let last = lastWarning, freeBytes >= last.freeBytes / 2,
            now.milliseconds(since: last.at) < Self.warningGapMilliseconds
        {
            return
        }
        lastWarning = (now, freeBytes)
        actions.log(
            .warning,
            "low disk space: the volume of the transaction log has \(freeBytes >> 20) of \(space.totalBytes >> 20) MiB "
                + "free, and the server ends when it is full. \(rules.adviceOnSpace())")
    }
}

extension StorageRules {
    /// Names the configuration key that reduces the disk use of a server with these rules.
    ///
    /// - Parameter snapshots: how many snapshots a full volume holds; `nil` if there is still room for more. A purge
    ///   frees nothing until there are more snapshots than it keeps.
    package func adviceOnSpace(snapshots: Int? = nil) -> String {
        if let snapshots, snapshots <= 3 {
            "Enlarge the volume or remove other files from it, because a purge would free nothing yet"
        } else if !purgesAfterSnapshots, !(1...1_000).contains(purgeMilliseconds), snapshots ?? .max > retainedSnapshots
        {
            "Enlarge the volume, or purge old files promptly with autopurge.purgeInterval=1s"
        } else if retainedSnapshots > 3 {
            "Enlarge the volume, or keep fewer snapshots with autopurge.snapRetainCount=3"
        } else {
            "Enlarge the volume, remove other files from it, or keep shorter logs with snapSizeLimitInKb"
        }
    }
}
