import ConclaveCore
import ConclaveStorage

/// A problem that was found while loading a snapshot. The tree is still consistent.
package enum LoadProblem: Equatable, Sendable {
    /// A node refers to a key that is missing from the ACL table. Only the super user can access the node until its ACL
    /// is set again.
    case unknownACLKey(Int64)
    /// A built-in node was missing and has been created.
    case missingBuiltInNode(NodePath)
    /// The number of nodes that were dropped because they had no parent, were duplicates or had an invalid path.
    case unplacedNodes(Int)
    /// The digest stored in the file differs from the digest of the loaded nodes.
    case digestMismatch(expected: Int64, found: Int64)
    /// The number of TTL nodes found while extended types are disabled. They would be mistaken for ephemeral nodes of
    /// dead sessions and deleted, so the server must refuse to start.
    case timeToLiveNodesWithoutExtendedTypes(Int)
}

extension LoadProblem: CustomStringConvertible {
    package var description: String {
        switch self {
        case .unknownACLKey(let key): "the ACL table lacks the key \(key) that nodes refer to; they are locked"
        case .missingBuiltInNode(let path): "the node \(path) was missing and has been created"
        case .unplacedNodes(let count): "\(count) nodes have no parent, have an invalid path or are duplicates"
        case .digestMismatch(let expected, let found): "the digest is \(found), the file says \(expected)"
        case .timeToLiveNodesWithoutExtendedTypes(let count):
            "\(count) nodes have a time to live, but extendedTypesEnabled is off: they would be lost"
        }
    }
}

/// The temporary state that is needed while a snapshot is loaded.
struct LoadingState: Sendable {
    var unknownKeys: [Int64] = []
    var unplaced = 0
    /// Caches the previous node's parent, because most nodes in a snapshot follow a sibling.
    var parentPath: [UInt8] = []
    var parent = DataTree.root
    /// Nodes that are not in the path table yet.
    var unindexed: [(hash: UInt32, slot: UInt32)] = []
    /// The parents whose children were not loaded in creation order and must be sorted.
    var unsortedParents: Set<UInt32> = []
    /// Accumulates the results of prefetch reads, so that the compiler does not optimise those reads away.
    var touched: UInt64 = 0
    /// The number of nodes that are added to the path table in one batch, so that their cache misses overlap.
    static let indexBatchSize = 32
}

/// Building a tree from a snapshot.
extension DataTree {
    /// Resets the tree to a bare root, which the snapshot's root will overwrite.
    package mutating func beginLoading() {
        let keptOptions = options
        self = DataTree(emptyWith: keptOptions)
        loading = LoadingState()
    }

    private init(emptyWith options: TreeOptions) {
        self.options = options
        hash = PathHash(seed: options.hashSeed)
        quotas = QuotaTable(hash: hash)
        insertRoot()
    }

    package mutating func loadSession(_ session: SessionID, timeoutMilliseconds: Int32) {
        sessions[session] = timeoutMilliseconds
    }

    /// Adds an entry of the snapshot's ACL table. Returns `false` and ignores the entry if its key is a duplicate.
    @discardableResult
    package mutating func loadACL(key: Int64, acl: [ACL]) -> Bool { acls.load(key: key, acl) }

    /// Adds one node. Parents must come before their children, and the root's path is empty.
    ///
    /// - Returns: `false` if the parent is missing or the path is invalid. A duplicate node is dropped later and
    ///   reported in ``LoadProblem/unplacedNodes(_:)``.
    package mutating func loadNode(
        path: Span<UInt8>, data: Span<UInt8>?, aclKey: Int64, stat: StoredStat
    ) -> Bool {
        if path.isEmpty {
            loadRoot(data, aclKey, stat)
            return true
        }
        let pathHash = UInt32(truncatingIfNeeded: hash(path))
        guard let parent = loadedParent(of: path) else {
            loading?.unplaced += 1
            return false
        }
        let acl = loadedACL(aclKey)
        let slot =
            if let data {
                insertUnindexed(
                    path, under: parent, data: data, dataBytes: Int32(clamping: data.count), acl: acl, stat: stat)
            } else {
                insertUnindexed(path, under: parent, data: Span(), dataBytes: -1, acl: acl, stat: stat)
            }
        loading?.unindexed.append((pathHash, slot))
        if (loading?.unindexed.count ?? 0) >= LoadingState.indexBatchSize { indexLoadedNodes() }
        return true
    }

