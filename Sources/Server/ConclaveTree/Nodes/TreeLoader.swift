import ConclaveCore
import ConclaveStorage

/// Builds a tree from the snapshot and the transactions that storage reads during recovery.
package struct TreeLoader: RecoveryTarget {
    package private(set) var tree: DataTree
    package private(set) var problems: [LoadProblem] = []
    private var effects = TreeEffects(isRecording: false)
    /// Transactions after which the tree's digest was not what the log says.
    package private(set) var digestMismatches: [TreeEffects.DigestMismatch] = []

    /// The newest transactions, for servers that catch up.
    private var recent = RingBuffer<(transaction: Transaction, bytes: Int)>()
    private var recentBytes = 0
    private let recentLimit: (count: Int, bytes: Int)
    private var hashes: [UInt32] = []
    /// Keeps the compiler from leaving out reads whose only use is to fill the cache.
    private var touched: UInt64 = 0

    /// - Parameter keepingRecent: how many of the newest transactions to keep, and their greatest total size.
    package init(options: TreeOptions, keepingRecent recentLimit: (count: Int, bytes: Int) = (0, 0)) {
        tree = DataTree(options: options)
        self.recentLimit = recentLimit
    }

    /// Removes and encodes the newest transactions. Each is freed once it is encoded, so they never exist twice.
    package mutating func takeRecent() -> [Proposal] {
        var proposals: [Proposal] = []
        while let oldest = recent.popFirst() { proposals.append(Proposal(oldest.transaction)) }
        recentBytes = 0
        return proposals
    }

    package mutating func beginSnapshot() { tree.beginLoading() }

    package mutating func session(_ session: SessionID, timeoutMilliseconds: Int32) {
        tree.loadSession(session, timeoutMilliseconds: timeoutMilliseconds)
    }

    package mutating func acl(key: Int64, _ acl: [ACL]) { tree.loadACL(key: key, acl: acl) }

    package mutating func node(path: Span<UInt8>, data: Span<UInt8>?, aclKey: Int64, stat: StoredStat) -> Bool {
        tree.loadNode(path: path, data: data, aclKey: aclKey, stat: stat)
    }

    package mutating func endSnapshot(zxid: Zxid, digest: (zxid: Zxid, digest: TreeDigest)?) {
        problems = tree.finishLoading(zxid: zxid, digest: digest)
    }

    /// Replays a batch of transactions. It first prefetches the hash buckets of all new nodes, so that their cache
    /// misses overlap; see ``PathTable/touch(_:)``.
    package mutating func replay(run: [Transaction]) {
        hashes.removeAll(keepingCapacity: true)
        for index in run.indices {
            guard case .create(let create) = run[index].change else { continue }
            hashes.append(UInt32(truncatingIfNeeded: tree.hash(create.path.utf8.span)))
        }
        for hash in hashes { touched &+= tree.table.touch(hash) }
        for index in run.indices { replay(run[index]) }
    }

    package mutating func replay(_ transaction: Transaction) {
        tree.apply(transaction, effects: &effects)
        if recentLimit.count > 0 {
            let bytes = TransactionCodec.usualBytes(transaction.change)
            recent.append((transaction, bytes))
            recentBytes += bytes
            while recent.count > recentLimit.count || recentBytes > recentLimit.bytes, let oldest = recent.popFirst() {
                recentBytes -= oldest.bytes
            }
        }
        if let mismatch = effects.digestMismatch {
            // The first few mismatches are enough for a diagnosis.
            if digestMismatches.count < 16 { digestMismatches.append(mismatch) }
            effects.removeAll()
        }
    }
}
