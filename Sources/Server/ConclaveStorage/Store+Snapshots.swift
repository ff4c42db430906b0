import ConclaveCore
import ConclaveWire

/// Writing snapshots, piece by piece.
///
/// ```
/// beginSnapshot(zxid)      a temporary file with the header; the log rolls
/// writeSnapshot(bytes) …   sessions, access control lists, nodes, as ``SnapshotCodec`` encodes them
/// sealSnapshot(digest)     terminator, seals, sync
/// checkSnapshot(bytes) …   reads back; at the end rename and sync of the folder
/// ```
extension Store {
    /// Begins a snapshot of the state after the transaction `zxid`, which must be logged by the time the snapshot is
    /// sealed. A snapshot received from a leader may have any zxid, and is finished with ``installSnapshot(digest:)``.
    ///
    /// - Throws: `.misuse` if another snapshot is being written.
    package mutating func beginSnapshot(zxid: Zxid) throws(StorageError) {
        try begin(in: .open)
        do throws(StorageError) {
            try startSnapshot(zxid)
            try log.roll(&volume)
        } catch { throw fail(error) }
    }

    /// Ends the current log file and resets the snapshot schedule. Call it when the background thread's store begins a
    /// snapshot.
    package mutating func rollLog() throws(StorageError) {
        try begin(in: .open)
        schedule.reset()
        do throws(StorageError) { try log.roll(&volume) } catch { throw fail(error) }
    }

    private mutating func startSnapshot(_ zxid: Zxid) throws(StorageError) {
        guard snapshot == nil, check == nil else {
            throw StorageError(.misuse, "a snapshot is already being written")
        }
        snapshot = try SnapshotWriter(zxid, in: directory, &volume)
        schedule.reset()
    }

    /// Appends encoded sessions, ACLs or nodes to the snapshot.
    package mutating func writeSnapshot(_ bytes: [UInt8]) throws(StorageError) {
        try begin(in: .open)
        do throws(StorageError) {
            guard snapshot != nil else { throw StorageError(.misuse, "no snapshot was begun") }
            try snapshot?.write(bytes.span, &volume)
        } catch { throw fail(error) }
    }

    /// Finishes writing the snapshot and blocks for one short sync. Call ``checkSnapshot(limitBytes:)`` next.
    ///
    /// - Parameter digest: the tree's digest and the zxid at which it was taken. It is omitted if `writesDigest` is
    ///   off.
    /// - Parameter logged: the last logged zxid, which the background thread's store does not track itself.
    /// - Throws: `.misuse` if the snapshot is ahead of the log, which would leave a gap in the log.
    package mutating func sealSnapshot(digest: (zxid: Zxid, digest: TreeDigest)?, logged: Zxid? = nil)
        throws(StorageError)
    {
        let lastZxid = logged ?? lastZxid
        try begin(in: .open)
        do throws(StorageError) {
            if let zxid = snapshot?.zxid {
                // A zxid with counter 0 marks the start of an epoch and is never logged, so it may be ahead of the log.
                let isBeginOfEpoch = zxid.counter == 0 && zxid.epoch > max(lastZxid, .zero).epoch
                guard zxid <= lastZxid || isBeginOfEpoch else {
                    throw StorageError(.misuse, "a snapshot at \(zxid) of a history that ends with \(lastZxid)")
                }
            }
            check = try sealed(digest)
        } catch { throw fail(error) }
    }

    /// Verifies about `limitBytes` more bytes of the sealed snapshot, and publishes it once all of it is verified.
    /// - Returns: whether the snapshot has been published.
    package mutating func checkSnapshot(limitBytes: Int) throws(StorageError) -> Bool {
        try begin(in: .open)
        do throws(StorageError) {
            guard check != nil else { throw StorageError(.misuse, "no snapshot was sealed") }
            guard try check?.advance(limitBytes: limitBytes, &volume) == true, let writer = check?.writer else {
                return false
            }
            check = nil
            try writer.publish(&volume)
            published(writer.zxid)
            return true
        } catch { throw fail(error) }
    }

    /// Publishes a snapshot received from a leader and drops all later log entries, so that a restart does not replay
    /// transactions that the leader never had.
    ///
    /// A crash partway through leaves the old history or a prefix of it.
    ///
    /// - Parameter keeping: the part of the old history to preserve in `conclave.replaced`. Transactions later than the
    ///   snapshot are always preserved.
    package mutating func installSnapshot(
        digest: (zxid: Zxid, digest: TreeDigest)?, keeping: PreservedHistory? = nil
    ) throws(StorageError) {
        try begin(in: .open)
        do throws(StorageError) {
            var check = try sealed(digest)
            while try !check.advance(limitBytes: .max, &volume) {}
            let writer = check.writer
            try log.roll(&volume)
            switch keeping {
            case .everything: try keepEverything()
            case .tail(let zxid): try keepTail(behind: min(zxid, writer.zxid))
            case nil: if lastZxid.counter != 0 { try keepTail(behind: writer.zxid) }
            }
            try writer.publish(&volume)
            published(writer.zxid)
            if lastZxid > writer.zxid {
                let isDropped = try dropHistory(behind: writer.zxid, mustExist: false)
                // The snapshot was verified a moment ago, so this fails only if the file has become corrupt since.
                guard isDropped else {
                    throw StorageError(
                        .corrupt, file: directory.snapshotPath(FileName.snapshot(writer.zxid)),
                        "this snapshot has become corrupt since it was verified")
                }
            }
            lastZxid = writer.zxid
            try mark?.set(lastZxid, &volume)
        } catch { throw fail(error) }
    }

    /// Discards the snapshot that is being written.
    package mutating func abandonSnapshot() throws(StorageError) {
        try begin(in: .open)
        do throws(StorageError) { try dropUnfinished() } catch { throw fail(error) }
    }

    mutating func dropUnfinished() throws(StorageError) {
        let (writer, check) = (snapshot, check)
        (snapshot, self.check) = (nil, nil)
        try writer?.abandon(&volume)
        try check?.abandon(&volume)
    }

    private mutating func sealed(
        _ digest: (zxid: Zxid, digest: TreeDigest)?
    ) throws(StorageError) -> SnapshotCheck<D> {
        guard var writer = snapshot else { throw StorageError(.misuse, "no snapshot was begun") }
        snapshot = nil
        let recorded = options.writesDigest ? digest.map { SnapshotDigest(zxid: $0.zxid, digest: $0.digest) } : nil
        try writer.seal(digest: recorded, &volume)
        return try SnapshotCheck(writer, limit: options.maximumEntryBytes, &volume)
    }

    private mutating func published(_ zxid: Zxid) {
        newestSnapshot = max(zxid, newestSnapshot ?? zxid)
        verified.insert(FileName.snapshot(zxid))
    }
}
