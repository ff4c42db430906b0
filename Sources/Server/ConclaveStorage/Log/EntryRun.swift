import ConclaveCore

/// The fast path of log replay: decodes entries that are fully buffered, intact and consecutively numbered.
///
/// Startup spends most of its time here and in ``NodeRun``. Any other entry ends the run and is left to
/// ``LogFileReader``.
struct EntryRun {
    private(set) var transactions: [Transaction] = []

    /// The maximum length of a run. The tree prefetches the nodes of a run, and a processor can overlap about this many
    /// cache misses.
    private static let countLimit = 16

    /// - Parameter last: the zxid that precedes the first entry of the run.
    /// - Returns: the number of bytes consumed.
    mutating func read(
        _ buffer: [UInt8], from start: Int, behind last: Zxid, maximumEntryBytes: Int, _ recent: inout RecentEntries
    ) -> Int {
        transactions.removeAll(keepingCapacity: true)
        let span = buffer.span
        var (place, next) = (start, last.successor)
        while transactions.count < Self.countLimit, buffer.count - place > LogFormat.entryHeaderBytes {
            let begin = place + LogFormat.entryHeaderBytes
            let (stored, length) = LogFormat.entryHeader(span.extracting(place..<begin))
            let end = begin + Int(length)
            guard length >= LogFormat.minimumTransactionBytes, length <= maximumEntryBytes, end < buffer.count,
                buffer[end] == LogFormat.endOfEntry
            else { break }
            let checksum = Adler32.checksum(span.extracting(begin..<end))
            var reader = ByteReader(buffer, in: begin..<end)
            // The error can be dropped, because `LogFileReader` reads the same entry next and reports it.
            guard stored == checksum, let transaction = try? TransactionCodec.decode(&reader),
                transaction.header.zxid == next
            else { break }
            recent.append(transaction.header.zxid, checksum: checksum)
            (place, next) = (end + 1, transaction.header.zxid.successor)
            transactions.append(transaction)
        }
        return place - start
    }
}
