import ConclaveCore

/// Asks a `getChildren2` for the newest children only, so that joining a long queue costs no more than joining a short one.
///
/// ```
/// path | watch | int 0x4E455753 ("NEWS") | int count
/// ```
///
/// If the node has more children than that, the answer has at most so many, and each that is left out is older than each that is
/// listed. `numChildren` in the answer tells whether some are left out. Apache's servers, and earlier ones of Conclave, ignore the
/// last eight bytes and list all.
package enum NewestChildren {
    private static let mark: Int32 = 0x4E45_5753

    package static func encode(_ count: Int32, into writer: inout ByteWriter) {
        writer.writeInt32(mark)
        writer.writeInt32(count)
    }

    /// Reads the count behind path and flag. Anything else that stands there is left alone.
    package static func read(from reader: inout ByteReader) -> Int32? {
        guard reader.remaining == 8 else { return nil }
        var rest = reader
        guard (try? rest.readInt32()) == mark, let count = try? rest.readInt32(), count > 0 else { return nil }
        reader = rest
        return count
    }
}
