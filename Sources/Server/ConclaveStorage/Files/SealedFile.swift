import ConclaveCore

/// The frame of Conclave's small records.
///
/// ```
/// 8 bytes magic | int version, 1 | body | int Adler-32 of the bytes before
/// ```
enum SealedFile {
    static func bytes(magic: Int64, _ body: (inout ByteWriter) -> Void) -> [UInt8] {
        var writer = ByteWriter()
        write(magic: magic, into: &writer, body)
        return writer.bytes
    }

    /// Replaces the content of `writer` with a record, so that a caller can reuse its buffer.
    static func write(magic: Int64, into writer: inout ByteWriter, _ body: (inout ByteWriter) -> Void) {
        writer.truncate(to: 0)
        writer.writeInt64(magic)
        writer.writeInt32(1)
        body(&writer)
        writer.writeInt32(Int32(bitPattern: Adler32.checksum(writer.bytes.span)))
    }

    /// Decodes the body of a record. Returns `nil` if the record is corrupt.
    static func open<Value>(
        _ record: [UInt8], magic: Int64, _ decode: (inout ByteReader) throws(DecodingError) -> Value?
    ) -> Value? {
        guard record.count >= 16 else { return nil }
        let body = 12..<record.count - 4
        guard bytes(magic: magic, { $0.writeRaw(Array(record[body])) }) == record else { return nil }
        var reader = ByteReader(record, in: body)
        // A body that cannot be decoded is corrupt.
        return try? decode(&reader)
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
        return found.flatMap { SealedFile.open($0, magic: magic, decode) }
    }
}
