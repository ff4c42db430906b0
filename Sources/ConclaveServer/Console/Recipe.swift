import ConclaveCore
import ConclaveTree
import RecipeLayouts

/// A recipe in use, recognised by its nodes. The layouts are those of Conclave, Curator and kazoo.
struct Recipe {
    /// Who holds and who waits. In a queue claimed items hold, and the others wait.
    struct Standing {
        /// The first ones, in their order; of a configuration the newest revisions.
        var entries: [(node: NodeIndex, holds: Bool)] = []
        var count = 0
        var holders = 0
        var waiters: Int { max(0, count - holders) }
    }

    /// How many children of a node are looked at to tell what it is.
    static let sampleCount = 4

    let kind: RecipeKind
    /// The node whose children show the recipe.
    let folder: NodePath

    /// What programs name.
    var path: NodePath { kind == .semaphore || kind == .configuration ? folder.parent ?? .root : folder }

    /// `nil` if the readable children of a node show no recipe.
    init?(at node: NodeIndex, _ sight: TreeSight) {
        let sample = sight.tree.children(of: node, limit: Self.sampleCount)
        guard let kind = sample.lazy.compactMap({ Self.kind(of: $0, in: node, sight) }).first,
            let folder = sight.path(of: node)
        else { return nil }
        self.kind = kind
        self.folder = folder
        guard kind == .lock, let parent = folder.parent else { return }
        // Semaphores and queues keep their waiting clients as locks do.
        if SemaphoreChild.locks.isName(folder.name), let leases = sight.find(SemaphoreChild.leases.path(below: parent)),
            sight.tree.childCount(of: leases) > 0
        {
            return nil
        }
        if QueueMarks.isWaitingLine(folder) { return nil }
    }

    /// Cost: at most ``HTTPLimits/contenders`` nodes, or twice that for a semaphore.
    func standing(_ sight: TreeSight) -> Standing {
        guard let node = sight.find(folder) else { return Standing() }
        let limit = HTTPLimits.contenders.value
        var standing = Standing(count: sight.tree.childCount(of: node))
        switch kind {
        case .lock, .election: return Self.line(at: node, sight)
        case .semaphore:
            let line = sight.find(SemaphoreChild.locks.path(below: path)).map { Self.line(at: $0, sight) } ?? Standing()
            standing.entries = sight.tree.children(of: node, limit: limit).map { ($0, true) }
            standing.entries += line.entries.map { ($0.node, false) }
            standing.holders = standing.count
            standing.count += line.count
        case .queue:
            standing.holders = sight.find(claims).map { sight.tree.childCount(of: $0) } ?? 0
            let hasClaims = standing.holders > 0
            standing.entries = sight.tree.children(of: node, limit: limit).map {
                ($0, hasClaims && claim(of: $0, sight) != nil)
            }
        case .configuration: standing.entries = sight.tree.youngestChildren(of: node, limit: limit).map { ($0, false) }
        case .progress: standing.entries = sight.tree.children(of: node, limit: limit).map { ($0, false) }
        }
        return standing
    }

    /// The node of the consumer that has an item.
    func claim(of item: NodeIndex, _ sight: TreeSight) -> NodeIndex? {
        sight.find(claims.appending(sight.tree.name(of: item).prefix(HTTPLimits.path.value)))
    }

    private var claims: NodePath {
        QueueStateChild.claims.path(below: NodePath(utf8: folder.utf8 + QueueMarks.stateSuffix.utf8))
    }

    private static func kind(of child: NodeIndex, in parent: NodeIndex, _ sight: TreeSight) -> RecipeKind? {
        guard let stat = sight.stat(of: child) else { return nil }
        return RecipeKind(
            child: sight.tree.name(of: child), of: sight.tree.name(of: parent),
            isEphemeral: stat.ephemeralOwner != .none
        ) {
            sight.tree.data(of: child, limitBytes: RecipeMarks.progressBytes)
        }
    }

    /// The first contender holds, and so do readers that have only readers before them.
    private static func line(at node: NodeIndex, _ sight: TreeSight) -> Standing {
        let total = sight.tree.childCount(of: node)
        var seen = sight.tree.children(of: node, limit: HTTPLimits.contenders.value - sampleCount)
        // A downgrade and a hand-over make a new node with an old number.
        seen += sight.tree.youngestChildren(of: node, limit: min(sampleCount, total - seen.count))
        let contenders = seen.compactMap { child -> (node: NodeIndex, number: Int)? in
            let name = sight.tree.name(of: child)
            guard sight.stat(of: child)?.ephemeralOwner != SessionID.none else { return nil }
            if name.elementsEqual(ContenderMarks.firstComeName.utf8) { return (child, -1) }
            return SequentialName(name).map { (child, $0.number) }
        }.sorted { $0.number < $1.number }
        let readers = contenders.prefix { SequentialName(sight.tree.name(of: $0.node))?.isShared == true }.count
        let holders = min(max(1, readers), contenders.count)
        return Standing(
            entries: contenders.enumerated().map { ($1.node, $0 < holders) },
            count: contenders.count + total - seen.count, holders: holders)
    }
}

extension Recipe.Standing {
    /// Of the first that waits.
    func longestWaitMilliseconds(_ sight: TreeSight, at wall: WallTime) -> Int64? {
        entries.first { !$0.holds }.flatMap { sight.stat(of: $0.node) }.map { max(0, wall.milliseconds &- $0.ctime) }
    }
}
