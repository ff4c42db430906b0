import ConclaveClient
import ConclaveCore

/// Changes the identity in a leader's node without stalling a `LeaderLatch` behind it; see ``CandidateNode``.
///
/// If a latch may be watching, one transaction deletes the node and creates it again under the same name, which makes
/// every library look again. Guarded writes and sequencers check only the name, so they stay valid. The term keeps its
/// token, although the new node has another `czxid`. For observers, the same transaction therefore stores a note,
/// `<node name> <token>`, as the data of the election's node. The note is no child, because Curator takes every child
/// for a candidate. Only if the election's node cannot take the note does it go into ``HandOver/recordName``.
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
        // The separate write gives the node a version above 0, which tells readers to look for the note.
        let replacement: [WriteOperation] = [
            .delete(node.path), .create(node.path, [], mode: .ephemeral, acl: acl), .setData(node.path, identity),
        ]
        hold.expectRecreation()
        let note = Array("\(node.name.text) \(hold.token)".utf8)
        if try await commit(replacement, storing: note, in: node.parent) { return }
        try await HandOver.writeRecord(note, of: node.parent, acl: acl) {
            (record: [WriteOperation]) async throws(ZooKeeperError) -> Void in
            _ = try await hold.guarded(replacement + record)
        }
    }

    /// Commits the operations together with the note. Returns `false` if nothing was written, because the election's
    /// node holds other data or cannot be written.
    private func commit(
        _ operations: [WriteOperation], storing note: [UInt8], in election: String
    ) async throws(ZooKeeperError) -> Bool {
        var backoff = ConflictBackoff(on: hold.client.runtime)
        for _ in 0..<RecipeLimits.attempts.value {
            do throws(ZooKeeperError) {
                let present = try await hold.client.data(at: election)
                guard present.bytes.isEmpty || Note(present.bytes) != nil else { return false }
                backoff.willWrite(with: hold.client)
                _ = try await hold.guarded(operations + [.setData(election, note, version: present.stat.version)])
                return true
            } catch let error where error.path == election && [.noAuth, .badVersion, .noNode].contains(error.code) {
                // After `badVersion` the data is read again, because a concurrent announcement may have written it.
                if error.code != .badVersion { return false }
                await backoff.conflicted()
            }
        }
        return false
    }

    /// The token of a leader that has replaced its node.
    private struct Note {
        let name: String
        let token: FencingToken

        init?(_ bytes: [UInt8]) {
            let words = String(decoding: bytes, as: UTF8.self).split(separator: " ").map(String.init)
            guard words.count == 2, ContenderName(words[0])?.isCandidate == true, let token = FencingToken(words[1])
            else { return nil }
            (name, self.token) = (words[0], token)
        }
    }

    /// Returns the fencing token of the first contender, for an observer: the noted token if an announcement re-created
    /// the node, and otherwise its `czxid`. It costs a request only if a leader's node has been written.
    static func token(ofNodeAt path: String, _ stat: Stat, with client: ZooKeeperClient) async throws(ZooKeeperError)
        -> FencingToken
    {
        guard stat.version > 0, let node = CandidateNode(at: path) else { return FencingToken(stat.czxid) }
        return try await notedToken(of: node, with: client) ?? FencingToken(stat.czxid)
    }

    private static func notedToken(of node: CandidateNode, with client: ZooKeeperClient) async throws(ZooKeeperError)
        -> FencingToken?
    {
        // The note is in the hand-over record if the election's node could not take it.
        let places = try await client.dataOfMany([node.parent, node.sibling(HandOver.recordName)])
        return places.compactMap { $0.flatMap { Note($0.bytes) } }.first { $0.name == node.name.text }?.token
    }
}
