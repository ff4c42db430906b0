import ConclaveCore

/// The file `conclave.committed`, which holds the highest zxid that the member knows to be committed. It is overwritten
/// about once a second without a sync, so after a power failure it may lag or be empty. It is only a lower bound.
///
/// ```
/// "CNCLCOMM" | int version, 1 | long zxid | int Adler-32 of the bytes before
/// ```
enum CommittedMark {
    private static let magic: Int64 = 0x434E_434C_434F_4D4D

    static func read<D: Disk>(in folder: String, _ volume: inout Volume<D>) throws(StorageError) -> Zxid {
        try volume.readSealed(PathText.join(folder, FileName.committed), magic: magic) { reader throws(DecodingError) in
            Zxid(rawValue: try reader.readInt64())
        } ?? .zero
    }

    /// - Returns: whether the file is new, so that its folder needs a sync.
    @discardableResult
    static func write<D: Disk>(_ zxid: Zxid, in folder: String, _ volume: inout Volume<D>) throws(StorageError) -> Bool
    {
        let path = PathText.join(folder, FileName.committed)
        let bytes = SealedFile.bytes(magic: magic) { $0.writeInt64(zxid.rawValue) }
        let isNew = try !volume.exists(path)
        let file = try isNew ? volume.create(path) : volume.openForWriting(path)
        defer { volume.close(file) }
        try volume.write(file, bytes.span, at: 0)
        return isNew
    }
}
