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
    init?(at node: NodeIndex, _ view: AuthorizedTreeView) {
        let sample = view.tree.children(of: node, limit: Self.sampleCount)
        guard let kind = sample.lazy.compactMap({ Self.kind(of: $0, in: node, view) }).first,
            let folder = view.path(of: node)
        else { return nil }
        self.kind = kind
        self.folder = folder
        guard kind == .lock, let parent = folder.parent else { return }
        // Semaphores and queues keep their waiting clients as locks do.
        if SemaphoreChild.locks.isName(folder.name), let leases = view.find(SemaphoreChild.leases.path(below: parent)),
            view.tree.childCount(of: leases) > 0
        {
            return nil
        }
        if QueueMarks.isWaitingLine(folder) { return nil }
    }

    /// Cost: at most ``HTTPLimits/contenders`` nodes, or twice that for a semaphore.
    func standing(_ view: AuthorizedTreeView) -> Standing {
        guard let node = view.find(folder) else { return Standing() }
        let limit = HTTPLimits.contenders.value
        var standing = Standing(count: view.tree.childCount(of: node))
        switch kind {
        case .lock, .election: return Self.line(at: node, view)
        case .semaphore:
            let line = view.find(SemaphoreChild.locks.path(below: path)).map { Self.line(at: $0, view) } ?? Standing()
            standing.entries = view.tree.children(of: node, limit: limit).map { ($0, true) }
            standing.entries += line.entries.map { ($0.node, false) }
            standing.holders = standing.count
            standing.count += line.count
        case .queue:
            standing.holders = view.find(claims).map { view.tree.childCount(of: $0) } ?? 0
            let hasClaims = standing.holders > 0
            standing.entries = view.tree.children(of: node, limit: limit).map {
                ($0, hasClaims && claim(of: $0, view) != nil)
            }
        case .configuration: standing.entries = view.tree.youngestChildren(of: node, limit: limit).map { ($0, false) }
        case .progress: standing.entries = view.tree.children(of: node, limit: limit).map { ($0, false) }
        }
        return standing
    }

    /// The node of the consumer that has an item.
    func claim(of item: NodeIndex, _ view: AuthorizedTreeView) -> NodeIndex? {
        view.find(claims.appending(view.tree.name(of: item).prefix(HTTPLimits.path.value)))
    }

    private var claims: NodePath {
        QueueStateChild.claims.path(below: NodePath(utf8: folder.utf8 + QueueMarks.stateSuffix.utf8))
    }

    private static func kind(of child: NodeIndex, in parent: NodeIndex, _ view: AuthorizedTreeView) -> RecipeKind? {
        guard let stat = view.stat(of: child) else { return nil }
        return RecipeKind(
            child: view.tree.name(of: child), of: view.tree.name(of: parent),
            isEphemeral: stat.ephemeralOwner != .none
        ) {
            view.tree.data(of: child, limitBytes: RecipeMarks.progressBytes)
        }
    }

    /// The first contender holds, and so do readers that have only readers before them.
    private static func line(at node: NodeIndex, _ view: AuthorizedTreeView) -> Standing {
        let total = view.tree.childCount(of: node)
        var seen = view.tree.children(of: node, limit: HTTPLimits.contenders.value - sampleCount)
        // A downgrade and a hand-over make a new node with an old number.
        seen += view.tree.youngestChildren(of: node, limit: min(sampleCount, total - seen.count))
        let contenders = seen.compactMap { child -> (node: NodeIndex, number: Int)? in
            let name = view.tree.name(of: child)
            guard view.stat(of: child)?.ephemeralOwner != SessionID.none else { return nil }
            if name.elementsEqual(ContenderMarks.firstComeName.utf8) { return (child, -1) }
            return SequentialName(name).map { (child, $0.number) }
        }.sorted { $0.number < $1.number }
        let readers = contenders.prefix { SequentialName(view.tree.name(of: $0.node))?.isShared == true }.count
        let holders = min(max(1, readers), contenders.count)
        return Standing(
            entries: contenders.enumerated().map { ($1.node, $0 < holders) },
            count: contenders.count + total - seen.count, holders: holders)
    }
}

extension Recipe.Standing {
    /// Of the first that waits.
    func longestWaitMilliseconds(_ view: AuthorizedTreeView, at wall: WallTime) -> Int64? {
        entries.first { !$0.holds }.flatMap { view.stat(of: $0.node) }.map { max(0, wall.milliseconds &- $0.ctime) }
    }
}
