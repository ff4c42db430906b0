import ClusterSimulation
import ConclaveCore
import ConclaveReplica
import ConclaveSimulator
import ConclaveStorage
import ConclaveTree
import Recipes

/// Nodes that have given out nearly all of their sequence numbers. The servers of a service begin with them.
enum AgedNodes {
    /// - Parameter atTheEnd: whether the node's counter is just below its maximum. Otherwise it is just below the
    ///   safety margin that recipes keep.
    static func path(of family: RecipeFamily, atTheEnd: Bool) -> String {
        "/aged/\(family.rawValue)-\(atTheEnd ? "end" : "margin")"
    }

    /// The next sequence number of each node.
    static let counters: [String: Int32] = {
        var counters: [String: Int32] = [:]
        for family in RecipeFamily.allCases where Situation.all(of: family).contains(.aged) {
            let child = family == .commands ? "/commands" : family == .semaphore ? "/locks" : ""
            counters[path(of: family, atTheEnd: false) + child] = ContenderName.lastSequence - 10
            counters[path(of: family, atTheEnd: true) + child] = .max - 4
        }
        return counters
    }()

    /// Whether a run can take the node's counter to its maximum, where it stops.
    static func stops(_ path: String) -> Bool { counters[path] ?? 0 > ContenderName.lastSequence }

    /// A disk whose first snapshot contains the aged nodes.
    static let disk: SimulatedDisk = {
        var recovery = Recovery(disk: SimulatedDisk(), dataDirectory: "/data", logDirectory: "/data")
        var empty = TreeLoader(options: TreeOptions())
        var snapshot = TreeSnapshot(tree)
        let digest = snapshot.digest
        do {
            var store = try recovery.open(into: &empty).store
            try store.beginSnapshot(zxid: .zero)
            while let slice = snapshot.nextSlice() { try store.writeSnapshot(slice) }
            try store.installSnapshot(digest: (digest.zxid, digest.digest))
            return store.disk.afterCrash(.processOnly, seed: 0)
        } catch {
            preconditionFailure("a disk without faults takes a snapshot: \(error)")
        }
    }()

    private static var tree: DataTree {
        var tree = DataTree()
        var effects = TreeEffects(isRecording: false)
        func apply(_ change: Change) {
            let header = TransactionHeader(session: .none, cxid: 0, zxid: .zero, timeMilliseconds: 0)
            tree.apply(Transaction(header: header, change: change), effects: &effects)
        }
        func create(_ path: String, counting next: Int32) {
            let change = CreateChange(
                form: .create, path: NodePath(path), data: [], acl: .open, isEphemeral: false, parentChildCreates: next)
            apply(.create(change))
        }
        for (path, next) in counters.sorted(by: { $0.key < $1.key }) {
            for step in RecipeHistory.steps(to: path) where tree.find(NodePath(step)) == nil {
                create(step, counting: -1)
            }
            // Only a create moves the counter.
            create(path + "/last", counting: next)
            apply(.delete(path: NodePath(path + "/last")))
        }
        return tree
    }
}

/// The model of the tree, including the aged nodes. In runs whose servers lack these nodes, no client asks for them.
package struct RecipeModel: ReferenceModel {
    package typealias Tree = TreeModel<[UInt8]>

    var tree = Tree(childCreates: AgedNodes.counters)

    package init() {}

    package mutating func perform(_ request: Tree.Request, session: SessionID, zxid: Zxid) -> Tree.Response {
        tree.perform(request, session: session, zxid: zxid)
    }

    package func read(_ request: Tree.Request, session: SessionID) -> Tree.Response {
        tree.read(request, session: session)
    }

    package static func isStrong(_ request: Tree.Request) -> Bool { Tree.isStrong(request) }
    package mutating func close(_ session: SessionID, zxid: Zxid) { tree.close(session, zxid: zxid) }
    package mutating func remove(_ path: String, zxid: Zxid) { tree.remove(path, zxid: zxid) }
    package mutating func takeChanges() -> [TreeWatchKey] { tree.takeChanges() }
}
