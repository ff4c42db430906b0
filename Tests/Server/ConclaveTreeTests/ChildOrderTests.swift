import ConclaveCore
import ConclaveStorage
import ConclaveTree
import Testing

/// Children are listed in the order in which they were created.
@Suite struct ChildOrderTests {
    private static let parents: [NodePath] = ["/a", "/b"]

    private static func names(_ tree: DataTree, _ path: NodePath) -> [String] {
        tree.find(path).map { tree.childNames(of: $0).map { String(decoding: $0, as: UTF8.self) } } ?? []
    }

    /// The tree as a file brings it back.
    private static func reloaded(_ tree: DataTree, shuffled random: inout SeededRandom) -> DataTree {
        var source = tree
        let plan = source.beginSnapshot()
        var nodes: [ConclaveTree.SnapshotNode] = []
        var hasMore = true
        while hasMore {
            hasMore = source.nextSnapshotNodes(limitBytes: 4096) { node in
                let data = node.data.map { Array($0)[...] }
                nodes.append(
                    ConclaveTree.SnapshotNode(path: node.path, data: data, aclKey: node.aclKey, stat: node.stat))
            }
        }
        // Apache's files order siblings by hashes; parents always come first.
        nodes.shuffle(using: &random)
        nodes.sort { depth($0.path) < depth($1.path) }
        var loaded = DataTree()
        loaded.beginLoading()
        for entry in plan.acls { loaded.loadACL(key: entry.key, acl: entry.acl) }
        for node in nodes { _ = loaded.load(node.path, node.data.map { Array($0) }, key: node.aclKey, node.stat) }
        #expect(loaded.finishLoading(zxid: plan.zxid, digest: nil).isEmpty)
        return loaded
    }

    private static func depth(_ path: [UInt8]) -> Int { path.count { $0 == UInt8(ascii: "/") } }

    @Test(
        "Children are listed in creation order, also after deletions and after loading a shuffled snapshot",
        arguments: 1...8 as ClosedRange<UInt64>)
    func order(seed: UInt64) {
        var random = SeededRandom(seed: seed)
        var tree = DataTree()
        var zxid: Int64 = 0
        var expected: [NodePath: [String]] = [:]
        for parent in Self.parents {
            zxid += 1
            tree.apply(zxid, Make.create(parent))
            expected[parent] = []
        }
        for _ in 0..<600 {
            zxid += 1
            let parent = Self.parents[Int.random(in: 0..<2, using: &random)]
            let name = "n\(Int.random(in: 0..<40, using: &random))"
            if let place = expected[parent]?.firstIndex(of: name) {
                expected[parent]?.remove(at: place)
                tree.apply(zxid, .delete(path: NodePath("\(parent)/\(name)")))
            } else {
                expected[parent]?.append(name)
                tree.apply(zxid, Make.create(NodePath("\(parent)/\(name)")))
            }
            if Int.random(in: 0..<100, using: &random) == 0 { tree = Self.reloaded(tree, shuffled: &random) }
            for parent in Self.parents { #expect(Self.names(tree, parent) == expected[parent]) }
        }
    }

    @Test("Replaying a log over a fuzzy snapshot restores the creation order of children")
    func replay() {
        var tree = DataTree()
        tree.apply(1, Make.create("/a"))
        // What was created later is in the file already, what came between is not.
        tree.apply(2, Make.create("/a/first"))
        tree.apply(4, Make.create("/a/third"))
        tree.apply(3, Make.create("/a/second"))
        tree.apply(4, Make.create("/a/third"))
        #expect(Self.names(tree, "/a") == ["first", "second", "third"])
    }
}
