import ConclaveCore

/// The file `conclave.epoch`, which remembers how far fencing tokens have come. It lies in `dataDir` itself, so that it
/// outlives the folder `version-2`.
///
/// ```
/// "CNCLEPCH" | int version, 1 | long highest | boolean hasJoined | boolean mustSkip | int Adler-32 of the bytes before
/// ```
package struct EpochMark: Equatable, Sendable {
    private static let magic: Int64 = 0x434E_434C_4550_4348
    /// The mark may lag by this many epochs, so that an ordinary election does not have to sync it.
    private static let lag = FirstEpoch.margin / 10

    /// The highest epoch in which this directory has been used.
    package var highest: Int64 = 0
    /// Whether the server has had a leader together with other voters, and has not started without them since.
    package var hasJoined = false
    /// Whether a decision may have dropped writes, so that the next epoch must be a ``FirstEpoch`` above `highest`.
    package var mustSkip = false

    package init() {}

    /// Returns the mark of a server that goes on in `epoch`. It equals this mark unless the file needs an update.
    package func reaching(_ epoch: Int64, asMember: Bool) -> EpochMark {
        var next = self
        (next.hasJoined, next.mustSkip) = (hasJoined || asMember, false)
        if next != self || highest == 0 || epoch - highest >= Self.lag { next.highest = max(highest, epoch) }
        return next
    }

    /// Returns an empty mark if the file is missing or corrupt.
    static func read<D: Disk>(in directory: DataDirectory, _ volume: inout Volume<D>) throws(StorageError) -> EpochMark
    {
        try volume.readSealed(PathText.join(directory.root, FileName.epochMark), magic: magic) {
            reader throws(DecodingError) in
            var mark = EpochMark()
            mark.highest = min(max(0, try reader.readInt64()), Int64(Int32.max))
            (mark.hasJoined, mark.mustSkip) = (try reader.readBool(), try reader.readBool())
            return mark
        } ?? EpochMark()
    }

    func publish<D: Disk>(in directory: DataDirectory, _ volume: inout Volume<D>) throws(StorageError) {
        let bytes = SealedFile.bytes(magic: Self.magic) { writer in
            writer.writeInt64(highest)
            writer.writeBool(hasJoined)
            writer.writeBool(mustSkip)
        }
        try volume.publish(bytes, as: FileName.epochMark, in: directory.root)
    }
}
