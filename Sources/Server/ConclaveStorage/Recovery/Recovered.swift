import ConclaveCore

/// A recovery target that discards everything. It is used to verify files.
struct NoTarget: RecoveryTarget {
    func beginSnapshot() {}
    func session(_ session: SessionID, timeoutMilliseconds: Int32) {}
    func acl(key: Int64, _ acl: [ACL]) {}
    func node(path: Span<UInt8>, data: Span<UInt8>?, aclKey: Int64, stat: StoredStat) -> Bool { true }
    func endSnapshot(zxid: Zxid, digest: (zxid: Zxid, digest: TreeDigest)?) {}
    func replay(_ transaction: Transaction) {}
}

/// What a recovery found.
package struct Recovered: Sendable {
    /// The newest transaction of the history; -1 when the directory is empty and may not be started as a new database.
    package var lastZxid = Zxid(rawValue: -1)
    /// The time of the transaction `lastZxid`, if the snapshot ends with it and a log still holds it.
    package var snapshotTime: WallTime?
    /// The name of the snapshot that was loaded, or `nil` if there is none.
    package var snapshot: String?
    /// The last zxid that the snapshot contains, or -1 if there is no snapshot.
    package var snapshotZxid = Zxid(rawValue: -1)
    /// The number of transactions that were replayed on top of the snapshot.
    package var replayed = 0
    /// The directory was empty, and a new database was begun.
    package var isNew = false
    /// The interrupted write that was truncated from the last log, if any.
    package var torn: TornTail?
    /// Warnings to log for the operator.
    package var warnings: [String] = []

    /// Whether the server has no database at all. Such a server takes no part in elections.
    package var isBlank: Bool { lastZxid.rawValue == -1 }
}
