import ConclaveCore

/// The result of reading the next entry of a log file.
enum LogStep {
    case transaction(Transaction)
    /// The file ends here, or only zero padding follows.
    case cleanEnd
    /// The bytes are not a valid entry. ``TailInspector`` decides whether they are a torn write or corruption.
    case damage(LogDamage)
}

/// A place in a log where a valid entry was expected but not found.
struct LogDamage: Equatable, Sendable {
    enum Kind: Equatable, Sendable {
        /// The file header is invalid.
        case header
        /// The checksum and length are zero, as they are after the last entry, but non-zero bytes follow.
        case hole
        case badLength(Int32)
        /// The file ends inside the entry.
        case cut(missingBytes: Int64)
        case badChecksum(stored: Int64, computed: UInt32)
        case badEnd(UInt8)
    }

    let kind: Kind
    /// The file offset at which the bad entry begins.
    let offset: Int64
    /// The file offset at which the bad entry ends, as far as that can be determined.
    let end: Int64
}

extension LogDamage: CustomStringConvertible {
    var description: String {
        switch kind {
        case .header: "expected the header of a log (ZKLG, version 2, database 0), found something else"
        case .hole: "expected an entry or zeros up to the end of the file, found zeros followed by other bytes"
        case .badLength(let length): "expected the length of a transaction, found \(length)"
        case .cut(let missing): "the file ends inside an entry, \(missing) bytes are missing"
        case .badChecksum(let stored, let computed):
            "the entry's checksum is 0x\(String(UInt64(bitPattern: stored), radix: 16)), "
                + "its bytes have 0x\(String(computed, radix: 16))"
        case .badEnd(let byte): "expected the end of an entry (0x42), found 0x\(String(byte, radix: 16))"
        }
    }
}

/// Reads one log file from the beginning, entry by entry, in bounded memory.
struct LogFileReader<D: Disk> {
    let path: String
    private(set) var window: FileWindow<D>
    /// Where the next entry begins.
    private(set) var offset: Int64 = 0
    /// The checksum of the last intact entry that was read.
    private(set) var checksum: UInt32 = 0
    private let limit: Int

    init(_ file: D.File, path: String, limit: Int, _ volume: inout Volume<D>) throws(StorageError) {
        self.path = path
        self.limit = limit
        window = try FileWindow(file, &volume)
    }

    /// Continues reading at `offset`, where an earlier read found an entry.
    mutating func resume(at offset: Int64) { self.offset = offset }

    /// Reads the next entry, checking the file header first. At the end or at a bad entry the reader does not advance.
    ///
    /// - Throws: `.corrupt` for an entry that has a valid checksum but cannot be decoded.
    mutating func next(_ volume: inout Volume<D>) throws(StorageError) -> LogStep {
        if offset == 0 {
            if let damage = try readHeader(&volume) { return .damage(damage) }
            offset = Int64(LogFormat.headerBytes)
        }
        switch try entry(at: offset, &volume) {
        case .cleanEnd: return .cleanEnd
        case .damage(let damage): return .damage(damage)
        case .transaction(let range):
            var reader = ByteReader(window.buffer, in: range)
            do {
                let transaction = try TransactionCodec.decode(&reader)
                offset += Int64(LogFormat.entryHeaderBytes + range.count + 1)
                return .transaction(transaction)
            } catch {
                throw StorageError(
                    .corrupt, file: path, offset: offset,
                    "the entry's checksum is right, but this release cannot decode its transaction: \(error)")
            }
        }
    }

    /// Reads into `run` the entries after `last` that are already buffered, intact and consecutively numbered.
    mutating func read(_ run: inout EntryRun, behind last: Zxid, _ recent: inout RecentEntries) {
        offset += Int64(
            run.read(window.buffer, from: Int(offset - window.base), behind: last, maximumEntryBytes: limit, &recent))
    }

    /// Skips the next entry without decoding it, if it is intact and its zxid is at most `last`.
    /// - Returns: the entry's zxid, or `nil` if nothing was skipped. ``next(_:)`` then reports what follows.
    mutating func skip(through last: Zxid, _ volume: inout Volume<D>) throws(StorageError) -> Zxid? {
        if offset == 0 {
            guard try readHeader(&volume) == nil else { return nil }
            offset = Int64(LogFormat.headerBytes)
        }
        // No entry is shorter than a transaction's header, so looking ahead cannot fail.
        guard case .transaction(let range) = try entry(at: offset, &volume),
            let zxid = try? TransactionCodec.peekZxid(ByteReader(window.buffer, in: range)), zxid <= last
        else { return nil }
        offset += Int64(LogFormat.entryHeaderBytes + range.count + 1)
        return zxid
    }

    /// The time in the header of an entry that has just been skipped.
    mutating func time(ofEntryAt place: Int64, _ volume: inout Volume<D>) throws(StorageError) -> WallTime? {
        guard case .transaction(let range) = try entry(at: max(place, Int64(LogFormat.headerBytes)), &volume) else {
            return nil
        }
        // The time follows the session, the cxid and the zxid. No entry is shorter than its header.
        var reader = ByteReader(window.buffer, in: range.dropFirst(8 + 4 + 8))
        return (try? reader.readInt64()).map(WallTime.init)
    }

    /// Returns the newest transaction at or before `last`, skipping earlier entries without verifying them.
    ///
    /// The lengths of skipped entries are trusted. If one is wrong, the scan does not arrive at an entry with a valid
    /// checksum.
    mutating func newest(through last: Zxid, _ volume: inout Volume<D>) throws(StorageError) -> Transaction? {
        var newest: (place: Int64, zxid: Zxid)?
        if offset == 0 {
            guard try readHeader(&volume) == nil else { return nil }
            offset = Int64(LogFormat.headerBytes)
        }
        while let (zxid, end) = try peekEntry(&volume), zxid <= last {
            // An entry that is a duplicate or reuses a zxid comes later in the file but is not newer, so ignore it.
            if newest.map({ zxid > $0.zxid }) ?? true { newest = (offset, zxid) }
            offset = end
        }
        guard let newest else { return nil }
        offset = newest.place
        guard case .transaction(let transaction) = try next(&volume) else { return nil }
        return transaction
    }

