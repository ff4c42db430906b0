import ConclaveCore

/// Reads the history that follows a snapshot from the log files.
///
/// A log file can end cleanly, end with a torn write, be corrupt, or be missing, which shows as a gap before the next
/// transaction. Replay accepts a clean end, and a torn write that has lost no synced transaction.
struct LogReplay<D: Disk> {
    private let directory: DataDirectory
    private let limit: Int
    /// The snapshot's zxid. Replay starts with the next transaction.
    private let base: Zxid
    /// All logs, oldest first.
    private let files: [Zxid]

    /// The newest zxid read so far, including entries that the snapshot already contains.
    private var last: Zxid?
    private(set) var replayed = 0
    private(set) var warnings: [String] = []
    private(set) var torn: TornTail?
    /// The number of places where zxids are skipped between adjacent entries of one file.
    private(set) var skipped = 0
    /// The number of error entries that were ignored because they reuse a zxid; see
    /// ``Transaction/isUnnumbered(behind:)``.
    private(set) var unnumbered = 0
    /// The number of duplicate entries that were ignored.
    private(set) var repeated = 0
    /// The time of the snapshot's last transaction, if it was among the entries that were skipped.
    private(set) var baseTime: WallTime?
    private var recent = RecentEntries()
    var epochBoundaries = EpochBoundaries()
    /// The byte ranges of the entries after the ``ConfirmedMark``, which may never have been synced.
    private(set) var unconfirmed: [(file: Zxid, range: Range<Int64>)] = []

    init(_ directory: DataDirectory, files: [Zxid], base: Zxid, limit: Int) {
        self.directory = directory
        self.files = files
        self.base = base
        self.limit = limit
    }

    /// The newest transaction of the history.
    var end: Zxid { max(base, last ?? base) }

    /// The logs that hold the transactions after the snapshot: the newest log that begins at or before the first such
    /// transaction, and all later logs. `run` sets this property.
    private(set) var relevant: ArraySlice<Zxid> = []

    private func findRelevant(_ volume: inout Volume<D>) throws(StorageError) -> ArraySlice<Zxid> {
        let next = Zxid(rawValue: base.rawValue &+ 1)
        let first = files.lastIndex { $0 <= next } ?? 0
        // If the file begins with an error entry that reuses a zxid, the real transaction is in the previous file.
        guard first > 0, files[first] == next, try beginsWithError(next, &volume) else { return files[first...] }
        return files[(first - 1)...]
    }

    private func beginsWithError(_ name: Zxid, _ volume: inout Volume<D>) throws(StorageError) -> Bool {
        let path = directory.logPath(name)
        let file = try volume.open(path)
        defer { volume.close(file) }
        var reader = try LogFileReader(file, path: path, limit: limit, &volume)
        guard case .transaction(let first) = try reader.next(&volume), case .error = first.change else { return false }
        return true
    }

    /// Reads all relevant logs.
    /// - Parameters:
    ///   - confirmed: the highest zxid known to be synced, or `nil` if there is no valid ``ConfirmedMark``.
    ///   - visit: called with batches of the transactions after the snapshot, in order.
    mutating func run(
        confirmed: Zxid?, _ volume: inout Volume<D>, visit: ([Transaction]) -> Void
    ) throws(StorageError) {
        relevant = try findRelevant(&volume)
        for (index, name) in zip(relevant.indices, relevant) {
            let following = index + 1 < files.count ? files[index + 1] : nil
            let path = directory.logPath(name)
            let file = try volume.open(path)
            defer { volume.close(file) }
            var reader = try LogFileReader(file, path: path, limit: limit, &volume)
            try read(&reader, named: name, before: following, confirmed, &volume, visit)
        }
    }

    private mutating func read(
        _ reader: inout LogFileReader<D>, named name: Zxid, before following: Zxid?, _ confirmed: Zxid?,
        _ volume: inout Volume<D>, _ visit: ([Transaction]) -> Void
    ) throws(StorageError) {
        var offset = reader.offset
        while let zxid = try reader.skip(through: base, &volume) {
            if recent.contains(zxid, checksum: reader.checksum) {
                repeated += 1
            } else {
                try advance(at: zxid, in: reader.path, named: name, at: offset, checksum: reader.checksum)
            }
            if zxid == base { baseTime = try reader.time(ofEntryAt: offset, &volume) }
            offset = reader.offset
        }
        while true {
            offset = reader.offset
            switch try reader.next(&volume) {
            case .cleanEnd: return
            case .damage(let damage):
                return try examine(damage, in: reader, before: following, confirmed, &volume)
            case .transaction(let transaction):
                let zxid = transaction.header.zxid
                // Nearly every entry has a new zxid, so this cheap test keeps the special cases off the common path.
                if zxid <= end || zxid.counter == 0 {
                    if transaction.isUnnumbered(behind: last) {
                        unnumbered += 1
                        continue
                    }
                    if recent.contains(zxid, checksum: reader.checksum) {
                        repeated += 1
                        continue
                    }
                }
                try advance(at: zxid, in: reader.path, named: name, at: offset, checksum: reader.checksum)
                replayed += 1
                if zxid > confirmed ?? .zero { note(offset..<reader.offset, in: name) }
                visit([transaction])
                if zxid == end { readRuns(&reader, named: name, confirmed, visit) }
            }
        }
    }

