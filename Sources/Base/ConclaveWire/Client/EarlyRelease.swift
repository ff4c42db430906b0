import ConclaveCore

/// The release of a lock that a server may announce to the next waiter before the release is committed.
///
/// This extension of the protocol has four parts:
///
/// ```
/// the holder's multi   create RECEIPT with the data  int "EARL" | long -1;  delete RECEIPT;  delete NODE
/// the transaction      the same, but the leader has replaced -1 by the barrier
/// the waiter's exists  path | watch | int "EARL"
/// the announcement     "created RECEIPT" and "deleted NODE", each with 0x100 added to the event's type
/// ```
///
/// No read ever returns the receipt's data, because the same transaction deletes the receipt. A leader that does not
/// know the extension leaves the -1 in place, and no server then announces the release.
///
/// Source: ClientProtocol.md, "Early releases".
package enum EarlyRelease {
    /// The data of a receipt whose holder asks for an announcement.
    package static let receiptData = receiptData(barrier: noBarrier)
    /// The bit that marks the type of an announced event.
    package static let eventFlag: Int32 = 0x100

    static let mark: Int32 = 0x4541_524C
    /// The barrier of a release to which no leader has given one.
    package static let noBarrier = Zxid(rawValue: -1)
    private static let dataBytes = 12

    package static func receiptData(barrier: Zxid) -> [UInt8] {
        var writer = ByteWriter(capacity: dataBytes)
        writer.writeInt32(mark)
        writer.writeInt64(barrier.rawValue)
        return writer.bytes
    }

    /// Returns the range of ``receiptData`` in the body of a multi, or `nil` if the multi asks for no announcement.
    package static func receiptDataRange(in multi: ByteReader) -> Range<Int>? {
        var reader = multi
        guard let header = try? MultiHeader(from: &reader), readBarrier(of: header.type, from: &reader) == noBarrier
        else { return nil }
        return (reader.offset - dataBytes)..<reader.offset
    }

    /// Returns the body of `multi` with the barrier in place of the bytes at `range`.
    package static func setting(_ barrier: Zxid, at range: Range<Int>, in multi: ByteReader) -> [UInt8] {
        var writer = ByteWriter(capacity: multi.remaining)
        writer.writeRaw(multi.bytes[multi.offset..<range.lowerBound])
        writer.writeRaw(receiptData(barrier: barrier))
        writer.writeRaw(multi.bytes[range.upperBound..<multi.end])
        return writer.bytes
    }

    /// Returns whether the bytes that follow the watch flag of an `exists` ask for announcements, and consumes them if
    /// so.
    package static func readWatchMark(from reader: inout ByteReader) -> Bool {
        var rest = reader
        guard rest.remaining == 4, (try? rest.readInt32()) == mark else { return false }
        reader = rest
        return true
    }

    /// Reads the path and the data of a create, which begin its request and its record alike. Bytes that cannot be
    /// decoded are no receipt.
    package static func readBarrier(of operation: OperationCode, from reader: inout ByteReader) -> Zxid? {
        guard operation == .create || operation == .create2, (try? reader.readPathRange()) != nil,
            (try? reader.readInt32()) == Int32(dataBytes), (try? reader.readInt32()) == mark
        else { return nil }
        return (try? reader.readInt64()).map(Zxid.init(rawValue:))
    }
}