    /// Returns the next entry's zxid and end offset without verifying its checksum, or `nil` if there is no entry.
    private mutating func peekEntry(_ volume: inout Volume<D>) throws(StorageError) -> (zxid: Zxid, end: Int64)? {
        let headerBytes = LogFormat.entryHeaderBytes
        guard let header = try window.load(offset, headerBytes, &volume) else { return nil }
        let length = Int(LogFormat.entryHeader(window.buffer.span.extracting(header)).length)
        guard length >= LogFormat.minimumTransactionBytes, length <= limit,
            let range = try window.load(offset, headerBytes + length + 1, &volume),
            let zxid = try? TransactionCodec.peekZxid(
                ByteReader(window.buffer, in: (range.lowerBound + headerBytes)..<(range.upperBound - 1)))
        else { return nil }
        return (zxid, offset + Int64(range.count))
    }

    /// Returns the zxid and byte range of the entry at `offset` if it is intact. Most other offsets are rejected
    /// cheaply, from the header alone.
    mutating func intactEntry(at offset: Int64, _ volume: inout Volume<D>) throws(StorageError) -> (Zxid, Range<Int64>)?
    {
        guard let header = try window.load(offset, LogFormat.entryHeaderBytes, &volume) else { return nil }
        let (checksum, length) = LogFormat.entryHeader(window.buffer.span.extracting(header))
        guard UInt32(exactly: checksum) != nil, length > 0,
            case .transaction(let range) = try entry(at: offset, &volume),
            let zxid = try? TransactionCodec.peekZxid(ByteReader(window.buffer, in: range))
        else { return nil }
        return (zxid, offset..<offset + Int64(LogFormat.entryHeaderBytes + range.count + 1))
    }

    mutating func readHeader(_ volume: inout Volume<D>) throws(StorageError) -> LogDamage? {
        let headerBytes = LogFormat.headerBytes
        guard let range = try window.load(0, headerBytes, &volume) else {
            return LogDamage(kind: .cut(missingBytes: Int64(headerBytes) - window.size), offset: 0, end: window.size)
        }
        guard Array(window.buffer[range]) == LogFormat.header else {
            return LogDamage(kind: .header, offset: 0, end: Int64(headerBytes))
        }
        return nil
    }

    enum Entry {
        case transaction(Range<Int>)
        case cleanEnd
        case damage(LogDamage)
    }

    /// Verifies the framing and checksum of the entry at `offset`, without decoding its transaction.
    mutating func entry(at offset: Int64, _ volume: inout Volume<D>) throws(StorageError) -> Entry {
        let headerBytes = LogFormat.entryHeaderBytes
        guard let header = try window.load(offset, headerBytes, &volume) else {
            let isZero = try window.firstNonZero(in: offset..<window.size, &volume) == nil
            if isZero { return .cleanEnd }
            let missing = Int64(headerBytes) - (window.size - offset)
            return .damage(LogDamage(kind: .cut(missingBytes: missing), offset: offset, end: window.size))
        }
        let (stored, length) = LogFormat.entryHeader(window.buffer.span.extracting(header))
        if stored == 0, length == 0 {
            let isZero = try window.firstNonZero(in: offset..<window.size, &volume) == nil
            return isZero
                ? .cleanEnd : .damage(LogDamage(kind: .hole, offset: offset, end: offset + Int64(headerBytes)))
        }
        guard length >= LogFormat.minimumTransactionBytes, Int(length) <= limit else {
            return .damage(
                LogDamage(kind: .badLength(length), offset: offset, end: offset + Int64(headerBytes)))
        }
        let byteCount = headerBytes + Int(length) + 1
        guard let range = try window.load(offset, byteCount, &volume) else {
            let missing = Int64(byteCount) - (window.size - offset)
            return .damage(LogDamage(kind: .cut(missingBytes: missing), offset: offset, end: window.size))
        }
        let body = (range.lowerBound + headerBytes)..<(range.upperBound - 1)
        let computed = Adler32.checksum(window.buffer.span.extracting(body))
        let end = offset + Int64(byteCount)
        guard stored == Int64(computed) else {
            return .damage(
                LogDamage(kind: .badChecksum(stored: stored, computed: computed), offset: offset, end: end))
        }
        let endByte = window.buffer[range.upperBound - 1]
        guard endByte == LogFormat.endOfEntry else {
            return .damage(LogDamage(kind: .badEnd(endByte), offset: offset, end: end))
        }
        checksum = computed
        return .transaction(body)
    }
}

extension LogFormat {
    /// Decodes the checksum and the length from the 12 bytes of an entry header.
    static func entryHeader(_ bytes: Span<UInt8>) -> (checksum: Int64, length: Int32) {
        precondition(bytes.count == entryHeaderBytes, "an entry's header has 12 bytes, not \(bytes.count)")
        // SAFETY: The precondition leaves bytes 0..<8 inside.
        let checksum = unsafe bytes.bytes.unsafeLoadUnaligned(fromByteOffset: 0, as: Int64.self)
        // SAFETY: The precondition leaves bytes 8..<12 inside.
        let length = unsafe bytes.bytes.unsafeLoadUnaligned(fromByteOffset: 8, as: Int32.self)
        return (Int64(bigEndian: checksum), Int32(bigEndian: length))
    }
}
