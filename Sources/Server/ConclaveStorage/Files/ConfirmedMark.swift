import ConclaveCore

/// The highest zxid that is known to be synced, kept in a small file beside the logs.
///
/// Apache ZooKeeper's log format does not record which entries were synced. A bad entry could therefore be a harmless
/// torn write or the loss of an acknowledged transaction, and this file tells the two apart. The file is rewritten
/// after each sync of the log but is not synced itself, so after a power failure it may lag behind the log. It is never
/// ahead, and a lagging mark only detects fewer losses. Apache's server ignores the file.
///
/// ```
///  0  8 bytes  "CNCLMARK"
///  8  int      version, 1
/// 12  long     zxid
/// 20  int      Adler-32 of the bytes before
/// ```
///
/// Source: the persist record of Alagappan et al., Protocol-Aware Recovery (FAST 2018), weakened to one per log.
struct ConfirmedMark<D: Disk> {
    static var byteCount: Int { 24 }

    private let file: D.File
    private(set) var zxid: Zxid
    /// Reused after every sync to avoid allocations.
    private var buffer = ByteWriter()

    /// The result of reading the mark file.
    enum Found: Equatable {
        case absent
        case damaged
        case confirmed(Zxid)
    }

    static func read(_ directory: DataDirectory, _ volume: inout Volume<D>) throws(StorageError) -> Found {
        guard let bytes = try volume.readSmallFile(directory.confirmedPath) else { return .absent }
        guard bytes.count == byteCount else { return .damaged }
        return SealedFile.open(bytes, magic: magic) { reader throws(DecodingError) in
            Found.confirmed(Zxid(rawValue: try reader.readInt64()))
        } ?? .damaged
    }

    /// Opens or creates the mark file and durably writes `zxid` to it.
    static func establish(
        _ zxid: Zxid, _ directory: DataDirectory, _ volume: inout Volume<D>
    ) throws(StorageError) -> ConfirmedMark {
        let path = directory.confirmedPath
        if try !volume.exists(path) {
            var writer = ByteWriter()
            encode(zxid, into: &writer)
            try volume.publish(writer.bytes, as: FileName.confirmed, in: directory.logs)
            return ConfirmedMark(file: try volume.openForWriting(path), zxid: zxid)
        }
        var mark = ConfirmedMark(file: try volume.openForWriting(path), zxid: zxid)
        do { try mark.set(zxid, &volume) } catch {
            mark.close(&volume)
            throw error
        }
        return mark
    }

    private init(file: D.File, zxid: Zxid) {
        self.file = file
        self.zxid = zxid
    }

    /// Records that the log has been synced through `zxid`. The mark file itself is not synced.
    mutating func confirm(_ zxid: Zxid, _ volume: inout Volume<D>) throws(StorageError) {
        Self.encode(zxid, into: &buffer)
        try volume.write(file, buffer.bytes.span, at: 0)
        self.zxid = zxid
    }

    /// Writes `zxid` and syncs the mark file. Always lower the mark this way, so that a crash cannot undo the change.
    mutating func set(_ zxid: Zxid, _ volume: inout Volume<D>) throws(StorageError) {
        try confirm(zxid, &volume)
        try volume.truncate(file, to: Int64(Self.byteCount))
        try volume.synchronize(file)
    }

    func close(_ volume: inout Volume<D>) { volume.close(file) }

    private static var magic: Int64 { 0x434E_434C_4D41_524B }

    private static func encode(_ zxid: Zxid, into writer: inout ByteWriter) {
        SealedFile.write(magic: magic, into: &writer) { $0.writeInt64(zxid.rawValue) }
    }
}
