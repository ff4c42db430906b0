import ConclaveCore
import ConclaveWire

/// A corrupt byte range of a log, with the zxids of the transactions that it held.
package struct LogHole: Equatable, Sendable {
    typealias Patch = (offset: Int64, bytes: [UInt8])

    let file: Zxid
    let bytes: Range<Int64>
    package let zxids: [Zxid]

    package var byteCount: Int { Int(bytes.upperBound - bytes.lowerBound) }

    /// Returns the bytes that repair the hole, or `nil` if the entries do not fill it exactly.
    func patch(of entries: [Zxid: [UInt8]]) -> Patch? {
        let filling = (bytes.lowerBound == 0 ? LogFormat.header : []) + zxids.flatMap { entries[$0] ?? [] }
        return filling.count == byteCount ? (bytes.lowerBound, filling) : nil
    }
}

/// Repairs individual log entries when no quorum of intact servers is left.
///
/// A zxid identifies the same transaction on every server, so any intact copy of an entry will do, even from a server
/// with other corruption. A hole is filled only if the entries match its size exactly, which shows that it held nothing
/// else.
///
/// Source: Alagappan et al., Protocol-Aware Recovery (FAST 2018).
extension Store {
    /// Finds the holes in the logs that follow the snapshot loaded by the failed recovery.
    mutating func findHoles() throws(StorageError) -> [LogHole] {
        guard let base = newestSnapshot else { return [] }
        var confirmed: Zxid?
        if case .confirmed(let zxid) = try ConfirmedMark.read(directory, &volume) {
            confirmed = zxid
            // Sync the mark, because it may be the only evidence of the corruption and must survive a power failure.
            try ConfirmedMark.establish(zxid, directory, &volume).close(&volume)
        }
        let files = try directory.logFiles(&volume)
        var holes: [LogHole] = []
        for index in (files.lastIndex { $0.rawValue <= base.rawValue &+ 1 } ?? 0)..<files.count {
            guard let scan = try scanLog(files[index], wanted: []) else { return [] }
            for gap in scan.gaps {
                let next = gap.before ?? files.dropFirst(index + 1).first
                let last = if let next { epochBoundaries.predecessor(of: next) } else { confirmed }
                guard let zxids = zxids(in: gap, of: files[index], through: last) else { continue }
                holes.append(LogHole(file: files[index], bytes: gap.bytes, zxids: zxids))
                guard holes.reduce(0, { $0 + $1.byteCount }) <= Limits.repairedBytes.value else { return [] }
            }
        }
        return holes
    }

    /// Returns the zxids of the transactions that the gap held, or `nil` if they cannot be determined.
    private func zxids(in gap: CorruptLogScan.Gap, of file: Zxid, through last: Zxid?) -> [Zxid]? {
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

    private mutating func scanLog(_ name: Zxid, wanted: Set<Zxid>) throws(StorageError) -> CorruptLogScan? {
        let path = directory.logPath(name)
        let file = try volume.open(path)
        defer { volume.close(file) }
        var reader = try LogFileReader(file, path: path, limit: options.maximumEntryBytes, &volume)
        return try CorruptLogScan.read(&reader, wanted: wanted, &volume)
    }

    /// Returns the raw log entries for those `zxids` that are intact on this server, up to the size of one repair
    /// message.
    package mutating func entries(_ zxids: [Zxid]) throws(StorageError) -> [RepairMessage.Entry] {
        try begin(in: nil)
        do throws(StorageError) {
            let (files, wanted) = (try directory.logFiles(&volume), Set(zxids))
            var found: [RepairMessage.Entry] = []
            var room = RepairMessage.entryBytes
            for name in Set(wanted.compactMap { zxid in files.last { $0 <= zxid } }).sorted() {
                let places = try scanLog(name, wanted: wanted)?.places ?? [:]
                let file = try volume.open(directory.logPath(name))
                defer { volume.close(file) }
                for (zxid, place) in places.sorted(by: { $0.key < $1.key }) where place.count <= room {
                    var bytes: [UInt8] = []
                    room -= try volume.read(file, at: place.lowerBound, count: place.count, into: &bytes)
                    found.append(.init(zxid: zxid, bytes: bytes))
                }
            }
            return found
        } catch { throw fail(error) }
    }

    /// Writes the entries into the holes and runs recovery again.
    package mutating func fill(
        _ holes: [LogHole], with entries: [Zxid: [UInt8]], into target: inout some RecoveryTarget
    )
        throws(StorageError) -> MemberData
    {
        try begin(in: nil)
        do throws(StorageError) {
            guard case .damaged(let server) = state else { throw StorageError(.misuse, "nothing is damaged") }
            for file in Set(holes.map(\.file)).sorted() {
                let patches = holes.filter { $0.file == file }.compactMap { $0.patch(of: entries) }
                if !patches.isEmpty { try repair(file, with: patches) }
            }
            return try examine(server, into: &target)
        } catch { throw fail(error) }
    }

    /// Replaces the log with a repaired copy. If the log were patched in place and the sync failed, it would look
    /// intact only until the next power failure.
    private mutating func repair(_ name: Zxid, with patches: [LogHole.Patch]) throws(StorageError) {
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
