import ConclaveCore

/// The big-endian 32-bit halves of a 64-bit integer. Fixed-size records are assembled from such words and appended in
/// one write, which needs one capacity check instead of one per field.
extension Int64 {
    @inlinable package var upperWord: UInt32 { UInt32(truncatingIfNeeded: self >> 32).bigEndian }
    @inlinable package var lowerWord: UInt32 { UInt32(truncatingIfNeeded: self).bigEndian }
}

extension Int32 {
    @inlinable package var word: UInt32 { UInt32(bitPattern: self).bigEndian }
}

extension ByteWriter {
    /// Appends node metadata in the 68-byte format of the client protocol.
    @inlinable
    package mutating func writeStat(_ stat: Stat) {
        writeWords(
            (
                stat.czxid.rawValue.upperWord, stat.czxid.rawValue.lowerWord,
                stat.mzxid.rawValue.upperWord, stat.mzxid.rawValue.lowerWord,
                stat.ctime.upperWord, stat.ctime.lowerWord, stat.mtime.upperWord, stat.mtime.lowerWord,
                stat.version.word, stat.cversion.word, stat.aversion.word,
                stat.ephemeralOwner.rawValue.upperWord, stat.ephemeralOwner.rawValue.lowerWord,
                stat.dataLength.word, stat.numChildren.word,
                stat.pzxid.rawValue.upperWord, stat.pzxid.rawValue.lowerWord
            ))
    }
}

extension ByteReader {
    /// Reads node metadata in the 68-byte format of the client protocol.
    package mutating func readStat() throws(DecodingError) -> Stat {
        guard remaining >= 68 else { throw .truncated }
        return Stat(
            czxid: Zxid(rawValue: try readInt64()), mzxid: Zxid(rawValue: try readInt64()),
            ctime: try readInt64(), mtime: try readInt64(),
            version: try readInt32(), cversion: try readInt32(), aversion: try readInt32(),
            ephemeralOwner: SessionID(rawValue: try readInt64()),
            dataLength: try readInt32(), numChildren: try readInt32(),
            pzxid: Zxid(rawValue: try readInt64()))
    }
}
