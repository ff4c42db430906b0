import ConclaveClient
import ConclaveCore

/// A node as a copy has it, or should.
package struct MirroredNode: Sendable {
    package var data: [UInt8]?
    /// Who may read it, besides the mirror; `nil` if its list is not one that the mirror makes.
    package var readers: Set<Identity>?
    /// The source's last change of it.
    package var changed: Zxid
    /// When the source created it; milliseconds since 1970.
    var created: Int64 = 0

    package init(data: [UInt8]?, readers: Set<Identity>?, changed: Zxid = .zero) {
        self.data = data
        self.readers = readers
        self.changed = changed
    }
}

/// Who may use a copy: nobody gets a permission that the source does not give, except the mirror itself.
package struct MirrorAccess: Sendable {
    /// Whether the target knows who the mirror is. If not, everybody may do what the mirror may.
    let hasIdentity: Bool

    package init(hasIdentity: Bool) { self.hasIdentity = hasIdentity }

    /// The readers of the copy of a node; `nil` if it must not be copied.
    package func readers(of acl: [ACL]) -> Set<Identity>? {
        guard hasIdentity else { return acl.grantedToEverybody.isSuperset(of: .all) ? [.anyone] : nil }
        return Set(
            acl.filter { $0.permissions.contains(.read) }.map(\.identity).filter {
                // An address means another machine at another site. A digest is masked for who may not administer the node.
                ["world", "sasl", "x509"].contains($0.scheme) || $0.scheme == "digest" && !$0.id.hasSuffix(":x")
            })
    }

    func acl(for readers: Set<Identity>) -> [ACL] {
        guard hasIdentity else { return .open }
        return .creatorOnly + readers.sorted { ($0.scheme, $0.id) < ($1.scheme, $1.id) }.map { ACL(.read, for: $0) }
    }

    /// The reverse of ``acl(for:)``.
    /// - Parameter own: the list that the target makes when there are no readers.
    func readers(inCopy acl: [ACL], own: [ACL]) -> Set<Identity>? {
        guard Set(acl.filter { $0.permissions != .read }) == Set(own) else { return nil }
        return hasIdentity ? Set(acl.filter { $0.permissions == .read }.map(\.identity)) : [.anyone]
    }
}

/// The writes that bring a copy up to date, in their order.
///
/// Readers are removed first and added last, so nobody sees data that was not meant for them. Nodes are written in the order of
/// their last changes, parents first. Deletions follow, so that what points to a node changes before the node goes.
package struct MirrorPlan {
    package private(set) var narrowing: [(path: String, acl: [ACL])] = []
    /// Each is one transaction.
    package private(set) var batches: [[WriteOperation]] = []
    package private(set) var widening: [(path: String, acl: [ACL])] = []
    private var lastBatchBytes = 0

    package static let batchOperations = 1_000
    package static let batchBytes = 512 << 10
    /// Room for the headers of an operation and the mirror's own identity.
    private static let operationBytes = 256

    /// Whether readers see all of it at once, with the status.
    package var isOneStep: Bool { batches.count <= 1 && lastBatchBytes <= Self.batchBytes }

    /// - Parameters:
    ///   - paths: where source and copy may differ, as the source names them.
    ///   - base: the copy of the source's root.
    package init(
        _ paths: Set<NodePath>, wanted: [NodePath: MirroredNode], copy: [NodePath: MirroredNode], base: String,
        access: MirrorAccess
    ) {
        var done: Set<NodePath> = []
        let present = paths.compactMap { path in wanted[path].map { ($0.changed, path) } }.sorted { $0 < $1 }
        for (_, path) in present {
            let above = sequence(first: path, next: \.parent).dropFirst().prefix { copy[$0] == nil }
            for step in above.reversed() + [path] where done.insert(step).inserted {
                if let node = wanted[step] { write(node, over: copy[step], at: Self.place(step, below: base), access) }
            }
        }
        for path in paths.filter({ wanted[$0] == nil && copy[$0] != nil }).sorted(by: >) {
            add(.delete(Self.place(path, below: base)), bytes: 0)
        }
    }

    static func place(_ path: NodePath, below base: String) -> String { path == .root ? base : base + path.text }

    /// About what a node takes in a request.
    static func bytes(of node: MirroredNode) -> Int {
        (node.readers ?? []).reduce(node.data?.count ?? 0) { $0 + 24 + $1.id.utf8.count }
    }

    private mutating func write(_ node: MirroredNode, over old: MirroredNode?, at path: String, _ access: MirrorAccess)
    {
        let readers = node.readers ?? []
        guard let old else {
            return add(.create(path, node.data, acl: access.acl(for: readers)), bytes: Self.bytes(of: node))
        }
        let staying = old.data == node.data ? readers : readers.intersection(old.readers ?? [])
        if old.readers != staying { narrowing.append((path, access.acl(for: staying))) }
        if old.data != node.data { add(.setData(path, node.data), bytes: node.data?.count ?? 0) }
        if readers != staying { widening.append((path, access.acl(for: readers))) }
    }

    private mutating func add(_ operation: WriteOperation, bytes: Int) {
        let bytes = bytes + operation.path.utf8.count + Self.operationBytes
        if batches.last?.count ?? .max >= Self.batchOperations || lastBatchBytes + bytes > Self.batchBytes {
            batches.append([])
            lastBatchBytes = 0
        }
        batches[batches.count - 1].append(operation)
        lastBatchBytes += bytes
    }
}
