import ConclaveCore
import ConclaveWire

/// Damaged bytes of a log, and the transactions that stood there.
package struct LogHole: Equatable, Sendable {
    let file: Zxid
    let bytes: Range<Int64>
    package let zxids: [Zxid]

    package var byteCount: Int { Int(bytes.upperBound - bytes.lowerBound) }
}

/// Mending logs entry by entry, for when no quorum of whole servers is left.
///
/// A zxid stands for the same transaction on every server, so any whole copy will do, from a damaged server too. A hole is
/// filled only if the entries fit it to the byte. That shows that nothing else stood there.
///
/// Source: Alagappan et al., Protocol-Aware Recovery (FAST 2018).
extension Store {
    /// How much a server fetches in this way.
    private static var holeLimitBytes: Int { 16 << 20 }

    /// In the logs behind the snapshot with which the recovery has failed.
    mutating func findHoles() throws(StorageError) -> [LogHole] {
        guard let base = newestSnapshot else { return [] }
        var confirmed: Zxid?
        if case .confirmed(let zxid) = try ConfirmedMark.read(directory, &volume) {
            confirmed = zxid
            // It may be all that shows the damage, and must do so after a power failure too.
            try ConfirmedMark.establish(zxid, directory, &volume).close(&volume)
        }
        let files = try directory.logFiles(&volume)
        var holes: [LogHole] = []
        for index in (files.lastIndex { $0.rawValue <= base.rawValue &+ 1 } ?? 0)..<files.count {
            guard let survey = try survey(files[index], wanted: []) else { return [] }
            for gap in survey.gaps {
                let next = gap.before ?? files.dropFirst(index + 1).first
                let last = if let next { joints.predecessor(of: next) } else { confirmed }
                guard let zxids = zxids(in: gap, of: files[index], through: last) else { continue }
                holes.append(LogHole(file: files[index], bytes: gap.bytes, zxids: zxids))
                guard holes.reduce(0, { $0 + $1.byteCount }) <= Self.holeLimitBytes else { return [] }
            }
        }
        return holes
    }

    /// `nil` if that is not known.
    private func zxids(in gap: LogSurvey.Gap, of file: Zxid, through last: Zxid?) -> [Zxid]? {
        if gap.before == file { return [] }
        let most = gap.bytes.count / (LogFormat.entryHeaderBytes + LogFormat.minimumTransactionBytes)
        var (found, next) = ([Zxid](), last)
        while let zxid = next, zxid >= file, zxid > gap.after ?? .zero, found.count < most {
            found.append(zxid)
            next = joints.predecessor(of: zxid)
            if gap.after == nil ? zxid == file : next == gap.after { return found.reversed() }
        }
        return nil
    }

    private mutating func survey(_ name: Zxid, wanted: Set<Zxid>) throws(StorageError) -> LogSurvey? {
        let path = directory.logPath(name)
        let file = try volume.open(path)
        defer { volume.close(file) }
        var reader = try LogFileReader(file, path: path, limit: options.maximumEntryBytes, &volume)
        return try LogSurvey.read(&reader, wanted: wanted, &volume)
    }

    /// Those of some entries that are whole here, as the log has them, as far as one message holds them.
    package mutating func entries(_ zxids: [Zxid]) throws(StorageError) -> [RepairMessage.Entry] {
        try begin(in: nil)
        do throws(StorageError) {
            let (files, wanted) = (try directory.logFiles(&volume), Set(zxids))
            var found: [RepairMessage.Entry] = []
            var room = RepairMessage.entryBytes
            for name in Set(wanted.compactMap { zxid in files.last { $0 <= zxid } }).sorted() {
                let places = try survey(name, wanted: wanted)?.places ?? [:]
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

    /// Writes entries where they stood, and reads everything again.
    package mutating func fill(
        _ holes: [LogHole], with entries: [Zxid: [UInt8]], into target: inout some RecoveryTarget
    )
        throws(StorageError) -> MemberData
    {
        try begin(in: nil)
        do throws(StorageError) {
            guard case .damaged(let server) = state else { throw StorageError(.misuse, "nothing is damaged") }
            for hole in holes {
                let bytes =
                    (hole.bytes.lowerBound == 0 ? LogFormat.header : []) + hole.zxids.flatMap { entries[$0] ?? [] }
                guard bytes.count == hole.byteCount else { continue }
                let file = try volume.openForWriting(directory.logPath(hole.file))
                defer { volume.close(file) }
                try volume.write(file, bytes.span, at: hole.bytes.lowerBound)
                try volume.synchronize(file)
            }
            return try examine(server, into: &target)
        } catch { throw fail(error) }
    }
}
