import ConclaveCore
import ConclaveStorage

/// The settings of a tree, which are fixed for its lifetime.
package struct TreeOptions: Sendable {
    /// Keeps the digest of the whole tree up to date and compares it with what transactions carry.
    package var digestEnabled = true
    /// Whether an ephemeral owner with the prefix 0xFF00 encodes a TTL instead of a session id.
    package var extendedTypes = false
    /// The secret key of the path hash. The default is the same for every tree.
    package var hashSeed: UInt64 = 0x2545_F491_4F6C_DD1D

    package init() {}
}

/// The znodes, sessions, ephemerals and quotas of one server: the state that transactions change.
///
/// Transactions change the tree through ``apply(_:effects:)``, which cannot fail. Nodes live in numbered slots and
/// store only their own name. A lookup hashes the path and verifies the match by walking up the parents. Reads do not
/// allocate. A copy of the tree is cheap and shares memory until either copy is modified.
package struct DataTree: Sendable {
    static let root: UInt32 = 0
    static let slash = UInt8(ascii: "/")

    package let options: TreeOptions
    /// The newest transaction applied.
    package internal(set) var lastProcessed = Zxid.zero
    /// The open sessions with their timeouts in milliseconds.
    package internal(set) var sessions: [SessionID: Int32] = [:]
    /// The number of nodes, including the root and the built-in nodes. Apache's server counts the root twice.
    package internal(set) var nodeCount = 0
    /// The bytes of all paths and data.
    package internal(set) var approximateDataSize = 0
    package internal(set) var departures = DepartureTimes()

    var nodes = ChunkedArray<NodeRecord>()
    var sides = ChunkedArray<SideRecord>()
    /// The descendant count for each side record. It is stored separately, because padding would double its size inside
    /// the record.
    var descendants = ChunkedArray<Int32>()
    var freeNode = NodeRecord.none
    var freeSide = NodeRecord.none
    var table = PathTable()
    var blocks = BlockStore()
    var acls = ACLTable()
    var owners = OwnerTable()
    var quotas: QuotaTable
    var digestSum: UInt64 = 0
    /// Set after loading a fuzzy snapshot, which contains changes later than its zxid. Digests cannot be compared until
    /// the replay reaches this zxid.
    var fuzzyUntil: (zxid: Zxid, digest: TreeDigest?)?
    var snapshot = SnapshotProgress(slotCount: 0)
    var loading: LoadingState?
    let hash: PathHash

    /// A fresh tree: the root and the nodes under /zookeeper.
    package init(options: TreeOptions = TreeOptions()) {
        self.options = options
        hash = PathHash(seed: options.hashSeed)
        quotas = QuotaTable(hash: hash)
        insertRoot()
        insertMissingBuiltInNodes()
    }

    /// The digest of the entire tree, using ZooKeeper's digest version 2. It is 0 if digests are disabled.
    package var digest: Int64 { Int64(bitPattern: digestSum) }

    /// How many nodes belong to sessions.
    package var ephemeralCount: Int { owners.ephemeralCount }

    /// The memory used by nodes, names, data and the path table. ACLs, sessions and watches are not included.
    package var allocatedBytes: Int {
        nodes.count * MemoryLayout<NodeRecord>.stride + sides.count
            * (MemoryLayout<SideRecord>.stride + MemoryLayout<Int32>.stride)
            + table.allocatedBytes + blocks.allocatedBytes
    }

    static func insertedStat(_ zxid: Zxid, _ time: Int64, owner: Int64) -> StoredStat {
        StoredStat(
            czxid: zxid, mzxid: zxid, ctime: time, mtime: time, version: 0, childCreates: 0, aversion: 0, owner: owner,
            pzxid: zxid)
    }

    mutating func insertRoot() {
        precondition(nodes.count == 0, "the root is the first node")
        nodes.append(
            NodeRecord(
                czxid: 0, ctime: 0, parent: NodeRecord.none, block: BlockStore.none, nameBytes: 0, dataBytes: 0,
                acl: ACLTable.open, owner: OwnerTable.persistent))
        nodeCount = 1
        refreshContent(Self.root, path: Span())
        addDigest(Self.root, isInDigest: true)
    }

    /// - Returns: the paths that were missing.
    @discardableResult
    mutating func insertMissingBuiltInNodes() -> [NodePath] {
        let builtIn: [(path: NodePath, acl: [ACL], aversion: Int32)] = [
            ("/zookeeper", .open, 0), ("/zookeeper/quota", .open, 0), ("/zookeeper/config", .readOnly, -1),
        ]
        var missing: [NodePath] = []
        for (path, acl, aversion) in builtIn where find(path) == nil {
            guard let parentPath = path.parent, let parent = find(parentPath) else { continue }
            var stat = Self.insertedStat(.zero, 0, owner: 0)
            stat.aversion = aversion
            let slot = acls.retain(acl)
            insert(path.utf8.span, under: parent.rawValue, data: [], acl: slot, stat: stat)
            missing.append(path)
        }
        return missing
    }
}
