import ConclaveClient
import ConclaveCore

/// Reads the source's subtrees, and tracks their changes with persistent watches. Events can be missed during a
/// reconnection, so each new connection needs a new instance.
struct MirrorSource {
    /// The roots of the subtrees with their creation times, as of the last read.
    private(set) var roots: [MirrorStatus.Root]
    let session: SessionID
    private let client: ZooKeeperClient
    private let settings: MirrorSettings
    private let connection: UInt32
    private let watches: [PersistentWatch]
    /// The paths that have changed since they were last read.
    private var stale: Set<NodePath> = []

    /// The maximum number of passes in which a round re-reads nodes that changed while it was reading.
    private static let passes = 8

    init(_ client: ZooKeeperClient, _ settings: MirrorSettings) async throws {
        try await client.sync()
        (self.client, self.settings, connection) = (client, settings, client.connectionNumber)
        var (roots, watches) = ([MirrorStatus.Root](), [PersistentWatch]())
        for path in settings.roots {
            watches.append(try await client.watch(path.text, recursive: true))
            roots.append(.init(path, created: try await client.exists(path.text)?.ctime))
        }
        (self.roots, self.watches, session) = (roots, watches, client.sessionID)
    }

    /// Brings `image`, the in-memory image of the source, up to date.
    ///
    /// A server sends the event for a change before any reply that reflects the change. So if no event is pending after
    /// the last reply, the image is exactly the source's state at that moment.
    mutating func refresh(
        _ image: inout SourceImage, wholly: Bool, warn: (String) -> Void
    ) async throws -> (through: Zxid, isExact: Bool) {
        try await client.sync()
        let through = client.lastZxidSeen
        try takeEvents()
        for pass in 0..<Self.passes {
            let isDeep = wholly && pass == 0
            let paths = isDeep ? settings.roots : stale.sorted()
            stale = []
            try await read(paths, isDeep: isDeep, into: &image, warn)
            try takeEvents()
            if stale.isEmpty { break }
        }
        roots = settings.roots.map { .init($0, created: image.nodes[$0]?.created) }
        return (through, stale.isEmpty)
    }

    private mutating func takeEvents() throws(ZooKeeperError) {
        for watch in watches { stale.formUnion(try watch.takeUnread().map { NodePath($0.path) }) }
        guard client.connectionNumber == connection else {
            throw ZooKeeperError(.connectionLoss, message: "the connection was lost, and changes may have been missed")
        }
    }

    private func read(_ paths: [NodePath], isDeep: Bool, into image: inout SourceImage, _ warn: (String) -> Void)
        async throws
    {
        var level = paths
        while !level.isEmpty {
            var next: [NodePath] = []
            for group in level.filter({ $0 != "/zookeeper" || client.chroot != "/" }).groups {
                let readings = try await group.map { ($0, image.nodes[$0]) }.concurrentMap {
                    [client, settings] path, known in
                    try await Self.read(path, known: known, isDeep: isDeep, client, settings)
                }
                for (path, reading) in zip(group, readings) {
                    // An unreadable root stops the mirror, because wrong credentials must not empty the copy.
                    if settings.roots.contains(path), let reason = reading.skipReason {
                        throw MirrorRefusal("\(path) cannot be mirrored: \(reason)")
                    }
                    let wasLeftOut = image.leftOut.contains(path)
                    next += image.take(reading, at: path).sorted()
                    if let reason = reading.skipReason, !wasLeftOut, image.leftOut.contains(path) {
                        warn("\(path) is left out: \(reason)")
                    }
                    try settings.check(bytes: image.bytes, of: "the source")
                }
            }
            level = next
        }
    }

    private static func read(
        _ path: NodePath, known: MirroredNode?, isDeep: Bool, _ client: ZooKeeperClient, _ settings: MirrorSettings
    ) async throws -> SourceImage.Reading {
        do throws(ZooKeeperError) {
            for _ in 0..<passes {
                let (acl, stat) = try await client.acl(of: path.text)
                guard let readers = settings.access.readers(of: acl) else {
                    return .leftOut(reason: "it is protected, and without --auth its copy would be open to everybody")
                }
                var node = MirroredNode(data: known?.data, readers: readers, changed: stat.mzxid)
                node.created = stat.ctime
                if known?.changed != stat.mzxid {
                    let found = try await client.data(at: path.text)
                    // Retry if the node was re-created or its ACL changed between the reads, so that data and ACL
                    // match.
                    guard found.stat.czxid == stat.czxid, found.stat.aversion == stat.aversion else { continue }
                    (node.data, node.changed) = (found.data, found.stat.mzxid)
                }
                // Skip other mirrors, because two sites that mirror each other would otherwise copy forever.
                guard MirrorStatus(node.data ?? []) == nil else { return .leftOut(reason: "it is a mirror itself") }
                guard MirrorPlan.bytes(of: node) + path.utf8.count <= MirrorSettings.nodeBytes else {
                    return .leftOut(reason: "it has more than \(MirrorSettings.nodeBytes.grouped) bytes")
                }
                guard isDeep || known == nil else { return .node(node, children: nil) }
                return .node(
                    node, children: stat.numChildren == 0 ? [] : try await client.children(of: path.text).names)
            }
            return .leftOut(reason: "it is replaced faster than it can be read")
        } catch {
            if error.code == .noNode { return .absent }
            if error.code == .noAuth { return .denied }
            throw error
        }
    }
}

extension Array where Element: Sendable {
    /// The elements in chunks of 128, which is how many nodes a mirror reads concurrently.
    var groups: [[Element]] { stride(from: 0, to: count, by: 128).map { Array(self[$0...].prefix(128)) } }

    /// Maps the elements concurrently, with one task for each, and keeps their order.
    func concurrentMap<R: Sendable>(_ work: @escaping @Sendable (Element) async throws -> R) async throws -> [R] {
        try await withThrowingTaskGroup(of: (Int, R).self) { group in
            for (index, element) in enumerated() { group.addTask { (index, try await work(element)) } }
            var results = [R?](repeating: nil, count: count)
            for try await (index, result) in group { results[index] = result }
            return results.compactMap { $0 }
        }
    }
}
