import ConclaveCore
import ConclaveStorage
import ConclaveTree

/// Encodes a whole tree as a snapshot, one slice at a time.
package struct TreeSnapshot: SnapshotBody {
    package private(set) var tree: DataTree
    private var hasBegun = false

    private static let sliceBytes = 256 << 10

    package init(_ tree: DataTree) { self.tree = tree }

    package var digest: SnapshotDigest {
        SnapshotDigest(zxid: tree.lastProcessed, digest: TreeDigest(value: tree.digest))
    }

    package mutating func nextSlice() -> [UInt8]? {
        guard hasBegun else {
            hasBegun = true
            return SnapshotEncoder.tables(tree.beginSnapshot())
        }
        guard tree.isSnapshotting else { return nil }
        var writer = ByteWriter()
        _ = tree.nextSnapshotNodes(limitBytes: Self.sliceBytes) { SnapshotEncoder.write($0, into: &writer) }
        return writer.bytes
    }
}
