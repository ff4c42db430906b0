import ConclaveCore

/// Proof that the end of the last log was never synced, and so was never acknowledged. Only ``TailInspector`` can
/// create this value, and recovery needs it to truncate a log.
package struct TornTail: Equatable, Sendable {
    /// The path of the log.
    package let file: String
    /// The offset at which the log is truncated.
    package let offset: Int64
    /// The number of bytes from `offset` through the last non-zero byte.
    package let droppedBytes: Int64
    /// A description of the bad entry, for the operator.
    package let reason: String
    /// Whether intact entries precede `offset`. If none do, the file can be removed.
    let keepsEntries: Bool

    fileprivate init(file: String, damage: LogDamage, end: Int64, keepsEntries: Bool) {
        self.file = file
        offset = damage.offset
        droppedBytes = max(0, end - damage.offset)
        reason = damage.description
        self.keepsEntries = keepsEntries
    }
}

/// Distinguishes a torn write from the corruption of synced data.
///
/// Only the last write can be torn. It leaves the file too short, or leaves entire sectors unchanged. Those sectors are
/// zeros, because entries are never overwritten. A tail therefore counts as torn if
///
/// 1. no transaction that the ``ConfirmedMark`` reports as synced is missing,
/// 2. a sector of the bad entry is all zeros to its end, or the file ends inside the entry,
/// 3. no single flipped bit explains the bad entry, and
/// 4. no intact entry follows; or, if there is a mark, everything that follows fits into one unsynced write.
///
/// Anything else is corruption.
///
/// Source: the all-zero-sector rule comes from etcd's write-ahead log. This module's README lists the other rules.
struct TailInspector<D: Disk> {
    private var reader: LogFileReader<D>
    private let limit: Int
    /// The last transaction before the damage.
    private let last: Zxid

    init(_ reader: LogFileReader<D>, limit: Int, last: Zxid) {
        self.reader = reader
        self.limit = limit
        self.last = last
    }

    enum Verdict {
        case torn(TornTail)
        case corrupt(StorageError)
    }

    /// Classifies a bad entry in the last log as a torn write or as corruption.
    /// - Parameter confirmed: the highest zxid known to be synced, or `nil` if there is no valid ``ConfirmedMark``.
    mutating func classify(
        _ damage: LogDamage, confirmed: Zxid?, _ volume: inout Volume<D>
    ) throws(StorageError) -> Verdict {
        if let confirmed, last < confirmed {
            return .corrupt(
                error(
                    damage,
                    "this was synced once: transactions through \(confirmed) were confirmed, the last good one is \(last)"
                ))
        }
        let end = try endOfBytes(behind: damage, &volume)
        guard try isUnwritten(damage, &volume), try !isSingleFlippedBit(damage, &volume) else {
            return .corrupt(error(damage, "nothing proves that this was never synced"))
        }
        if let following = try firstEntry(behind: damage, before: end, &volume) {
            guard confirmed != nil else {
                return .corrupt(error(damage, "an intact entry follows at byte \(following)"))
            }
            guard end - damage.offset <= Int64(LogFormat.maximumUnsyncedBytes) else {
                return .corrupt(error(damage, "entries follow up to byte \(end), more than one write holds"))
            }
        }
        return .torn(
            TornTail(
                file: reader.path, damage: damage, end: end,
                keepsEntries: damage.offset > Int64(LogFormat.headerBytes)))
    }

    /// Returns whether a bad entry in an older log looks like a torn write. This is the only evidence available when
    /// the next log begins a new epoch, because the zxids then cannot reveal a gap.
    mutating func isTornWithoutMark(_ damage: LogDamage, _ volume: inout Volume<D>) throws(StorageError) -> Bool {
        guard case .torn = try classify(damage, confirmed: nil, &volume) else { return false }
        return true
    }

    private func error(_ damage: LogDamage, _ reason: String) -> StorageError {
        StorageError(
            .corrupt, file: reader.path, offset: damage.offset,
            "\(damage) (after transaction \(last)); \(reason)", advice: "Restore the file from a copy")
    }

    private mutating func endOfBytes(
        behind damage: LogDamage, _ volume: inout Volume<D>
    ) throws(StorageError) -> Int64 {
        var window = reader.window
        return try window.endOfNonZero(in: damage.offset..<window.size, &volume)
    }

