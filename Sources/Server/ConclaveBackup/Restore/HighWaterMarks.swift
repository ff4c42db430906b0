import ConclaveCore
import ConclaveStorage
import ConclaveTree
import RecipeLayouts

/// Collects the highest sequence numbers and counter values between a restore point and the end of the backup, so that
/// a restored ensemble does not issue them again.
struct HighWaterMarks {
    /// A node that was created after the restore point.
    struct LaterNode {
        let acl: [ACL]
        let isContainer: Bool
        let hasData: Bool
    }

    /// The next sequence number of each parent.
    private(set) var sequences: [NodePath: Int32] = [:]
    /// The highest value of each node whose data looks like a counter.
    private(set) var counters: [NodePath: Int64] = [:]
    /// Parents of sequential nodes.
    private(set) var sequenceParents: Set<NodePath> = []
    /// The sequence parents and counter nodes that were created after the restore point and not deleted, with their new
    /// ancestors.
    private(set) var laterNodes: [NodePath: LaterNode] = [:]
    /// The sequence parents and counter nodes that are containers kept alive by a recipe's pin child, each with the ACL
    /// of that child.
    private(set) var pinned: [NodePath: [ACL]] = [:]
    private let moment: DataTree

    init(at moment: DataTree) {
        self.moment = moment
        noteStart(moment)
    }

    /// Decodes a counter as `SequentialIDs` stores it, in eight big-endian bytes. Requiring a leading zero byte rules
    /// out text.
    static func counter(in data: [UInt8]?) -> Int64? {
        guard let data, data.count == 8, data[0] == 0 else { return nil }
        return data.reduce(0) { $0 << 8 | Int64($1) }
    }

    /// Collects the numbers from all nodes of a tree, at the restore point or after a gap in the backup.
    mutating func noteStart(_ tree: DataTree) {
        var walked = tree
        _ = walked.beginSnapshot()
        _ = walked.nextSnapshotNodes(limitBytes: .max) { node in
            let path = node.path.isEmpty ? .root : NodePath(utf8: node.path)
            if let data = node.data, data.count == 8, node.stat.owner == 0 { note(Array(data), at: path) }
            noteName(path)
            guard node.stat.childCreates > 0, let index = tree.find(path) else { return }
            sequences[path] = max(sequences[path] ?? 0, node.stat.childCreates)
            // Children have been deleted, and they may have been sequential.
            if node.stat.childCreates > tree.childCount(of: index) { sequenceParents.insert(path) }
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

    /// Records which sequence parents and counters still exist in `tree`, the state before a gap or at the end of the
    /// backup.
    mutating func noteEnd(_ tree: DataTree) {
        for path in sequenceParents.union(counters.keys) {
            // Skip nodes that were deleted or that the server deletes automatically. Their numbering restarts even
            // without a restore.
            guard let node = tree.find(path) else { continue }
            if tree.storedStat(of: node).owner != 0 {
                guard let pin = tree.find(path.appending(RecipeMarks.pinName.utf8)) else { continue }
                pinned[path] = tree.acl(of: pin)
            }
            for step in sequence(first: path, next: \.parent) {
                guard moment.find(step) == nil, let node = tree.find(step) else { break }
                laterNodes[step] = LaterNode(
                    acl: tree.acl(of: node), isContainer: tree.storedStat(of: node).owner != 0 && pinned[step] == nil,
                    hasData: tree.dataLength(of: node) > 0 && tree.data(of: node) != RecipeMarks.sequentialIDs)
            }
        }
    }

    private mutating func note(_ data: [UInt8]?, at path: NodePath) {
        if let value = Self.counter(in: data) { counters[path] = max(counters[path] ?? 0, value) }
    }

    private mutating func noteName(_ path: NodePath) {
        if SequentialName(path.name) != nil, let parent = path.parent { sequenceParents.insert(parent) }
    }
}