    private mutating func readRuns(
        _ reader: inout LogFileReader<D>, named name: Zxid, _ confirmed: Zxid?, _ visit: ([Transaction]) -> Void
    ) {
        var run = EntryRun()
        while true {
            let offset = reader.offset
            reader.read(&run, behind: end, &recent)
            guard let zxid = run.transactions.last?.header.zxid else { return }
            last = zxid
            replayed += run.transactions.count
            if zxid > confirmed ?? .zero { note(offset..<reader.offset, in: name) }
            visit(run.transactions)
        }
    }

    private mutating func note(_ entry: Range<Int64>, in file: Zxid) {
        if let last = unconfirmed.last, last.file == file {
            unconfirmed[unconfirmed.count - 1].range = last.range.lowerBound..<entry.upperBound
        } else {
            // The file header was written together with the first entry, so it may be unsynced too.
            let start = entry.lowerBound <= Int64(LogFormat.headerBytes) ? 0 : entry.lowerBound
            unconfirmed.append((file, start..<entry.upperBound))
        }
    }

    private mutating func advance(
        at zxid: Zxid, in path: String, named name: Zxid, at offset: Int64, checksum: UInt32
    ) throws(StorageError) {
        let place = max(offset, Int64(LogFormat.headerBytes))
        let isFirst = place == Int64(LogFormat.headerBytes)
        if isFirst, zxid != name {
            throw StorageError(
                .corrupt, file: path, offset: place,
                "the first transaction of the file should be \(name) as its name says, found \(zxid)")
        }
        try check(zxid, in: path, at: place, isFirst: isFirst)
        last = zxid
        recent.append(zxid, checksum: checksum)
    }

    /// Checks that zxids increase, and that they have no gap after the snapshot.
    ///
    /// Gaps before the snapshot are normal: a server that received a snapshot has one where its own log stopped. Zxids
    /// skipped between adjacent entries of one file are allowed too, because nothing can have been lost there. Apache's
    /// server has been observed to consume a zxid without logging it when it fails to decode a multi.
    private mutating func check(
        _ zxid: Zxid, in path: String, at offset: Int64, isFirst: Bool
    ) throws(StorageError) {
        // A zxid that the snapshot covers may occur twice; see ``Transaction/isUnnumbered(behind:)``.
        if let last, zxid < last || zxid == last && zxid > base {
            throw StorageError(
                .corrupt, file: path, offset: offset,
                "transaction \(zxid) is out of order: it follows \(last), which is later")
        }
        guard zxid > base else { return }
        if epochBoundaries.separates(end, from: zxid) {
            throw StorageError(
                .gap, file: path, offset: offset,
                "transactions are missing between \(end) and \(zxid): a log or a snapshot is missing or truncated")
        }
        guard end.isFollowed(by: zxid) else {
            let expected = Zxid(rawValue: end.rawValue &+ 1)
            guard isFirst || end.epoch != zxid.epoch else {
                skipped += 1
                return
            }
            throw StorageError(
                .gap, file: path, offset: offset,
                "transactions are missing: expected \(expected), found \(zxid). A log between \(FileName.log(expected)) "
                    + "and this one is missing or truncated", advice: "Restore it from a copy")
        }
    }

    private mutating func examine(
        _ damage: LogDamage, in reader: LogFileReader<D>, before following: Zxid?, _ confirmed: Zxid?,
        _ volume: inout Volume<D>
    ) throws(StorageError) {
        var inspector = TailInspector(reader, limit: limit, last: end)
        guard let following else {
            switch try inspector.classify(damage, confirmed: confirmed, &volume) {
            case .torn(let tail): torn = tail
            case .corrupt(let error): throw error
            }
            return
        }
        // The server that wrote the next log may have treated this point as the end. If the next log continues with the
        // next zxid, nothing is missing. If it begins a new epoch, the bad entry must look like a torn write.
        let isConsecutive = following.rawValue == end.rawValue &+ 1
        var isSkippable = isConsecutive
        if !isConsecutive, end.isFollowed(by: following) {
            isSkippable = try inspector.isTornWithoutMark(damage, &volume)
        }
        guard isSkippable else {
            throw StorageError(
                .corrupt, file: reader.path, offset: damage.offset,
                "\(damage) (after transaction \(end)); the next log begins with \(following), so the transactions in between are lost",
                advice: "Restore the file from a copy")
        }
        warnings.append("\(reader.path) at byte \(damage.offset): skipped an unfinished write: \(damage)")
    }
}

/// Removes the remains of an interrupted write from the end of the log.
enum TornTailRepair {
    /// Truncates a torn write, so that Apache's server can read the folder too. Also removes logs without entries,
    /// because the next log may need the same file name.
    static func clean<D: Disk>(
        _ torn: TornTail?, end: Zxid, in directory: DataDirectory, _ volume: inout Volume<D>
    ) throws(StorageError) {
        if let torn, torn.keepsEntries {
            let file = try volume.openForWriting(torn.file)
            defer { volume.close(file) }
            try volume.truncate(file, to: torn.offset)
            try volume.synchronize(file)
        }
        for name in try directory.logFiles(&volume).reversed() {
            // A log is named after its first transaction, so a log whose name is later than `end` has no entries.
            let isEmptied = torn.map { !$0.keepsEntries && $0.file == directory.logPath(name) } ?? false
            guard name > end || isEmptied else { continue }
            try volume.remove(directory.logPath(name))
            try volume.synchronizeDirectory(directory.logs)
        }
    }
}
