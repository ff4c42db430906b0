import ConclaveCore
import ConclaveTree
import RecipeLayouts

/// Finds the recipes in a tree, a slice at a time. The tree may change between slices: what is there throughout is found.
struct RecipeSurvey {
    /// All recipes of one kind.
    struct Total: Equatable {
        var count = 0
        var holders = 0
        var waiters = 0
        var longestWaitMilliseconds: Int64 = 0
    }

    /// The work of one slice. Passing a leaf is one step, looking at a node is ``stepsPerLook``.
    static let stepsPerSlice = 8_192
    static let stepsPerLook = 8

    /// Of the kinds in `RecipeKind.contended`.
    private(set) var totals: [RecipeKind: Total] = [:]
    /// Sorted by folder. At most ``HTTPLimits/recipes`` of the contended kinds, and as many of the others.
    private(set) var found: [Recipe] = []
    /// Whether there are more than were kept.
    private(set) var isCut = false
    /// Locks and semaphores with waiters, those inside other recipes too; at most ``HTTPLimits/waits``.
    private(set) var contested: [Recipe] = []
    private let filter: RecipeFilter
    private var contendedCount = 0
    /// By the slots of long queues, which are counted when all their items have been passed.
    private var censuses: [UInt32: QueueCensus] = [:]
    private var longQueues: [Recipe] = []
    private var slot = 0

    /// - Parameter filter: what ``found`` keeps.
    init(keeping filter: RecipeFilter = RecipeFilter()) { self.filter = filter }

    func census(of recipe: Recipe, _ view: AuthorizedTreeView) -> QueueCensus? {
        view.find(recipe.folder).flatMap { censuses[$0.rawValue] }
    }

    /// - Returns: whether the survey is over.
    mutating func advance(in tree: DataTree, at wall: WallTime) -> Bool {
        let view = AuthorizedTreeView(tree, identities: nil)
        var steps = 0
        while steps < Self.stepsPerSlice {
            if slot < tree.slotCount {
                if let node = tree.node(inSlot: slot) { steps += visit(node, view, at: wall) * Self.stepsPerLook }
                slot += 1
            } else {
                guard let queue = longQueues.popLast() else { return true }
                steps += count(queue, view, at: wall) * Self.stepsPerLook
            }
            steps += 1
        }
        return false
    }

    /// - Returns: about how many nodes it has looked at.
    private mutating func visit(_ index: NodeIndex, _ view: AuthorizedTreeView, at wall: WallTime) -> Int {
        let (children, limit) = (view.tree.childCount(of: index), HTTPLimits.contenders.value)
        if children == 0 {
            guard let parent = view.tree.parent(of: index) else { return 0 }
            let name = view.tree.name(of: index)
            if view.tree.childCount(of: parent) > limit, let rank = ItemRank(name) {
                censuses[parent.rawValue, default: QueueCensus()].count(index, rank, at: wall)
                return 1
            }
            // Items, revisions and the keys of a set may contain anything.
            guard RecipeMarks.mayMarkLeaf(dataBytes: view.tree.dataLength(of: index)), SequentialName(name) == nil,
                SequentialName(view.tree.name(of: parent)) == nil
            else { return 0 }
            let data = view.tree.data(of: index, limitBytes: RecipeMarks.progressBytes)
            guard RecipeKind(data: data, child: nil, has: { _ in false }) != nil else { return 1 }
        }
        let (node, looks) = (RecipeNode(index, view), 3 * Recipe.sampleCount)
        guard let recipe = Recipe(at: index, view) else { return looks }
        keep(recipe)
        // Runners wait for work to end, and members for a share. Schedulers and participants only stand by.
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

    /// Each part of a recipe leads to it, so it may be there already.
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
