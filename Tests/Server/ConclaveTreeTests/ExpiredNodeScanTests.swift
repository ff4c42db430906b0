import ConclaveCore
import ConclaveStorage
import ConclaveTree
import Testing

/// A pass over the container and TTL nodes, while the tree changes.
struct ExpiredNodeScanTests {
    private let now = WallTime(milliseconds: 0)

    @Test(
        "A scan finds every container that stays empty, whichever other container is deleted at whichever step",
        arguments: 0..<5, 0..<7)
    func changingTree(deleted: Int, step: Int) {
        var tree = DataTree()
        let paths: [NodePath] = ["/a", "/b", "/c", "/d", "/e"]
        for (number, path) in paths.enumerated() {
            let (zxid, child) = (Int64(3 * number), NodePath(path.text + "/x"))
            tree.apply(zxid + 1, Make.create(path, form: .container))
            tree.apply(zxid + 2, Make.create(child))
            tree.apply(zxid + 3, .delete(path: child))
        }
        var scan = ExpiredNodeScan(of: tree, neverUsedMilliseconds: 0)
        var (found, steps) = (Set<NodePath>(), 0)
        while !scan.isFinished {
            if steps == step { tree.apply(100, .deleteContainer(path: paths[deleted])) }
            if let path = scan.step(in: tree, now: now) { found.insert(path) }
            steps += 1
        }
        #expect(found.union([paths[deleted]]) == Set(paths))
        #expect(steps <= paths.count + 2)
    }
}

extension DataTree {
    /// The sorted results of a whole scan.
    func expiredNodes(now: WallTime, neverUsedMilliseconds: Int64) -> [NodePath] {
        var (scan, found) = (ExpiredNodeScan(of: self, neverUsedMilliseconds: neverUsedMilliseconds), [NodePath]())
        while !scan.isFinished { if let path = scan.step(in: self, now: now) { found.append(path) } }
        return found.sorted()
    }
}
