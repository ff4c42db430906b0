import ConclaveClient
import ConclaveCore
import RecipeLayouts
import Recipes

/// The locks, semaphores and elections that are in use anywhere below a path, and the queues there.
struct NestedLocks: Sendable {
    private static let batchSize = 100

    /// The recipes that have holders or waiters, sorted by path.
    private(set) var found: [(path: String, lock: Inspection)] = []
    /// The queues, sorted by path.
    private(set) var queues: [QueueSummary] = []
    /// Whether the search has ended at one of its limits.
    private(set) var isCut = false
    /// The number of nodes that this client may not read.
    private(set) var unreadableCount = 0

    var isComplete: Bool { !isCut && unreadableCount == 0 }

    /// Searches the subtree level by level, until it has found `limit` recipes.
    init(below root: String, _ client: ZooKeeperClient, limit: Int) async throws {
        var (pending, queuedCount) = (ArraySlice([root]), 0)
        // A queue's node is listed before its bookkeeping node and its dead letters, which also reveal the queue.
        var known: Set<NodeName> = [NodeName(root)]
        while !pending.isEmpty, found.count <= limit, queues.count <= limit {
            let paths = Array(pending.prefix(Self.batchSize))
            pending = pending.dropFirst(paths.count)
            var listings: [(path: String, names: [String])] = []
            for (path, result) in zip(paths, try await client.read(paths.map { .children($0) })) {
                if case .children(let names) = result { listings.append((path, names)) }
                if case .failed(let error) = result, error.code != .noNode { unreadableCount += 1 }
            }
            for (path, names) in listings {
                guard let queue = Self.queue(revealedBy: names, below: path), known.insert(NodeName(queue)).inserted
                else { continue }
                queues.append(try await QueueSummary(queue, children: queue == path ? names : [], jobLimit: 0, client))
            }
            let candidates = listings.filter { $0.path != root && Self.mayBeInUse($0.names) }
            let semaphores = try await inspect(candidates.map(\.path), client)
            for (path, names) in listings where !semaphores.contains(NodeName(path)) {
                let further = names.filter { Self.mayContainLocks($0, below: path) }
                let accepted = further.prefix(ToolLimits.searchedNodes.value - queuedCount)
                if accepted.count < further.count { isCut = true }
                queuedCount += accepted.count
                pending += accepted.map { NodePath.text(of: $0, below: path) }
            }
        }
        if max(found.count, queues.count) > limit { isCut = true }
        queues = Array(queues.sorted { NodePath($0.path) < NodePath($1.path) }.prefix(limit))
        found = Array(found.sorted { NodePath($0.path) < NodePath($1.path) }.prefix(limit))
    }

    /// Inspects the paths concurrently, and keeps those in use. Returns the semaphores, whose children are no locks of
    /// their own.
    private mutating func inspect(_ paths: [String], _ client: ZooKeeperClient) async throws -> Set<
        NodeName
    > {
        let results = try await withThrowingTaskGroup(of: (String, Inspection?).self) { group in
            for path in paths {
                group.addTask {
                    do {
                        return (path, try await Inspection(path, client, limit: Contenders.defaultListLimit))
                    } catch let error as ZooKeeperError where error.code == .noAuth {
                        return (path, nil)
                    }
                }
            }
            return try await group.reduce(into: []) { $0.append($1) }
        }
        var semaphores: Set<NodeName> = []
        for (path, lock) in results {
            if lock == nil { unreadableCount += 1 }
            guard let lock, !lock.queue.isEmpty else { continue }
            found.append((path, lock))
            if lock.kind.name == "semaphore" { semaphores.insert(NodeName(path)) }
        }
        return semaphores
    }

    /// Returns the path of the queue whose items, dead letters or bookkeeping nodes have these names.
    private static func queue(revealedBy names: [String], below path: String) -> String? {
        let suffix = path.hasSuffix(QueueMarks.stateSuffix) ? QueueMarks.stateSuffix : ""
        let isQueue =
            suffix.isEmpty
            ? names.contains { kind(of: $0, isEphemeral: false) == .queue } : QueueStateChild.covers(names)
        let nodes = QueueNodes(items: String(path.dropLast(suffix.count)))
        return [nodes.origin?.items, nodes.items].compactMap(\.self)
            .first { isQueue && $0 != "/" && NodePath($0).violation == nil }
    }

    /// Whether the names of a node's children are those of a lock, an election or a semaphore.
    private static func mayBeInUse(_ names: [String]) -> Bool {
        names.contains { name in
            name == SemaphoreChild.leases.rawValue || [.lock, .election].contains(kind(of: name, isEphemeral: true))
        }
    }

    /// Leaves out contenders, the items of queues, and the lines in which the clients of a queue wait.
    private static func mayContainLocks(_ name: String, below path: String) -> Bool {
        if path.hasSuffix(QueueMarks.stateSuffix), QueueStateChild(rawValue: name) != nil { return false }
        return !name.hasPrefix("_c_") && kind(of: name, isEphemeral: false) != .queue
    }

    private static func kind(of name: String, isEphemeral: Bool) -> RecipeKind? {
        RecipeKind(child: ArraySlice(name.utf8), of: [], isEphemeral: isEphemeral) { [] }
    }
}
