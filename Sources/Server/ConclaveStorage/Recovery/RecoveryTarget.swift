import ConclaveCore

/// Receives the snapshot and the transactions that are read from disk during recovery. An implementation either builds
/// the data tree or only verifies the files.
package protocol RecoveryTarget {
    /// Discards all state before the records of a snapshot are delivered. This is called again if the snapshot turns
    /// out to be corrupt and an older one is tried.
    mutating func beginSnapshot()
    mutating func session(_ session: SessionID, timeoutMilliseconds: Int32)
    mutating func acl(key: Int64, _ acl: [ACL])
    /// Adds a node from the snapshot. Parents arrive before their children.
    ///
    /// - Parameters:
    ///   - path: the node's path, which is empty for the root.
    ///   - data: the node's data, or `nil` for null.
    /// - Returns: `false` if the node cannot be inserted, in which case the snapshot counts as corrupt.
    mutating func node(path: Span<UInt8>, data: Span<UInt8>?, aclKey: Int64, stat: StoredStat) -> Bool
    /// Called after a complete snapshot has been read and its checksums have been verified.
    /// - Parameters:
    ///   - zxid: the last transaction that the snapshot is certain to contain.
    ///   - digest: the expected digest of the tree and the zxid at which it applies, or `nil` if none is available.
    mutating func endSnapshot(zxid: Zxid, digest: (zxid: Zxid, digest: TreeDigest)?)
    /// Applies the next transaction from the log.
    mutating func replay(_ transaction: Transaction)
    /// Applies a batch of consecutive transactions from the log.
    mutating func replay(run: [Transaction])
}

extension RecoveryTarget {
    package mutating func replay(run: [Transaction]) { for transaction in run { replay(transaction) } }
}
