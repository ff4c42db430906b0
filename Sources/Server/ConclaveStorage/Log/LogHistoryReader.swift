import ConclaveCore

/// The position of a transaction in a log, which lets the next read resume without scanning the file from its
/// start.
struct LogBookmark {
    let file: Zxid
    let zxid: Zxid
    let offset: Int64
}

/// Reads transactions from the logs for learners that are too far behind to catch up from the leader's memory.
struct LogHistoryReader<D: Disk> {
    private let directory: DataDirectory
    private let options: StorageOptions
    /// The log positions at which recent reads stopped.
    private var bookmarks: [LogBookmark] = []
    /// The last known epoch boundaries, which apply while the member record is missing or corrupt.
    var epochBoundaries = EpochBoundaries()

    /// The maximum number of bookmarks. Each learner that is catching up normally needs one.
    private static var bookmarkLimit: Int { 16 }

    init(_ directory: DataDirectory, _ options: StorageOptions) {
        self.directory = directory
        self.options = options
    }

    /// Returns the total size of the logs from `zxid` onward, and the size of the newest snapshot.
    ///
    /// - Returns: `nil` if no log reaches back to `zxid`.
    func historySizes(
        behind zxid: Zxid, _ volume: inout Volume<D>
    ) throws(StorageError) -> (logBytes: Int64, snapshotBytes: Int64)? {
        let files = try directory.logFiles(&volume)
        guard let first = files.lastIndex(where: { $0 <= zxid }) else { return nil }
        var bytes: Int64 = 0
        for file in files[first...] { bytes += try size(of: directory.logPath(file), &volume) }
        guard let snapshot = try directory.snapshotFiles(&volume).first else { return (bytes, 0) }
        return (bytes, try size(of: directory.snapshotPath(snapshot.name), &volume))
    }

    /// Returns whether the logs contain every transaction after `zxid`.
    ///
    /// A snapshot received from a leader covers transactions that are in no local log, and the logs before it may end
    /// with uncommitted transactions. Zxids do not reveal such a gap if the epoch changes within it, so any snapshot
    /// whose zxid is in no log counts as a gap. That includes a snapshot that a leader wrote at the start of an epoch.
    /// Logs older than all snapshots are left over from a purge, and are rejected because their gaps can no longer be
    /// detected.
    ///
    /// Call this before the first read for a learner. It scans the logs without verifying each entry.
    func isHistoryComplete(behind zxid: Zxid, _ volume: inout Volume<D>) throws(StorageError) -> Bool {
        let files = try directory.logFiles(&volume)
        let snapshots = try directory.snapshotFiles(&volume)
        guard let begin = try newest(through: zxid, in: files, &volume) else { return false }
        if let oldest = snapshots.last?.zxid, let first = files.last(where: { $0 <= oldest }) {
            guard begin.file >= first else { return false }
        }
        for snapshot in snapshots where snapshot.zxid > begin.zxid {
            guard try newest(through: snapshot.zxid, in: files, &volume)?.zxid == snapshot.zxid else { return false }
        }
        return true
    }

    /// Returns the newest logged transaction at or before `after`, followed by the later transactions.
    ///
    /// - Parameters:
    ///   - through: the last zxid to return.
    ///   - limitBytes: reading stops after this many bytes, and the caller must ask again for the rest.
    /// - Returns: `nil` if there is no transaction at or before `after`, or the logs have a gap or corruption after it.
    mutating func history(
        after: Zxid, through: Zxid, limitBytes: Int, _ volume: inout Volume<D>
    ) throws(StorageError) -> [Proposal]? {
        let files = try directory.logFiles(&volume)
        guard let first = files.lastIndex(where: { $0 <= after }) else { return nil }
        // Reload the member record, because the log thread may have added epoch boundaries since the last read.
        epochBoundaries = try MemberRecord.read(in: directory.snapshots, &volume)?.epochBoundaries ?? epochBoundaries
        var found: [Proposal] = []
        var bytes = 0
        for file in files[first...] where file <= through && bytes < limitBytes {
            let isWhole = try read(file, after: after, through: through, limitBytes, &found, &bytes, &volume)
            guard isWhole, let start = found.first?.zxid, start <= after else { return nil }
        }
        return found
    }

    /// Returns the newest logged zxid at or before `zxid`, and the log that holds it.
    private func newest(
        through zxid: Zxid, in files: [Zxid], _ volume: inout Volume<D>
    ) throws(StorageError) -> (file: Zxid, zxid: Zxid)? {
        guard let name = files.last(where: { $0 <= zxid }) else { return nil }
        let path = directory.logPath(name)
        let file = try volume.open(path)
        defer { volume.close(file) }
        var reader = try LogFileReader(file, path: path, limit: options.maximumEntryBytes, &volume)
        return try reader.newest(through: zxid, &volume).map { (name, $0.header.zxid) }
    }

    /// - Returns: whether the file was read to its end, or as far as was wanted.
    private mutating func read(
        _ name: Zxid, after: Zxid, through: Zxid, _ limitBytes: Int, _ found: inout [Proposal], _ bytes: inout Int,
        _ volume: inout Volume<D>
    ) throws(StorageError) -> Bool {
        let path = directory.logPath(name)
        let file = try volume.open(path)
        defer { volume.close(file) }
        var reader = try LogFileReader(file, path: path, limit: options.maximumEntryBytes, &volume)
        if let index = bookmarks.firstIndex(where: { $0.file == name && $0.zxid == after }) {
            reader.resume(at: bookmarks.remove(at: index).offset)
        }
        // The starting transaction does not count towards the limit, so every call returns at least one new one.
        if let newest = try reader.newest(through: after, &volume) { found = [Proposal(newest)] }
        // Stop at `through`, because the log thread may be writing the entries after it.
        while bytes < limitBytes, found.last?.zxid != through {
            let offset = reader.offset
            switch try reader.next(&volume) {
            case .cleanEnd: return true
            // The active log ends in preallocated space, or the file was truncated while it was being read.
            case .damage: return false
            case .transaction(let transaction) where transaction.isNoPart(ofHistoryThrough: found.last?.zxid): continue
            case .transaction(let transaction):
                let proposal = Proposal(transaction)
                guard proposal.zxid <= through else { return true }
                guard found.last?.zxid.isFollowed(by: proposal.zxid) ?? true else { return false }
                if let last = found.last?.zxid, epochBoundaries.separates(last, from: proposal.zxid) { return false }
                found.append(proposal)
                bytes += proposal.byteCount
                guard bytes >= limitBytes else { continue }
                bookmarks =
                    bookmarks.suffix(Self.bookmarkLimit - 1) + [
                        LogBookmark(file: name, zxid: proposal.zxid, offset: offset)
                    ]
            }
        }
        return true
    }

    private func size(of path: String, _ volume: inout Volume<D>) throws(StorageError) -> Int64 {
        let file = try volume.open(path)
        defer { volume.close(file) }
        return try volume.size(of: file)
    }
}