    /// Returns whether part of the bad entry never reached the disk: the file ends early, or a sector is still zero.
    private mutating func isUnwritten(
        _ damage: LogDamage, _ volume: inout Volume<D>
    ) throws(StorageError) -> Bool {
        if case .cut = damage.kind { return true }
        var window = reader.window
        let sector = Int64(LogFormat.sectorBytes)
        var start = damage.offset
        while start < damage.end {
            let end = min((start / sector + 1) * sector, window.size)
            // The first four bytes of every entry are zero, so zeros there prove nothing.
            let isConclusive = start > damage.offset || end - start > 4
            if isConclusive, try window.firstNonZero(in: start..<end, &volume) == nil { return true }
            start = end
        }
        return false
    }

    /// Tries every offset after the bad entry and returns the first that holds an intact entry newer than `last`.
    private mutating func firstEntry(
        behind damage: LogDamage, before end: Int64, _ volume: inout Volume<D>
    ) throws(StorageError) -> Int64? {
        let leastBytes = LogFormat.entryHeaderBytes + LogFormat.minimumTransactionBytes
        let zxidOffset = LogFormat.entryHeaderBytes + 12
        var window = reader.window
        var offset = damage.offset + 1
        while offset + Int64(leastBytes) < end {
            let count = Int(min(Int64(64 << 10), end - offset))
            guard let piece = try window.load(offset, count, &volume) else { return nil }
            for index in 0...(count - leastBytes) {
                let start = piece.lowerBound + index
                let header = window.buffer.span.extracting(start..<(start + LogFormat.entryHeaderBytes))
                let (checksum, length) = LogFormat.entryHeader(header)
                guard checksum > 0, checksum <= UInt32.max, length >= LogFormat.minimumTransactionBytes,
                    Int(length) <= limit
                else { continue }
                // The eight bytes are there, so reading them cannot fail.
                var number = ByteReader(window.buffer, in: (start + zxidOffset)..<(start + zxidOffset + 8))
                guard let zxid = try? number.readInt64(), Zxid(rawValue: zxid) > last else { continue }
                // The reader has its own buffer, so this call does not invalidate `window` or `piece`.
                if case .transaction = try reader.entry(at: offset + Int64(index), &volume) {
                    return offset + Int64(index)
                }
            }
            offset += Int64(count - leastBytes + 1)
        }
        return nil
    }

    // MARK: Flipped bits

    /// Returns whether flipping one bit would make the entry valid, which indicates corruption and not a torn write.
    private mutating func isSingleFlippedBit(
        _ damage: LogDamage, _ volume: inout Volume<D>
    ) throws(StorageError) -> Bool {
        switch damage.kind {
        case .header, .hole: return false
        case .badEnd(let byte):
            if (byte ^ LogFormat.endOfEntry).nonzeroBitCount == 1 { return true }
        case .badChecksum(let stored, let computed):
            if (stored ^ Int64(computed)).nonzeroBitCount == 1 { return true }
            let body = (damage.offset + Int64(LogFormat.entryHeaderBytes))..<(damage.end - 1)
            var window = reader.window
            guard let range = try window.load(body.lowerBound, Int(body.upperBound - body.lowerBound), &volume)
            else { return false }
            let bytes = window.buffer.span.extracting(range)
            if let stored = UInt32(exactly: stored), FlippedBit.explains(stored, computed, bytes) { return true }
        case .badLength, .cut: break
        }
        return try isWholeWithAnotherLength(damage, &volume)
    }

    private mutating func isWholeWithAnotherLength(
        _ damage: LogDamage, _ volume: inout Volume<D>
    ) throws(StorageError) -> Bool {
        let headerBytes = LogFormat.entryHeaderBytes
        var window = reader.window
        guard let header = try window.load(damage.offset, headerBytes, &volume) else { return false }
        let (stored, length) = LogFormat.entryHeader(window.buffer.span.extracting(header))
        for bit in 0..<32 {
            let other = length ^ (1 << bit)
            guard other >= LogFormat.minimumTransactionBytes, Int(other) <= limit,
                let range = try window.load(damage.offset, headerBytes + Int(other) + 1, &volume),
                window.buffer[range.upperBound - 1] == LogFormat.endOfEntry
            else { continue }
            let body = (range.lowerBound + headerBytes)..<(range.upperBound - 1)
            if stored == Int64(Adler32.checksum(window.buffer.span.extracting(body))) { return true }
        }
        return false
    }
}
