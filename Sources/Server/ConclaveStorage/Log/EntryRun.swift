import ConclaveCore
import ConclaveWire

/// Entries of a log about which there is nothing to say: whole in a buffer, sound, and numbered one after the other.
///
/// A start spends its time here; see ``NodeRun``. Whatever else stands in a log ends the run and is left to ``LogFileReader``.
struct EntryRun {
    private(set) var transactions: [Transaction] = []

    /// As many as can wait for memory at the same time, about.
    private static let countLimit = 16

    /// - Parameter last: the transaction in front of the first.
    /// - Returns: how many bytes the run takes.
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
            // The reader of the file comes to the same entry next, and says what is wrong with it.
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
