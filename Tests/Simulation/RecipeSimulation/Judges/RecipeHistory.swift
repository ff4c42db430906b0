import ClusterSimulation
import ConclaveCore
import ConclaveSimulator

/// The life of every node, rebuilt from the committed transactions: when it was created, who owned it, and when it was
/// deleted.
///
/// A transaction only identifies its request. The clients' records supply the request's content, and a model of the
/// tree carries it out.
struct RecipeHistory {
    struct NodeLifetime {
        let path: String
        let owner: SessionID
        let created: Zxid
        let creator: SessionID
        /// The data with which the node was created.
        let value: [UInt8]
        /// `nil` if the node was there at the end.
        var deleted: Zxid?
        /// The session that deleted it.
        var deleter = SessionID.none

        /// Whether the server removed the node because it was an empty container.
        var isRemovedByServer: Bool { deleted != nil && deleter == .none }

        var isPin: Bool { path.utf8.reversed().starts(with: ("/" + pinName).utf8.reversed()) }

        func isThere(at zxid: Zxid) -> Bool { created <= zxid && deleted.map { zxid < $0 } ?? true }
    }

    struct Write {
        let zxid: Zxid
        let path: String
        let value: [UInt8]
        let session: SessionID
    }

    private struct RequestKey: Hashable {
        let session: SessionID
        let cxid: Int32
    }

    private struct NodeKey: Hashable {
        let path: String
        let created: Zxid
    }

    /// All lives, in the order of their creation.
    private(set) var lives: [NodeLifetime] = []
    private(set) var writes: [Write] = []
    // These indices into `lives` are never iterated, so their order cannot affect the result.
    private var places: [NodeKey: Int] = [:]
    private var current: [String: Int] = [:]
    private var below: [String: [Int]] = [:]
    private let neighbours: Set<String>

    /// The child that keeps a container from becoming empty.
    static let pinName = "_pin"

    /// - Parameter neighbours: see ``Scenario/neighbours``.
    init(_ testimony: RunEvidence<RecipeClient>, neighbours: Set<String>) {
        self.neighbours = neighbours
        var requests: [RequestKey: RecipeModel.Tree.Request] = [:]
        for witness in testimony.witnesses {
            for operation in witness.record.operations where operation.isWrite {
                requests[RequestKey(session: operation.session, cxid: operation.cxid)] = operation.request
            }
        }
        var model = RecipeModel().tree
        for entry in testimony.committed {
            switch entry.kind {
            case .other:
                guard let path = entry.removed else { continue }
                model.remove(path, zxid: entry.zxid)
            case .closeSession: model.close(entry.session, zxid: entry.zxid)
            case .request:
                guard let request = requests[RequestKey(session: entry.session, cxid: entry.cxid)] else { continue }
                _ = model.perform(request, session: entry.session, zxid: entry.zxid)
            }
            for change in model.takeChanges() where !change.isOnChildren { note(change.path, entry, model) }
        }
    }

    private mutating func note(_ path: String, _ entry: LogEntry, _ model: RecipeModel.Tree) {
        let zxid = entry.zxid
        let node = model.node(at: path)
        if let place = current[path], lives[place].created != node?.stat.czxid {
            lives[place].deleted = zxid
            lives[place].deleter = entry.session
            current[path] = nil
        }
        guard let node else { return }
        if current[path] == nil {
            let place = lives.count
            lives.append(
                NodeLifetime(
                    path: path, owner: node.stat.owner, created: node.stat.czxid, creator: entry.session,
                    value: node.value, deleted: nil))
            places[NodeKey(path: path, created: node.stat.czxid)] = place
            current[path] = place
            below[Self.parent(of: path), default: []].append(place)
        }
        if node.stat.mzxid == zxid {
            writes.append(Write(zxid: zxid, path: path, value: node.value, session: entry.session))
        }
    }

    /// Returns the node that the transaction `created` made at this path.
    func life(of path: String, created: Zxid) -> NodeLifetime? {
        places[NodeKey(path: path, created: created)].map { lives[$0] }
    }

    /// Returns all children that a node ever had, in the order of their creation, except for pins and the nodes of
    /// neighbouring recipes.
    func lives(below path: String) -> [NodeLifetime] {
        (below[path] ?? []).map { lives[$0] }.filter { !neighbours.contains($0.path) && !$0.isPin }
    }

    /// Returns all nodes that ever had this path, in the order of their creation.
    func lives(of path: String) -> [NodeLifetime] {
        (below[Self.parent(of: path)] ?? []).map { lives[$0] }.filter { $0.path == path }
    }

    /// Returns the paths of all ancestors below the root, from the top down, followed by `path` itself.
    static func steps(to path: String) -> [String] { path == "/" ? [] : steps(to: parent(of: path)) + [path] }

    static func parent(of path: String) -> String {
        guard let slash = path.lastIndex(of: "/"), slash != path.startIndex else { return "/" }
        return String(path[..<slash])
    }

    static func name(of path: String) -> String {
        guard let slash = path.lastIndex(of: "/") else { return path }
        return String(path[path.index(after: slash)...])
    }
}
