import ConclaveCore
import ConclaveTree
import RecipeLayouts

/// The highest numbers that nodes have given out, from a moment to the end of a backup.
struct HighWaterMarks {
    /// A node that the moment does not have.
    struct Latecomer {
        let acl: [ACL]
        let isContainer: Bool
        let hasData: Bool
    }

    /// By parent: its next sequence number.
    private(set) var sequences: [NodePath: Int32] = [:]
    /// By node: what looks like a counter in its data.
    private(set) var counters: [NodePath: Int64] = [:]
    /// Parents of sequential nodes.
    private(set) var numbering: Set<NodePath> = []
    /// Those of them and of the counters that came later and stayed, with the nodes above them.
    private(set) var latecomers: [NodePath: Latecomer] = [:]
    /// Those of them and of the counters that are containers, and stay because a recipe has pinned them; with the pin's list.
    private(set) var pinned: [NodePath: [ACL]] = [:]
    private let moment: DataTree

    init(at moment: DataTree) {
        self.moment = moment
        noteStart(moment)
    }

    /// Eight bytes big-endian, as `SequentialIDs` keeps them. No text begins with a byte that is zero.
    static func counter(in data: [UInt8]?) -> Int64? {
        guard let data, data.count == 8, data[0] == 0 else { return nil }
        return data.reduce(0) { $0 << 8 | Int64($1) }
    }

    /// A tree whose past is not known.
    mutating func noteStart(_ tree: DataTree) {
        var walked = tree
        _ = walked.beginSnapshot()
        _ = walked.nextSnapshotNodes(limitBytes: .max) { node in
            let path = node.path.isEmpty ? .root : NodePath(utf8: node.path)
            if let data = node.data, data.count == 8, node.stat.owner == 0 { note(Array(data), at: path) }
            noteName(path)
            guard node.stat.childCreates > 0, let index = tree.find(path) else { return }
            sequences[path] = max(sequences[path] ?? 0, node.stat.childCreates)
            // Children that are gone may have had numbers.
            if node.stat.childCreates > tree.childCount(of: index) { numbering.insert(path) }
        }
    }

    mutating func note(_ change: Change) {
        switch change {
        case .multi(let parts): if !parts.contains(where: \.isError) { for part in parts { note(part) } }
        case .setData(let path, let data, _): note(data, at: path)
        case .create(let create):
            guard let parent = create.path.parent else { return }
            sequences[parent] = max(sequences[parent] ?? 0, create.parentChildCreates)
            noteName(create.path)
            if !create.isEphemeral { note(create.data, at: create.path) }
        case .delete, .deleteContainer, .reconfigure, .setACL, .createSession, .closeSession, .error, .check: break
        }
    }

    /// The tree before a gap, or at the end of the backup.
    mutating func noteEnd(_ tree: DataTree) {
        for path in numbering.union(counters.keys) {
            // A node that is deleted, or that servers remove by themselves, starts anew also without a restore.
            guard let node = tree.find(path) else { continue }
            if tree.storedStat(of: node).owner != 0 {
                guard let pin = tree.find(path.appending(RecipeMarks.pinName.utf8)) else { continue }
                pinned[path] = tree.acl(of: pin)
            }
            for step in sequence(first: path, next: \.parent) {
                guard moment.find(step) == nil, let node = tree.find(step) else { break }
                latecomers[step] = Latecomer(
                    acl: tree.acl(of: node), isContainer: tree.storedStat(of: node).owner != 0 && pinned[step] == nil,
                    hasData: tree.dataLength(of: node) > 0 && tree.data(of: node) != RecipeMarks.sequentialIDs)
            }
        }
    }

    private mutating func note(_ data: [UInt8]?, at path: NodePath) {
        if let value = Self.counter(in: data) { counters[path] = max(counters[path] ?? 0, value) }
    }

    private mutating func noteName(_ path: NodePath) {
        if SequentialName(path.name) != nil, let parent = path.parent { numbering.insert(parent) }
    }
}
