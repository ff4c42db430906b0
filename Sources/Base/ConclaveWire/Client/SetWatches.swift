import ConclaveCore

/// The request with which a client restores its watches after reconnecting.
///
/// ```
/// long relative zxid | vector<ustring> data | exist | child | persistent | persistent recursive (setWatches2 only)
/// ```
///
/// A client with many watches splits them across several requests, to stay within the frame size limit.
package struct SetWatches: Equatable, Sendable {
    /// The newest zxid that the client has seen. The server immediately fires the watches on nodes that changed after
    /// it.
    package var relativeZxid: Zxid
    package var data: [NodePath]
    package var exist: [NodePath]
    package var child: [NodePath]
    package var persistent: [NodePath]
    package var persistentRecursive: [NodePath]

    package init(
        relativeZxid: Zxid, data: [NodePath] = [], exist: [NodePath] = [], child: [NodePath] = [],
        persistent: [NodePath] = [], persistentRecursive: [NodePath] = []
    ) {
        self.relativeZxid = relativeZxid
        self.data = data
        self.exist = exist
        self.child = child
        self.persistent = persistent
        self.persistentRecursive = persistentRecursive
    }

    /// The opcode to use. It is setWatches2 only if there are persistent watches, because servers before ZooKeeper 3.6
    /// do not support that opcode.
    package var operation: OperationCode {
        persistent.isEmpty && persistentRecursive.isEmpty ? .setWatches : .setWatches2
    }

    package var isEmpty: Bool {
        data.isEmpty && exist.isEmpty && child.isEmpty && persistent.isEmpty && persistentRecursive.isEmpty
    }

    package init(_ operation: OperationCode, from reader: inout ByteReader) throws(DecodingError) {
        relativeZxid = Zxid(rawValue: try reader.readInt64())
        data = try reader.readPaths()
        exist = try reader.readPaths()
        child = try reader.readPaths()
        persistent = operation == .setWatches2 ? try reader.readPaths() : []
        persistentRecursive = operation == .setWatches2 ? try reader.readPaths() : []
    }

    package func encode(into writer: inout ByteWriter) {
        writer.writeInt64(relativeZxid.rawValue)
        writer.writePaths(data)
        writer.writePaths(exist)
        writer.writePaths(child)
        guard operation == .setWatches2 else { return }
        writer.writePaths(persistent)
        writer.writePaths(persistentRecursive)
    }
}
