import ConclaveCore

/// An extension of `getChildren2` that requests only the newest children, so that joining a long queue costs no more
/// than joining a short one.
///
/// ```
/// path | watch | int 0x4E455753 ("NEWS") | int count
/// ```
///
/// The reply lists at most `count` children, and every omitted child is older than every listed child. The client can
/// detect omissions from `numChildren` in the reply. Apache ZooKeeper and earlier Conclave releases ignore the last
/// eight bytes and list all children.
package enum NewestChildren {
    private static let mark: Int32 = 0x4E45_5753

    package static func encode(_ count: Int32, into writer: inout ByteWriter) {
        writer.writeInt32(mark)
        writer.writeInt32(count)
    }

    /// Reads the count that follows the path and the watch flag. If the extension is absent, this returns `nil` and
    /// consumes nothing.
    package static func read(from reader: inout ByteReader) -> Int32? {
        guard reader.remaining == 8 else { return nil }
        var rest = reader
        guard (try? rest.readInt32()) == mark, let count = try? rest.readInt32(), count > 0 else { return nil }
        reader = rest
        return count
    }
}
