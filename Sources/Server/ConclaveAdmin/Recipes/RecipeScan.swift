import ConclaveCore
import ConclaveTree
import RecipeLayouts

/// Scans a tree for recipes in small time slices. The tree may change between slices, but every recipe that exists
/// throughout the scan is found.
struct RecipeScan {
    /// The totals over all recipes of one kind.
    struct Total: Equatable {
        var count = 0
        var holders = 0
        var waiters = 0
        var longestWaitMilliseconds: Int64 = 0
        /// The items of queues that are neither holders nor waiters.
        var paused = 0
        var deadLetters = 0
    }

    /// The work budget of one slice. Skipping a leaf costs one step, and examining a node costs ``stepsPerNode``.
    static let stepsPerSlice = 8_192
    static let stepsPerNode = 8

    /// The totals for each kind in `RecipeKind.contended`.
    private(set) var totals: [RecipeKind: Total] = [:]
    /// The recipes found, sorted by folder. It holds at most ``HTTPLimits/recipes`` of the contended kinds, and the
    /// same number of the other kinds.
    private(set) var found: [Recipe] = []
    /// Whether recipes were left out of ``found`` because of its limit.
    private(set) var isCut = false
    /// The locks and semaphores that have waiters, including those inside other recipes. There are at most
    /// ``HTTPLimits/waits``.
    private(set) var contested: [Recipe] = []
    private let filter: RecipeFilter
    private var contendedCount = 0
    /// The statistics of long queues, keyed by the queue's tree slot. These queues are added to the totals at the end,
    /// after the scan has visited all their items.
    private var censuses: [UInt32: QueueStatistics] = [:]
    private var longQueues: [Recipe] = []
    private var slot = 0

    /// - Parameter filter: Selects the recipes that are kept in ``found``.
    init(keeping filter: RecipeFilter = RecipeFilter()) { self.filter = filter }

    func census(of recipe: Recipe, _ view: AuthorizedTreeView) -> QueueStatistics? {
        view.find(recipe.folder).flatMap { censuses[$0.rawValue] }
    }

    /// Scans the next slice of the tree. Returns whether the scan is complete.
    mutating func advance(in tree: DataTree, at wall: WallTime) -> Bool {
        let view = AuthorizedTreeView(tree, identities: nil)
        var steps = 0
        while steps < Self.stepsPerSlice {
            if slot < tree.slotCount {
                if let node = tree.node(inSlot: slot) { steps += visit(node, view, at: wall) * Self.stepsPerNode }
                slot += 1
            } else {
                guard let queue = longQueues.popLast() else { return true }
                steps += count(queue, view, at: wall) * Self.stepsPerNode
            }
            steps += 1
        }
        return false
    }

    /// Checks one node for a recipe. Returns the approximate number of nodes examined.
    private mutating func visit(_ index: NodeIndex, _ view: AuthorizedTreeView, at wall: WallTime) -> Int {
        let (children, limit) = (view.tree.childCount(of: index), HTTPLimits.contenders.value)
        if children == 0 {
            guard let parent = view.tree.parent(of: index) else { return 0 }
            let name = view.tree.name(of: index)
            if view.tree.childCount(of: parent) > limit, let rank = ItemRank(name) {
                censuses[parent.rawValue, default: QueueStatistics()].count(index, rank, at: wall)
                return 1
            }
            // Skip sequential nodes and their children. Queue items, revisions and the keys of a configuration set hold
            // arbitrary user data, which could look like a counter.
            guard RecipeMarks.mayMarkLeaf(dataBytes: view.tree.dataLength(of: index)), SequentialName(name) == nil,
                SequentialName(view.tree.name(of: parent)) == nil
            else { return 0 }
            let data = view.tree.data(of: index, limitBytes: RecipeMarks.progressBytes)
            guard RecipeKind(data: data, child: nil, has: { _ in false }) != nil else { return 1 }
        }
        let (node, looks) = (RecipeNode(index, view), 3 * Recipe.sampleCount)
        // A queue keeps its stamp while it is idle and empty.
        guard !QueueStateChild.stamp.isName(node.name), let recipe = Recipe(at: index, view) else { return looks }
        keep(recipe)
        if recipe.kind == .queue, recipe.folder != node.path {
            if QueueStateChild.paused.isName(node.name) { totals[.queue, default: Total()].paused += children }
            if node.sibling(dropping: QueueMarks.deadSuffix) != nil {
                totals[.queue, default: Total()].deadLetters += node.childCount
            }
        }
        // Count the locks inside a `Once` or a partitioner, whose contenders really wait for the work or for a share.
        // The contenders of schedules and agreements are only standbys.
        if [.once, .partitioner].contains(recipe.kind), let kind = Recipe.revealed(below: node),
            RecipeKind.contended.contains(kind), let part = Recipe(kind, at: node)
        {
            return looks + count(part, view, at: wall)
        }
        guard RecipeKind.contended.contains(recipe.kind), recipe.folder == node.path else { return looks }
        guard recipe.kind == .queue, children > limit else { return looks + count(recipe, view, at: wall) }
        longQueues.append(recipe)
        return looks
    }

    /// Adds a recipe to ``found`` unless it is already there. The scan finds the same recipe again at each of its
    /// parts.
    private mutating func keep(_ recipe: Recipe) {
        guard filter.admits(recipe) else { return }
        let place = found.sortedIndex { $0.folder < recipe.folder }
        guard !found[place...].prefix(while: { $0.folder == recipe.folder }).contains(recipe) else { return }
        let isContended = RecipeKind.contended.contains(recipe.kind)
        guard (isContended ? contendedCount : found.count - contendedCount) < HTTPLimits.recipes.value else {
            return isCut = true
        }
        if isContended { contendedCount += 1 }
        found.insert(recipe, at: place)
    }

    private mutating func count(_ recipe: Recipe, _ view: AuthorizedTreeView, at wall: WallTime) -> Int {
        let standing = recipe.standing(view, at: wall, census: census(of: recipe, view))
        let waited = standing.longestWaitMilliseconds(at: wall)
        var total = totals[recipe.kind] ?? Total()
        total.count += 1
        total.holders += standing.holders
        total.waiters += standing.waiters
        total.longestWaitMilliseconds = max(total.longestWaitMilliseconds, waited ?? 0)
        totals[recipe.kind] = total
        if waited != nil, recipe.kind != .queue, contested.count < HTTPLimits.waits.value { contested.append(recipe) }
        let children = view.find(recipe.folder).map { view.tree.childCount(of: $0) } ?? 0
        return max(standing.entries.count, min(children, HTTPLimits.contenders.value))
    }
}
