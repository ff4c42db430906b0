import ConclaveCore
import ConclaveWire

extension ByteWriter {
    /// Appends node metadata in the 60-byte format of snapshots.
    @inlinable
    package mutating func writeStoredStat(_ stat: StoredStat) {
        writeWords(
            (
                stat.czxid.rawValue.upperWord, stat.czxid.rawValue.lowerWord,
                stat.mzxid.rawValue.upperWord, stat.mzxid.rawValue.lowerWord,
                stat.ctime.upperWord, stat.ctime.lowerWord, stat.mtime.upperWord, stat.mtime.lowerWord,
                stat.version.word, stat.childCreates.word, stat.aversion.word,
                stat.owner.upperWord, stat.owner.lowerWord,
                stat.pzxid.rawValue.upperWord, stat.pzxid.rawValue.lowerWord
            ))
    }
}

extension ByteReader {
    /// Reads node metadata in the 60-byte format of snapshots.
    package mutating func readStoredStat() throws(DecodingError) -> StoredStat {
        guard remaining >= 60 else { throw .truncated }
        return StoredStat(
            czxid: Zxid(rawValue: try readInt64()), mzxid: Zxid(rawValue: try readInt64()),
            ctime: try readInt64(), mtime: try readInt64(),
            version: try readInt32(), childCreates: try readInt32(), aversion: try readInt32(),
            owner: try readInt64(), pzxid: Zxid(rawValue: try readInt64()))
    }
}
