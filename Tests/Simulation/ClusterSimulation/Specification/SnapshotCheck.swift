import ConclaveCore
import ConclaveSimulator
import ConclaveStorage
import ConclaveTree

/// Checks the contents of snapshots. In the model, SNAP carries a prefix of the history, so a real snapshot must carry
/// the state that this prefix produces.
enum SnapshotCheck {
    /// Cost: the prefix is replayed from its beginning.
    static func compare(_ bytes: [UInt8], with prefix: ArraySlice<History.Entry>) throws(Rejection) {
        let last = prefix.last?.zxid ?? .zero
        var replayed = TreeLoader(options: TreeOptions())
        let sent: TreeLoader
        do throws(DecodingError) {
            for entry in prefix { replayed.replay(try Proposal(body: entry.value).transaction) }
            sent = try load(bytes, at: last)
        } catch {
            throw Rejection("LeaderSyncFollower", "the snapshot at \(last) cannot be read: \(error)")
        }
        try require(
            sent.tree.sessions == replayed.tree.sessions, "LeaderSyncFollower",
            "the snapshot at \(last) has other sessions than the history")
        try require(
            sent.problems.isEmpty && sent.tree.digest == replayed.tree.digest, "LeaderSyncFollower",
            "the snapshot at \(last) has other nodes than the history")
    }

    private static func load(_ bytes: [UInt8], at zxid: Zxid) throws(DecodingError) -> TreeLoader {
        var (decoder, loader) = (SnapshotStreamDecoder(), TreeLoader(options: TreeOptions()))
        decoder.append(bytes.span)
        loader.beginSnapshot()
        while let batch = try decoder.next() {
            let bytes = batch.bytes
            let span = bytes.span
            for record in batch.records {
                switch record {
                case .session(let session): loader.session(session.id, timeoutMilliseconds: session.timeoutMilliseconds)
                case .acl(let entry): loader.acl(key: entry.key, entry.acl)
                case .node(let node):
                    let data: Span<UInt8>? = if let range = node.data { span.extracting(range) } else { nil }
                    // The result can be ignored, because the loader records a node without a parent among its problems.
                    _ = loader.node(path: span.extracting(node.path), data: data, aclKey: node.aclKey, stat: node.stat)
                }
            }
        }
        guard decoder.isComplete else { throw .invalid("a snapshot without its end") }
        loader.endSnapshot(zxid: zxid, digest: nil)
        return loader
    }
}
