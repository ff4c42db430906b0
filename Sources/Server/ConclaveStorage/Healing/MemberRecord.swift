import ConclaveCore

/// Records what Apache ZooKeeper's file formats cannot show about an ensemble member: which server owns the files,
/// whether the epoch files were altered, and whether transactions are missing between two epochs. The record fits into
/// one sector and is overwritten in place.
///
/// ```
///  0  8 bytes  "CNCLMMBR"
///  8  int      version, 1
/// 12  long     server
/// 20  long     accepted epoch, at least
/// 28  long     current epoch, at least
/// 36  long     current epoch, at most
/// 44  32 times int epoch, long zxid that precedes the epoch's first transaction; unused entries are zero
///     int      Adler-32 of the bytes before
/// ```
struct MemberRecord: Equatable, Sendable {
    private static let magic: Int64 = 0x434E_434C_4D4D_4252
    private static let byteCount = 48 + 12 * EpochBoundaries.limit

    var server: Int64
    var accepted: Int64
    /// The values that the `currentEpoch` file may hold. The range covers the old and the new epoch while that file is
    /// being replaced.
    var current: ClosedRange<Int64>
    var epochBoundaries = EpochBoundaries()

    /// Returns whether the values in the epoch files are consistent with this record.
    func allows(_ epochs: StoredEpochs) -> Bool {
        guard epochs.accepted >= accepted, epochs.current >= current.lowerBound else { return false }
        // A higher accepted epoch may come from a server that ran on these files without updating the record, so the
        // upper bound does not apply then.
        return epochs.accepted > accepted || epochs.current <= current.upperBound
    }

    /// Updates the record before `epoch` becomes the current epoch. `last` is the newest logged transaction.
    mutating func expect(_ epoch: Int64, after last: Zxid) {
        current = min(current.lowerBound, epoch)...max(current.upperBound, epoch)
        if last.rawValue <= epoch << 32 { epochBoundaries.expect(UInt32(truncatingIfNeeded: epoch), after: last) }
    }

    /// Stores the record durably. An existing record is overwritten in place, which needs no free space.
    func store<D: Disk>(in folder: String, _ volume: inout Volume<D>) throws(StorageError) {
        guard try Self.read(in: folder, &volume) != nil else {
            return try volume.publish(bytes, as: FileName.member, in: folder)
        }
        try write(in: folder, syncs: true, &volume)
        try volume.synchronizeDirectory(folder)
    }

    /// Returns `nil` if the record is missing or corrupt. A corrupt record says nothing about the other files.
    static func read<D: Disk>(in folder: String, _ volume: inout Volume<D>) throws(StorageError) -> MemberRecord? {
        guard let bytes = try volume.readSmallFile(PathText.join(folder, FileName.member)), bytes.count == byteCount
        else { return nil }
        return SealedFile.open(bytes, magic: magic, decode)
    }

    private static func decode(_ reader: inout ByteReader) throws(DecodingError) -> MemberRecord? {
        let (server, accepted) = (try reader.readInt64(), try reader.readInt64())
        let (least, most) = (try reader.readInt64(), try reader.readInt64())
        var epochBoundaries = EpochBoundaries()
        for _ in 0..<EpochBoundaries.limit {
            let (epoch, before) = (UInt32(bitPattern: try reader.readInt32()), Zxid(rawValue: try reader.readInt64()))
            if epoch > 0 { epochBoundaries.add(.init(epoch: epoch, before: before)) }
        }
        guard least <= most else { return nil }
        return MemberRecord(server: server, accepted: accepted, current: least...most, epochBoundaries: epochBoundaries)
    }

    func write<D: Disk>(in folder: String, syncs: Bool, _ volume: inout Volume<D>) throws(StorageError) {
        let file = try volume.openForWriting(PathText.join(folder, FileName.member))
        defer { volume.close(file) }
        let bytes = bytes
        try volume.write(file, bytes.span, at: 0)
        if syncs { try volume.synchronize(file) }
    }

    var bytes: [UInt8] {
        SealedFile.bytes(magic: Self.magic) { writer in
            for number in [server, accepted, current.lowerBound, current.upperBound] { writer.writeInt64(number) }
            for boundary in epochBoundaries.all {
                writer.writeInt32(Int32(bitPattern: boundary.epoch))
                writer.writeInt64(boundary.before.rawValue)
            }
            writer.writeRaw([UInt8](repeating: 0, count: Self.byteCount - 4 - writer.count))
        }
    }
}

/// For each recent epoch, the zxid that precedes its first transaction. Zxids alone cannot reveal a gap between two
/// epochs, because any transaction may be the last of its epoch.
struct EpochBoundaries: Equatable, Sendable {
    struct Boundary: Equatable, Sendable {
        let epoch: UInt32
        let before: Zxid
    }

    static let limit = 32
    private(set) var all: [Boundary] = []

    mutating func add(_ boundary: Boundary) {
        all = all.filter { $0.epoch != boundary.epoch }.suffix(Self.limit - 1) + [boundary]
    }

    /// Adds the boundary of an epoch that has no transaction yet. Earlier epochs without transactions are dropped, so
    /// that a series of elections does not evict the boundaries that occur in the log.
    mutating func expect(_ epoch: UInt32, after last: Zxid) {
        all.removeAll { $0.epoch > last.epoch }
        add(Boundary(epoch: epoch, before: last))
    }

    /// Returns the zxid that directly precedes `zxid`, or `nil` if it is unknown.
    func predecessor(of zxid: Zxid) -> Zxid? {
        zxid.counter > 1 ? Zxid(rawValue: zxid.rawValue - 1) : all.last { $0.epoch == zxid.epoch }?.before
    }

    /// Returns whether `next` starts an epoch whose recorded predecessor is not `last`, which means that the log has a
    /// gap.
    func separates(_ last: Zxid, from next: Zxid) -> Bool {
        guard next.counter == 1, let before = predecessor(of: next) else { return false }
        // A zxid with counter 0 marks the start of an epoch and covers all earlier transactions.
        return last.counter == 0 ? last < before : last != before
    }
}
