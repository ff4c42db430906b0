import ConclaveCore
import ConclaveWire

/// A request for log entries, or its reply, with which servers repair a corrupt log over their election ports. Only
/// Conclave's servers understand these messages. Other servers read them as votes with an unknown state and ignore
/// them.
///
/// ```
/// int length | int 100 | 36 zeros | int count | long zxid …
/// int length | int 101 | 36 zeros | int count | long zxid, buffer entry …
/// ```
package enum RepairMessage: Equatable, Sendable {
    package struct Entry: Equatable, Sendable {
        package let zxid: Zxid
        /// The entry in the log file's format: checksum, length, transaction and end marker.
        package let bytes: [UInt8]

        package init(zxid: Zxid, bytes: [UInt8]) {
            self.zxid = zxid
            self.bytes = bytes
        }
    }

    case wanted([Zxid])
    case found([Entry])

    package static let countLimit = 1_000
    /// The maximum size of any message on an election connection, excluding its length prefix.
    package static let maximumBytes = 524_288
    /// The maximum total size of the entries in one message.
    package static let entryBytes = min(Limits.repairedEntry.value, maximumBytes - 44 - 12 * countLimit)
    private static let (wantedKind, foundKind, paddingBytes) = (Int32(100), Int32(101), 36)

    package var frame: [UInt8] {
        var writer = ByteWriter()
        let start = writer.openLength()
        func begin(_ kind: Int32, _ count: Int) {
            writer.writeInt32(kind)
            writer.writeRaw([UInt8](repeating: 0, count: Self.paddingBytes))
            writer.writeInt32(Int32(count))
        }
        switch self {
        case .wanted(let zxids):
            begin(Self.wantedKind, zxids.count)
            for zxid in zxids { writer.writeInt64(zxid.rawValue) }
        case .found(let entries):
            begin(Self.foundKind, entries.count)
            for entry in entries {
                writer.writeInt64(entry.zxid.rawValue)
                writer.writeBuffer(entry.bytes)
            }
        }
        writer.closeLength(at: start)
        return writer.bytes
    }

    /// Decodes a message whose length prefix has been removed.
    package init(_ bytes: [UInt8], in range: Range<Int>) throws(DecodingError) {
        var reader = ByteReader(bytes, in: range)
        let kind = try reader.readInt32()
        try reader.skip(Self.paddingBytes)
        let count = try reader.readCount(minimumElementBytes: 8)
        guard kind == Self.wantedKind || kind == Self.foundKind, count <= Self.countLimit else {
            throw .invalid("a message of kind \(kind) about \(count) entries")
        }
        var entries: [Entry] = []
        for _ in 0..<count {
            let zxid = Zxid(rawValue: try reader.readInt64())
            entries.append(Entry(zxid: zxid, bytes: kind == Self.foundKind ? try reader.readBuffer() ?? [] : []))
        }
        self = kind == Self.foundKind ? .found(entries) : .wanted(entries.map(\.zxid))
    }
}
