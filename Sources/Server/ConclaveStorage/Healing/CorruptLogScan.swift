import ConclaveCore

/// Scans a log, continuing past corruption, to find the intact entries and the corrupt ranges between them.
struct CorruptLogScan {
    /// A range of bytes that holds no valid entry.
    struct Gap {
        var bytes: Range<Int64>
        /// The gap lies after the intact entry `after` and before the intact entry `before`. Each is `nil` if the file
        /// has no entry on that side.
        var after: Zxid?
        var before: Zxid?
    }

    static let gapLimit = Limits.damagedStretches.value
    static let gapBytes = Int64(Limits.damagedStretch.value)

    private(set) var gaps: [Gap] = []
    /// The byte range of each wanted entry that was found.
    private(set) var places: [Zxid: Range<Int64>] = [:]

    /// Returns `nil` if the corruption exceeds the limits, or if entries after a gap are out of order. In that case the
    /// scan may have mistaken a node's data for a log entry.
    static func read<D: Disk>(_ reader: inout LogFileReader<D>, wanted: Set<Zxid>, _ volume: inout Volume<D>)
        throws(StorageError) -> CorruptLogScan?
    {
        var scan = CorruptLogScan()
        var window = reader.window
        var offset = Int64(LogFormat.headerBytes)
        var gapStart: Int64? = try reader.readHeader(&volume) == nil ? nil : 0
        var end = window.size
        var last: Zxid?
        while offset < end {
            guard let (zxid, bytes) = try reader.intactEntry(at: offset, &volume) else {
                if gapStart == nil || offset == LogFormat.headerBytes {
                    end = try window.endOfNonZero(in: offset..<end, &volume)
                }
                let start = gapStart ?? offset
                guard offset - start < gapBytes, scan.gaps.count < gapLimit else { return nil }
                (gapStart, offset) = (start, offset + 1)
                continue
            }
            if let start = gapStart.take() { scan.gaps.append(Gap(bytes: start..<offset, after: last, before: zxid)) }
            offset = bytes.upperBound
            if let last, zxid <= last {
                guard scan.gaps.isEmpty else { return nil }
                continue
            }
            if wanted.contains(zxid) { scan.places[zxid] = bytes }
            last = zxid
        }
        if let gapStart, gapStart < end { scan.gaps.append(Gap(bytes: gapStart..<end, after: last)) }
        return scan
    }
}
