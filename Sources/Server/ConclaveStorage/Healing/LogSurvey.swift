import ConclaveCore
import ConclaveWire

/// Reads a log past its damage: which entries are whole, and what lies between them.
struct LogSurvey {
    /// Bytes that are no entries.
    struct Gap {
        var bytes: Range<Int64>
        /// The whole entries on both sides; `nil` at the ends of the file.
        var after: Zxid?
        var before: Zxid?
    }

    static let gapLimit = Limits.damagedStretches.value
    static let gapBytes = Int64(Limits.damagedStretch.value)

    private(set) var gaps: [Gap] = []
    /// Where the wanted entries are.
    private(set) var places: [Zxid: Range<Int64>] = [:]

    /// `nil` if the damage is beyond the limits, or entries behind it are out of order: a node's value may look like one.
    static func read<D: Disk>(_ reader: inout LogFileReader<D>, wanted: Set<Zxid>, _ volume: inout Volume<D>)
        throws(StorageError) -> LogSurvey?
    {
        var survey = LogSurvey()
        var window = reader.window
        var offset = Int64(LogFormat.headerBytes)
        var gapStart: Int64? = try reader.readHeader(&volume) == nil ? nil : 0
        var end = window.size
        var last: Zxid?
        while offset < end {
            guard let (zxid, bytes) = try reader.wholeEntry(at: offset, &volume) else {
                if gapStart == nil || offset == LogFormat.headerBytes {
                    end = try window.endOfNonZero(in: offset..<end, &volume)
                }
                let start = gapStart ?? offset
                guard offset - start < gapBytes, survey.gaps.count < gapLimit else { return nil }
                (gapStart, offset) = (start, offset + 1)
                continue
            }
            if let start = gapStart.take() { survey.gaps.append(Gap(bytes: start..<offset, after: last, before: zxid)) }
            offset = bytes.upperBound
            if let last, zxid <= last {
                guard survey.gaps.isEmpty else { return nil }
                continue
            }
            if wanted.contains(zxid) { survey.places[zxid] = bytes }
            last = zxid
        }
        if let gapStart, gapStart < end { survey.gaps.append(Gap(bytes: gapStart..<end, after: last)) }
        return survey
    }
}
