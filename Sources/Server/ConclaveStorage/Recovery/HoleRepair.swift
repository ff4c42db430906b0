import ConclaveCore

/// Repairs individual log entries when no quorum of intact servers is left.
///
/// A zxid identifies the same transaction on every server, so any intact copy of an entry will do, even from a server
/// with other corruption. A hole is filled only if the entries match its size exactly, which shows that it held nothing
/// else.
///
/// Source: Alagappan et al., Protocol-Aware Recovery (FAST 2018).
struct HoleRepair<D: Disk> {
    let directory: DataDirectory
    let options: StorageOptions

    /// Finds the holes in the logs that follow `base`, the snapshot that the failed recovery loaded.
    func findHoles(after base: Zxid, _ epochBoundaries: EpochBoundaries, _ volume: inout Volume<D>) throws(StorageError)
        -> [LogHole]
    {
        var confirmed: Zxid?
        if case .confirmed(let zxid) = try ConfirmedMark.read(directory, &volume) {
            confirmed = zxid
            // Sync the mark, because it may be the only evidence of the corruption and must survive a power failure.
            try ConfirmedMark.establish(zxid, directory, &volume).close(&volume)
        }
        let files = try directory.logFiles(&volume)
        var holes: [LogHole] = []
        for index in (files.lastIndex { $0.rawValue <= base.rawValue &+ 1 } ?? 0)..<files.count {
            guard let scan = try scanLog(files[index], wanted: [], &volume) else { return [] }
            for gap in scan.gaps {
                let next = gap.before ?? files.dropFirst(index + 1).first
                let last = if let next { epochBoundaries.predecessor(of: next) } else { confirmed }
                guard let zxids = zxids(in: gap, of: files[index], through: last, epochBoundaries) else { continue }
                holes.append(LogHole(file: files[index], bytes: gap.bytes, zxids: zxids))
                guard holes.reduce(0, { $0 + $1.byteCount }) <= Limits.repairedBytes.value else { return [] }
            }
        }
        return holes
    }

    /// Returns the raw log entries for those `zxids` that are intact on this server, up to the size of one repair
    /// message.
    func entries(_ zxids: [Zxid], _ volume: inout Volume<D>) throws(StorageError) -> [RepairMessage.Entry] {
        let (files, wanted) = (try directory.logFiles(&volume), Set(zxids))
        var found: [RepairMessage.Entry] = []
        var room = RepairMessage.entryBytes
        for name in Set(wanted.compactMap { zxid in files.last { $0 <= zxid } }).sorted() {
            let places = try scanLog(name, wanted: wanted, &volume)?.places ?? [:]
            let file = try volume.open(directory.logPath(name))
            defer { volume.close(file) }
            for (zxid, place) in places.sorted(by: { $0.key < $1.key }) where place.count <= room {
                var bytes: [UInt8] = []
                room -= try volume.read(file, at: place.lowerBound, count: place.count, into: &bytes)
                found.append(.init(zxid: zxid, bytes: bytes))
            }
        }
        return found
    }

    /// Writes the entries into those holes that they fill exactly.
    func fill(_ holes: [LogHole], with entries: [Zxid: [UInt8]], _ volume: inout Volume<D>) throws(StorageError) {
        for file in Set(holes.map(\.file)).sorted() {
            let patches = holes.filter { $0.file == file }.compactMap { $0.patch(of: entries) }
            if !patches.isEmpty { try repair(file, with: patches, &volume) }
        }
    }

    /// Returns the zxids of the transactions that the gap held, or `nil` if they cannot be determined.
    private func zxids(
        in gap: CorruptLogScan.Gap, of file: Zxid, through last: Zxid?, _ epochBoundaries: EpochBoundaries
    ) -> [Zxid]? {
        if gap.before == file { return [] }
        let most = gap.bytes.count / (LogFormat.entryHeaderBytes + LogFormat.minimumTransactionBytes)
        var (found, next) = ([Zxid](), last)
        while let zxid = next, zxid >= file, zxid > gap.after ?? .zero, found.count < most {
            found.append(zxid)
            next = epochBoundaries.predecessor(of: zxid)
            if gap.after == nil ? zxid == file : next == gap.after { return found.reversed() }
        }
        return nil
    }

    private func scanLog(_ name: Zxid, wanted: Set<Zxid>, _ volume: inout Volume<D>) throws(StorageError)
        -> CorruptLogScan?
    {
        let path = directory.logPath(name)
        let file = try volume.open(path)
        defer { volume.close(file) }
        var reader = try LogFileReader(file, path: path, limit: options.maximumEntryBytes, &volume)
        return try CorruptLogScan.read(&reader, wanted: wanted, &volume)
    }

    /// Replaces the log with a repaired copy. If the log were patched in place and the sync failed, it would look
    /// intact only until the next power failure.
    private func repair(_ name: Zxid, with patches: [LogHole.Patch], _ volume: inout Volume<D>) throws(StorageError) {
        let log = try volume.open(directory.logPath(name))
        defer { volume.close(log) }
        let copy = try volume.copy(log, through: try volume.size(of: log), to: directory.repairCopyPath)
        defer { volume.close(copy) }
        for (offset, bytes) in patches { try volume.write(copy, bytes.span, at: offset) }
        try volume.synchronize(copy)
        try volume.rename(directory.repairCopyPath, to: directory.logPath(name))
        try volume.synchronizeDirectory(directory.logs)
    }
}
