import ConclaveCore

/// The frame of Conclave's small records.
///
/// ```
/// 8 bytes magic | int version, 1 | body | int Adler-32 of the bytes before
/// ```
enum SealedFile {
    static func bytes(magic: Int64, _ body: (inout ByteWriter) -> Void) -> [UInt8] {
        var writer = ByteWriter()
        writer.writeInt64(magic)
        writer.writeInt32(1)
        body(&writer)
        writer.writeInt32(Int32(bitPattern: Adler32.checksum(writer.bytes.span)))
        return writer.bytes
    }
}

extension Volume {
    /// Decodes the body of a ``SealedFile``. Returns `nil` if the file is missing, corrupt or longer than `limit` bytes.
    mutating func readSealed<Value>(
        _ path: String, magic: Int64, limit: Int = 4096, _ decode: (inout ByteReader) throws(DecodingError) -> Value?
    ) throws(StorageError) -> Value? {
        let found: [UInt8]?
        do { found = try readSmallFile(path, limit: limit) } catch {
            guard error.code == .corrupt else { throw error }
            return nil
        }
        guard let bytes = found, bytes.count >= 16 else { return nil }
        let body = 12..<bytes.count - 4
        guard SealedFile.bytes(magic: magic, { $0.writeRaw(Array(bytes[body])) }) == bytes else { return nil }
        var reader = ByteReader(bytes, in: body)
        // A body that cannot be decoded is corrupt.
        return try? decode(&reader)
    }
}
