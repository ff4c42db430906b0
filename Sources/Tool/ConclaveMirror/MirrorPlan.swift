import ConclaveClient
import ConclaveCore

/// The actual or the desired contents of one node in the copy.
package struct MirroredNode: Sendable {
    package var data: [UInt8]?
    /// The identities that may read the node besides the mirror, or `nil` if the mirror did not write the node's ACL.
    package var readers: Set<Identity>?
    /// The zxid of the node's last change at the source.
    package var changed: Zxid
    /// When the node was created at the source, in milliseconds since 1970.
    var created: Int64 = 0

    package init(data: [UInt8]?, readers: Set<Identity>?, changed: Zxid = .zero) {
        self.data = data
        self.readers = readers
        self.changed = changed
    }
}

/// Derives the ACLs of the copy. No identity except the mirror's gets a permission that it lacks at the source.
package struct MirrorAccess: Sendable {
    /// Whether the mirror authenticates to the target. If it does not, the copy has to be open to all clients.
    let hasIdentity: Bool

    package init(hasIdentity: Bool) { self.hasIdentity = hasIdentity }

    /// Returns who may read the copy of a node that has `acl` at the source, or `nil` if the node must not be copied.
    package func readers(of acl: [ACL]) -> Set<Identity>? {
        guard hasIdentity else { return acl.grantedToEverybody.isSuperset(of: .all) ? [.anyone] : nil }
        return Set(
            acl.filter { $0.permissions.contains(.read) }.map(\.identity).filter {
                // Drop IP entries, because an address means a different machine at another site. Also drop digests that
                // the server has masked as `:x`, which it does for clients without the admin permission.
                ["world", "sasl", "x509"].contains($0.scheme) || $0.scheme == "digest" && !$0.id.hasSuffix(":x")
            })
    }

    func acl(for readers: Set<Identity>) -> [ACL] {
        guard hasIdentity else { return .open }
        return .creatorOnly + readers.sorted { ($0.scheme, $0.id) < ($1.scheme, $1.id) }.map { ACL(.read, for: $0) }
    }

    /// Recovers the readers from an ACL that ``acl(for:)`` produced. Returns `nil` for any other ACL.
    ///
    /// - Parameter own: the ACL entries that the target stores for the mirror itself.
    func readers(inCopy acl: [ACL], own: [ACL]) -> Set<Identity>? {
        guard Set(acl.filter { $0.permissions != .read }) == Set(own) else { return nil }
        return hasIdentity ? Set(acl.filter { $0.permissions == .read }.map(\.identity)) : [.anyone]
    }
}

/// The ordered writes that bring a copy up to date.
///
/// Read permissions are revoked first and granted last, so no client sees data that was not meant for it. Nodes are
/// written in the order of their last changes, parents first. Deletions come after the writes, so that a reference to a
/// node is updated before that node disappears.
package struct MirrorPlan {
    package private(set) var narrowing: [(path: String, acl: [ACL])] = []
    /// The creates, writes and deletes. Each batch is sent as one transaction.
    package private(set) var batches: [[WriteOperation]] = []
    package private(set) var widening: [(path: String, acl: [ACL])] = []
    private var lastBatchBytes = 0

    package static let batchOperations = 1_000
    package static let batchBytes = 512 << 10
    /// The bytes reserved in each operation for its headers and the mirror's own ACL entry.
    private static let operationBytes = 256

    /// Whether all changes fit into one transaction together with the status, so that readers see them atomically.
    package var isOneStep: Bool { batches.count <= 1 && lastBatchBytes <= Self.batchBytes }

    /// - Parameters:
    ///   - paths: the source paths at which the source and the copy may differ.
    ///   - base: the path in the target that corresponds to the source's root.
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

    /// Estimates the size in bytes of a node's data and ACL in a request.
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
