import ConclaveClient
import ConclaveCore
import Recipes

/// Writes the copy in the target ensemble, and keeps an image of it in memory. Only the active mirror has an instance,
/// and it must open a new one after any error.
///
/// ```
/// INTO               ``MirrorStatus``
/// INTO/writer        ephemeral; owned by the active mirror
/// INTO/copy          corresponds to the source's root
/// INTO/fingerprint   a hash of the source credentials; private to the mirror, and only if it authenticates
/// ```
///
/// Every transaction checks the version of `INTO`, and a mirror that takes over increments that version before it reads
/// the copy. This fences off late transactions from an earlier mirror or an earlier connection.
package struct MirrorTarget {
    private(set) var status: MirrorStatus
    private(set) var nodes: [NodePath: MirroredNode] = [:]
    /// The hash of the source credentials with which the copy was made, or `nil` if it is unknown.
    private(set) var fingerprint: [UInt8]?
    /// Whether the node of the fingerprint exists, and whether it has the mirror's present access list.
    private var fingerprintNode = (exists: false, isOwn: false)
    private let client: ZooKeeperClient
    private let settings: MirrorSettings
    private var version: Int32

    private var base: String { settings.into + "/copy" }
    private var fingerprintPath: String { settings.into + "/fingerprint" }

    /// The children of a mirror's node that the mirror writes and deletes.
    package static let ownNames = ["copy", "writer", "fingerprint"]

    /// Throws if `path` lies inside the nodes of another mirror, which would delete it.
    package static func checkIsOutsideOtherMirrors(_ path: NodePath, _ client: ZooKeeperClient) async throws {
        for step in sequence(first: path, next: \.parent) {
            guard let parent = step.parent, ownNames.contains(where: { parent.appending($0.utf8) == step }) else {
                continue
            }
            do throws(ZooKeeperError) {
                if MirrorStatus(try await client.data(at: parent.text).bytes) == nil { continue }
            } catch {
                // A mirror's top node is readable by all clients, so a missing or unreadable node is not one.
                if error.code == .noNode || error.code == .noAuth { continue }
                throw error
            }
            throw MirrorRefusal("\(path) lies inside the mirror \(parent), which would delete it; choose another path")
        }
    }

    /// Creates the mirror's top node if it is missing, becomes the active mirror, and reads the copy.
    ///
    /// - Returns: `nil` while another mirror is active.
    static func open(
        _ client: ZooKeeperClient, _ settings: MirrorSettings, roots: [MirrorStatus.Root],
        accept: (MirrorStatus) throws -> Void
    ) async throws -> MirrorTarget? {
        let (into, writer, acl) = (settings.into, settings.into + "/writer", settings.access.acl(for: [.anyone]))
        try await client.sync()
        try await checkIsOutsideOtherMirrors(NodePath(into), client)
        if try await client.exists(into) == nil {
            try accept(MirrorStatus(roots: []))
            if let parent = NodePath(into).parent, parent != .root {
                try await client.ensurePath(parent.text)
            }
            try await client.create(into, MirrorStatus(roots: roots).configurationBytes(), acl: acl)
        }
        let node = try await client.data(at: into)
        guard let status = MirrorStatus(node.bytes) else {
            throw MirrorRefusal("\(into) exists and is not a mirror; choose a path that does not exist")
        }
        try accept(status)
        if let holder = try await client.exists(writer) {
            guard holder.ephemeralOwner == client.sessionID else { return nil }
        } else {
            try await client.create(writer, mode: .ephemeral, acl: acl)
        }
        let stat = try await client.setData(at: into, to: node.data, version: node.stat.version)
        var target = MirrorTarget(status: status, client: client, settings: settings, version: stat.version)
        let own = try await client.acl(of: writer).acl.filter { $0.permissions != .read }
        if try await settings.access.readers(inCopy: client.acl(of: into).acl, own: own) == nil {
            try await client.setACL(of: into, to: acl)
        }
        try await target.load(own: own)
        if settings.access.hasIdentity { try await target.loadFingerprint(own: own) }
        return target
    }

    private mutating func loadFingerprint(own: [ACL]) async throws(ZooKeeperError) {
        do throws(ZooKeeperError) {
            fingerprint = try await client.data(at: fingerprintPath).bytes
            fingerprintNode = (true, Set(try await client.acl(of: fingerprintPath).acl) == Set(own))
        } catch {
            guard error.code == .noNode || error.code == .noAuth else { throw error }
            fingerprintNode = (error.code == .noAuth, false)
        }
    }

    private mutating func noteFingerprint() async throws {
        guard settings.access.hasIdentity, fingerprint != settings.fingerprint || !fingerprintNode.isOwn else { return }
        let removal: [WriteOperation] = fingerprintNode.exists ? [.delete(fingerprintPath)] : []
        let creation = WriteOperation.create(fingerprintPath, settings.fingerprint, acl: .creatorOnly)
        try await client.transaction([.check(settings.into, version: version)] + removal + [creation])
        (fingerprint, fingerprintNode) = (settings.fingerprint, (true, true))
    }

    private mutating func load(own: [ACL]) async throws {
        var level: [NodePath] = try await client.exists(base) == nil ? [] : [.root]
        var bytes = 0
        while !level.isEmpty {
            var next: [NodePath] = []
            for group in level.groups {
                let found = try await group.concurrentMap { [client, base, access = settings.access] path in
                    let place = MirrorPlan.place(path, below: base)
                    let node = try await client.data(at: place)
                    let readers = access.readers(inCopy: try await client.acl(of: place).acl, own: own)
                    let names = node.stat.numChildren == 0 ? [] : try await client.children(of: place).names
                    return (MirroredNode(data: node.data, readers: readers), names)
                }
                for (path, (node, names)) in zip(group, found) {
                    // Mirrors never copy a status node, so this status belongs to another mirror that writes here.
                    if !settings.adopts, MirrorStatus(node.data ?? []) != nil {
                        throw MirrorRefusal(
                            "\(MirrorPlan.place(path, below: base)) is another mirror inside this copy; move it, "
                                + "or pass --adopt, which deletes it")
                    }
                    nodes[path] = node
                    next += names.map { path.appending($0.utf8) }
                    bytes += SourceImage.cost(of: node, at: path)
                }
                // Allow twice the limit, because an interrupted round leaves the new nodes beside the old ones.
                try settings.check(bytes: bytes / 2, of: "the copy")
            }
            level = next
        }
    }

    /// Updates the copy to match `image`, the image of the source, and publishes the status `new`.
    ///
    /// - Parameter isDue: whether to write the status even if no node has changed.
    mutating func write(_ image: SourceImage, _ new: MirrorStatus, isDue: Bool) async throws {
        let plan = MirrorPlan(image.changed, wanted: image.nodes, copy: nodes, base: base, access: settings.access)
        try await noteFingerprint()
        for (path, acl) in plan.narrowing { try await client.setACL(of: path, to: acl) }
        if !plan.isOneStep {
            var between = status
            (between.exact, between.roots) = (false, new.roots)
            try await commit([], between)
            for batch in plan.batches {
                try await client.transaction([.check(settings.into, version: version)] + batch)
            }
            try await commit([], new)
        } else if isDue || !plan.batches.isEmpty {
            try await commit(plan.batches.first ?? [], new)
        }
        for (path, acl) in plan.widening { try await client.setACL(of: path, to: acl) }
        for path in image.changed { nodes[path] = image.nodes[path] }
    }

    private mutating func commit(_ operations: [WriteOperation], _ new: MirrorStatus) async throws {
        try await client.transaction([.setData(settings.into, new.configurationBytes(), version: version)] + operations)
        (status, version) = (new, version &+ 1)
    }
}