    /// Inserts the current batch of loaded nodes into the path table, and removes any duplicates.
    private mutating func indexLoadedNodes() {
        guard let unindexed = loading?.unindexed, !unindexed.isEmpty else { return }
        loading?.unindexed.removeAll(keepingCapacity: true)
        var touched: UInt64 = 0
        for (pathHash, _) in unindexed { touched ^= table.touch(pathHash) }
        loading?.touched ^= touched
        for (pathHash, slot) in unindexed {
            let isTaken = table.first(pathHash) { haveSamePath($0, slot) } != nil
            if isTaken {
                loading?.unplaced += 1
                remove(slot, path: path(of: NodeIndex(rawValue: slot)).utf8.span)
            } else {
                table.insert(pathHash, slot)
            }
        }
    }

    /// Whether two nodes have the same path: the same name under the same parent.
    private func haveSamePath(_ one: UInt32, _ other: UInt32) -> Bool {
        nodes[one].parent == nodes[other].parent && nameSlice(of: one) == nameSlice(of: other)
    }

    private mutating func loadRoot(_ data: Span<UInt8>?, _ aclKey: Int64, _ stat: StoredStat) {
        removeDigest(Self.root, isInDigest: true)
        let acl = loadedACL(aclKey)
        acls.release(nodes[Self.root].acl)
        nodes[Self.root].acl = acl
        nodes[Self.root].czxid = stat.czxid.rawValue
        nodes[Self.root].ctime = stat.ctime
        if let data {
            replaceData(of: Self.root, path: Span(), with: data)
        } else {
            replaceData(of: Self.root, path: Span(), with: Span(), isNull: true)
        }
        setSide(of: Self.root, stat)
        addDigest(Self.root, isInDigest: true)
    }

    private mutating func loadedParent(of path: Span<UInt8>) -> UInt32? {
        let nameStart = Self.nameStart(of: path)
        guard nameStart > 0, nameStart < path.count else { return nil }
        let count = nameStart - 1
        guard count > 0 else { return Self.root }
        if let loading, loading.parentPath.count == count,
            ByteRuns.areEqual(loading.parentPath.span, at: 0, path, at: 0, count: count)
        {
            return loading.parent
        }
        indexLoadedNodes()
        let parentPath = path.extracting(0..<count)
        guard let parent = lookUp(parentPath, UInt32(truncatingIfNeeded: hash(parentPath))) else { return nil }
        var copy = [UInt8](repeating: 0, count: count)
        ByteRuns.copy(parentPath, into: &copy, at: 0)
        loading?.parentPath = copy
        loading?.parent = parent
        return parent
    }

    private mutating func loadedACL(_ key: Int64) -> UInt32 {
        let (slot, isKnown) = acls.retain(key: key)
        if !isKnown { loading?.unknownKeys.append(key) }
        return slot
    }

    /// Finishes loading: drops unused ACLs, recomputes quotas, adds missing built-in nodes and checks the digest.
    ///
    /// - Parameters:
    ///   - zxid: the snapshot's zxid, from its file name.
    ///   - digest: the digest in the file and the zxid at which it was taken. If that zxid is later, the snapshot is
    ///     fuzzy, and digests are not compared until the replay reaches it.
    package mutating func finishLoading(zxid: Zxid, digest: (zxid: Zxid, digest: TreeDigest)?) -> [LoadProblem] {
        indexLoadedNodes()
        (lastProcessed, departures) = (zxid, DepartureTimes(knownAfter: zxid))
        let state = loading ?? LoadingState()
        loading = nil
        var problems = state.unknownKeys.map { LoadProblem.unknownACLKey($0) }
        if state.unplaced > 0 { problems.append(.unplacedNodes(state.unplaced)) }
        if options.digestEnabled, let digest, digest.zxid > .zero, digest.zxid >= zxid {
            if digest.zxid > zxid {
                fuzzyUntil = (digest.zxid, digest.digest)
            } else if digest.digest.version == TreeDigest.currentVersion, digest.digest.value != self.digest {
                problems.append(.digestMismatch(expected: digest.digest.value, found: self.digest))
            }
        }
        let missing = insertMissingBuiltInNodes()
        problems += missing.map { LoadProblem.missingBuiltInNode($0) }
        // Restore creation order. Apache's snapshots list children in hash order, and Conclave's in the order of reused
        // slots.
        for parent in state.unsortedParents.union(missing.isEmpty ? [] : [Self.root]) { sortChildren(of: parent) }
        acls.dropUnused()
        loadQuotas()
        let lost = lostTimeToLiveNodes()
        if lost > 0 { problems.append(.timeToLiveNodesWithoutExtendedTypes(lost)) }
        return problems
    }

    /// Counts the nodes that appear to be TTL nodes while extended types are disabled: their owner has the TTL prefix
    /// and is not an open session.
    private func lostTimeToLiveNodes() -> Int {
        guard !options.extendedTypes else { return 0 }
        return ownersWithoutSession().reduce(0) { count, session in
            guard case .timeToLive = NodeOwner(stored: session.rawValue, extendedTypes: true) else { return count }
            return count + owners.members(ofSession: session).count
        }
    }
}
