import ConclaveClient
import ConclaveCore
import Recipes

/// A copy, as the one session that may write it knows it. After an error it has to be opened again.
///
/// ```
/// INTO          ``MirrorStatus``
/// INTO/writer   ephemeral: the mirror on duty
/// INTO/copy     stands for the source's root
/// ```
///
/// Every transaction names the version of `INTO`, and whoever takes over raises it before it reads the copy. So nothing that an
/// earlier mirror or an earlier connection has sent can arrive unseen.
struct MirrorTarget {
    private(set) var status: MirrorStatus
    private(set) var nodes: [NodePath: MirroredNode] = [:]
    private let client: ZooKeeperClient
    private let settings: MirrorSettings
    private var version: Int32

    private var base: String { settings.into + "/copy" }

    /// Makes the mirror's node if there is none, and takes the duty.
    /// - Returns: `nil` while another mirror has it.
    static func open(
        _ client: ZooKeeperClient, _ settings: MirrorSettings, roots: [MirrorStatus.Root],
        accept: (MirrorStatus) throws -> Void
    ) async throws -> MirrorTarget? {
        let (into, writer, acl) = (settings.into, settings.into + "/writer", settings.access.acl(for: [.anyone]))
        try await client.sync()
        if try await client.exists(into) == nil {
            if let parent = NodePath(into).parent, parent != .root {
                try await client.ensurePath(parent.text)
            }
            try await client.create(into, MirrorStatus(roots: roots).configurationBytes(), acl: acl)
        }
        let node = try await client.data(at: into)
        guard let status = MirrorStatus(node.bytes) else {
            throw ToolFailure("\(into) exists and is not a mirror; choose a path that does not exist")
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
        return target
    }

    private mutating func load(own: [ACL]) async throws {
        var level: [NodePath] = try await client.exists(base) == nil ? [] : [.root]
        var bytes = 0
        while !level.isEmpty {
            var next: [NodePath] = []
            for group in level.groups {
                let found = try await group.atOnce { [client, base, access = settings.access] path in
                    let place = MirrorPlan.place(path, below: base)
                    let node = try await client.data(at: place)
                    let readers = access.readers(inCopy: try await client.acl(of: place).acl, own: own)
                    let names = node.stat.numChildren == 0 ? [] : try await client.children(of: place).names
                    return (MirroredNode(data: node.data, readers: readers), names)
                }
                for (path, (node, names)) in zip(group, found) {
                    nodes[path] = node
                    next += names.map { path.appending($0.utf8) }
                    bytes += MirrorPicture.cost(of: node, at: path)
                }
                // An interrupted round leaves the new nodes beside the old ones.
                try settings.check(bytes: bytes / 2, of: "the copy")
            }
            level = next
        }
    }

    /// Makes the copy equal to a picture, and says so in the status.
    /// - Parameter isDue: whether to write the status also if no node changes.
    mutating func write(_ picture: MirrorPicture, _ new: MirrorStatus, isDue: Bool) async throws {
        let plan = MirrorPlan(picture.changed, wanted: picture.nodes, copy: nodes, base: base, access: settings.access)
        for (path, acl) in plan.narrowing { try await client.setACL(of: path, to: acl) }
        if !plan.isOneStep {
            var between = status
            between.exact = false
            try await commit([], between)
            for batch in plan.batches {
                try await client.transaction([.check(settings.into, version: version)] + batch)
            }
            try await commit([], new)
        } else if isDue || !plan.batches.isEmpty {
            try await commit(plan.batches.first ?? [], new)
        }
        for (path, acl) in plan.widening { try await client.setACL(of: path, to: acl) }
        for path in picture.changed { nodes[path] = picture.nodes[path] }
    }

    private mutating func commit(_ operations: [WriteOperation], _ new: MirrorStatus) async throws {
        try await client.transaction([.setData(settings.into, new.configurationBytes(), version: version)] + operations)
        (status, version) = (new, version &+ 1)
    }
}
