import ConclaveClient
import ConclaveCore

/// Changes the identity in a leader's node without stalling a `LeaderLatch` behind it; see ``CandidateNode``.
///
/// If a latch may be watching, one transaction deletes the node and creates it again under the same name, which makes
/// every library look again. Guarded writes and sequencers check only the name, so they stay valid. The term keeps its
/// token, although the new node has another `czxid`. The same transaction therefore stores `<node name> <token>` in
/// ``HandOver/recordName``. As after a hand-over, that write also raises later terms above the new `czxid`.
struct Announcement {
    let hold: Hold
    let identity: [UInt8]
    let acl: [ACL]

    func publish() async throws(ZooKeeperError) {
        let write = WriteOperation.setData(hold.path, identity, version: nil)
        guard let node = CandidateNode(at: hold.path) else { return _ = try await hold.guarded([write]) }
        try hold.confirm()
        let isWritten = try await node.writeUnlessLatchMayWatch(with: hold.client, acl: acl) {
            conditions throws(ZooKeeperError) in
            _ = try await hold.guarded([write] + conditions)
        }
        if isWritten { return }
        do throws(ZooKeeperError) {
            try await recreate(node)
        } catch let error where [.noAuth, .invalidACL, .quotaExceeded].contains(error.code) {
            _ = try await hold.guarded([write])
            node.warn(
                "could not replace the leader's node (\(error)); restart a LeaderLatch that waits behind it",
                through: hold.client)
        }
    }

    private func recreate(_ node: CandidateNode) async throws(ZooKeeperError) {
        let (recordPath, record) = (node.sibling(HandOver.recordName), Array("\(node.name.text) \(hold.token)".utf8))
        // The separate write gives the node a version above 0, which tells readers to look for the record.
        let replacement: [WriteOperation] = [
            .delete(node.path), .create(node.path, [], mode: .ephemeral, acl: acl), .setData(node.path, identity),
        ]
        hold.expectRecreation()
        var recordExists = true
        for _ in 0..<RecipeLimits.attempts.value {
            let store: WriteOperation =
                recordExists ? .setData(recordPath, record) : .create(recordPath, record, acl: acl)
            do {
                return _ = try await hold.guarded(replacement + [store])
            } catch let error where error.path == recordPath && [.noNode, .nodeExists].contains(error.code) {
                recordExists.toggle()
            }
        }
        throw ZooKeeperError(.badVersion, path: recordPath, message: "another client changed the node repeatedly")
    }

    /// Returns the fencing token of the first contender, for an observer: the recorded token if an announcement
    /// re-created the node, and otherwise its `czxid`. It costs a request only if a leader's node has been written.
    static func token(ofNodeAt path: String, _ stat: Stat, with client: ZooKeeperClient) async throws(ZooKeeperError)
        -> FencingToken
    {
        guard stat.version > 0, let node = CandidateNode(at: path),
            case let record?? = try await client.dataOfMany([node.sibling(HandOver.recordName)]).first
        else { return FencingToken(stat.czxid) }
        let words = String(decoding: record.bytes, as: UTF8.self).split(separator: " ").map(String.init)
        guard words.count == 2, words[0] == node.name.text else { return FencingToken(stat.czxid) }
        return FencingToken(words[1]) ?? FencingToken(stat.czxid)
    }
}
