import ConclaveCore

/// An extension of `getChildren2` that lets a server omit children which a lock's contender or a queue's consumer
/// does not need, so that a long queue costs no more than a short one. One hint also tells since when a lock is held.
///
/// ```
/// path | watch | int 0x4E455753 ("NEWS") | int count
/// path | watch | int 0x4E4F5244 ("NORD") | buffer prefix
/// path | watch | int 0x46524545 ("FREE") | int count | int skip | buffer suffix
/// path | watch | int 0x4C454654 ("LEFT") | int count
/// ```
///
/// The client can detect omissions from `numChildren` in the reply. A server that does not know a hint ignores its
/// bytes and lists all children, as Apache ZooKeeper does.
package enum ListingHint: Hashable, Sendable {
    /// The reply lists at most this many children, and every omitted child is older than every listed child.
    case newest(Int32)
    /// The reply omits the readers of a read/write lock, except for the newest reader whose name begins with the
    /// prefix. An empty prefix keeps no reader.
    case withoutReaders(keeping: [UInt8])
    /// The reply lists `count` free items in the order of their numbers, or all if there are fewer. It begins after
    /// `skip` free items, modulo the number of places at which it could begin.
    ///
    /// An item is a child whose name ends in ten digits. It is free unless it has a namesake below
    /// the path with `claimsSuffix` appended.
    case free(count: Int32, skip: Int32, claimsSuffix: [UInt8])
    /// The reply lists at most this many of the oldest children as `name/time`. The time is when a predecessor of the
    /// child was last deleted, in milliseconds since 1970, or 0 if none was. If it is unknown, the child is omitted.
    case departures(Int32)

    /// The highest count that ``departures(_:)`` may ask for.
    package static let departureLimit: Int32 = 1_000

    private static let newestMark: Int32 = 0x4E45_5753
    private static let withoutReadersMark: Int32 = 0x4E4F_5244
    private static let freeMark: Int32 = 0x4652_4545
    private static let departuresMark: Int32 = 0x4C45_4654
    /// The texts that precede the sequence number in a reader's name. The first is Curator's, and the second kazoo's.
    private static let readerMarks = [Array("__READ__".utf8), Array("__rlock__".utf8)]

    /// Returns whether ``withoutReaders(keeping:)`` omits this name, which must end in a reader's mark and ten digits.
    package static func isReader(_ name: ArraySlice<UInt8>) -> Bool {
        let start = name.dropLast(10)
        return name.suffix(10).allSatisfy { (UInt8(ascii: "0")...UInt8(ascii: "9")).contains($0) }
            && readerMarks.contains { start.suffix($0.count).elementsEqual($0) }
    }

    package func encode(into writer: inout ByteWriter) {
        switch self {
        case .newest(let count):
            writer.writeInt32(Self.newestMark)
            writer.writeInt32(count)
        case .withoutReaders(let prefix):
            writer.writeInt32(Self.withoutReadersMark)
            writer.writeBuffer(prefix[...])
        case .free(let count, let skip, let suffix):
            for number in [Self.freeMark, count, skip] { writer.writeInt32(number) }
            writer.writeBuffer(suffix[...])
        case .departures(let count):
            writer.writeInt32(Self.departuresMark)
            writer.writeInt32(count)
        }
    }

    /// Reads the hint that follows the path and the watch flag. If the rest of the request is not exactly one hint,
    /// this returns `nil` and consumes nothing.
    package static func read(from reader: inout ByteReader) -> ListingHint? {
        guard reader.remaining >= 8 else { return nil }
        var rest = reader
        let hint: ListingHint
        // Bytes that cannot be decoded are not a hint, and are ignored like any other bytes after a request.
        switch try? rest.readInt32() {
        case newestMark:
            guard let count = try? rest.readInt32(), count > 0 else { return nil }
            hint = .newest(count)
        case withoutReadersMark:
            guard let prefix = try? rest.readBuffer() else { return nil }
            hint = .withoutReaders(keeping: prefix)
        case freeMark:
            guard let count = try? rest.readInt32(), count > 0, let skip = try? rest.readInt32(), skip >= 0,
                let suffix = try? rest.readBuffer()
            else { return nil }
            hint = .free(count: count, skip: skip, claimsSuffix: suffix)
        case departuresMark:
            guard let count = try? rest.readInt32(), (1...departureLimit).contains(count) else { return nil }
            hint = .departures(count)
        default: return nil
        }
        guard rest.remaining == 0 else { return nil }
        reader = rest
        return hint
    }
}
