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
    private static let stepsPerLook = 8

    private(set) var totals: [RecipeKind: Total] = [:]
    /// At most ``HTTPLimits/recipes``; at the end sorted by path.
    private(set) var found: [Recipe] = []
    private var slot = 0

    /// Whether there are more than were kept.
    var isCut: Bool { totals.values.reduce(0) { $0 + $1.count } > found.count }

    /// - Returns: whether the survey is over.
    mutating func advance(in tree: DataTree, at wall: WallTime) -> Bool {
        let view = AuthorizedTreeView(tree, identities: nil)
        var steps = 0
        while slot < tree.slotCount {
            guard steps < Self.stepsPerSlice else { return false }
            defer { slot += 1 }
            steps += 1
            guard let node = tree.node(inSlot: slot), tree.childCount(of: node) > 0 else { continue }
            steps += Recipe.sampleCount * Self.stepsPerLook
            guard let recipe = Recipe(at: node, view) else { continue }
            let standing = recipe.standing(view)
            steps +=
                max(standing.entries.count, min(tree.childCount(of: node), HTTPLimits.contenders.value))
                * Self.stepsPerLook
            add(recipe, standing, waited: standing.longestWaitMilliseconds(view, at: wall) ?? 0)
        }
        found.sort { $0.folder < $1.folder }
        return true
    }

    private mutating func add(_ recipe: Recipe, _ standing: Recipe.Standing, waited: Int64) {
        var total = totals[recipe.kind] ?? Total()
        total.count += 1
        total.holders += standing.holders
        total.waiters += standing.waiters
        total.longestWaitMilliseconds = max(total.longestWaitMilliseconds, waited)
        totals[recipe.kind] = total
        if found.count < HTTPLimits.recipes.value { found.append(recipe) }
    }
}
