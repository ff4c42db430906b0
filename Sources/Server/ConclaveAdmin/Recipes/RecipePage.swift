import ConclaveCore
import ConclaveTree
import RecipeLayouts

/// Builds one response for the console's Recipes view, in small time slices.
///
/// The earlier scan of the tree only supplies candidate paths. Each recipe is recognised again from the nodes that the
/// caller may read now.
struct RecipePage {
    enum Subject {
        case list(RecipeFilter, from: NodePath)
        case one(NodePath)
    }

    private static let chainLimit = 6
    private static let linkLimit = 16
    private static let nodesPerSlice = RecipeScan.stepsPerSlice / RecipeScan.stepsPerNode

    private let subject: Subject
    private let mayChange: Bool
    /// The last applied zxid when the request began. Nodes created later are left out of the wait graph, so that all
    /// waits in the graph existed at the same moment.
    private let begun: Zxid
    private var survey: RecipeScan
    private var isSurveyed = true
    private var graph = WaitGraph()
    private var (contestedDone, foundDone) = (0, 0)
    private var cards: [JSONObject] = []

    init(_ subject: Subject, _ survey: RecipeScan, begun: Zxid, mayChange: Bool) {
        (self.subject, self.survey, self.begun, self.mayChange) = (subject, survey, begun, mayChange)
        // The shared scan dropped recipes beyond its limit, so a filtered request needs its own scan of the tree.
        if case .list(let filter, _) = subject, survey.isCut, !filter.isEmpty {
            (self.survey, isSurveyed) = (RecipeScan(keeping: filter), false)
        }
    }

    /// Performs one slice of the work. Returns the response once it is complete, and `nil` before.
    mutating func advance(_ view: AuthorizedTreeView, at wall: WallTime) -> JSONObject? {
        if !isSurveyed {
            isSurveyed = survey.advance(in: view.tree, at: wall)
            return nil
        }
        var looks = 0
        while contestedDone < survey.contested.count, looks < Self.nodesPerSlice {
            looks += 3 * Recipe.sampleCount + addWaits(at: survey.contested[contestedDone], view)
            contestedDone += 1
        }
        guard looks == 0 else { return nil }
        switch subject {
        case .list(let filter, let first): return list(filter, from: first, view, at: wall)
        case .one(let path):
            guard let recipe = view.find(path).flatMap({ Recipe(at: $0, view) }) else { return answer { _ in false } }
            addCard(recipe, rows: AuthorizedTreeView.rowLimit, view, at: wall)
            return answer { sequence(first: $0, next: { $0.parent }).prefix(3).contains(recipe.path) }
        }
    }

    /// Continues building the list of recipes, adding at most one card per call.
    private mutating func list(
        _ filter: RecipeFilter, from first: NodePath, _ view: AuthorizedTreeView, at wall: WallTime
    ) -> JSONObject? {
        foundDone = max(foundDone, survey.found.sortedIndex { $0.folder < first })
        var (looks, next) = (0, String?.none)
        while foundDone < survey.found.count, next == nil {
            guard looks < Self.nodesPerSlice else { return nil }
            let candidate = survey.found[foundDone]
            foundDone += 1
            looks += 1 + candidate.path.utf8.count / 16
            guard filter.admits(candidate) else { continue }
            looks += 3 * Recipe.sampleCount
            guard let recipe = view.find(candidate.folder).flatMap({ Recipe(at: $0, view) }),
                recipe.kind == candidate.kind
            else { continue }
            if cards.count < AuthorizedTreeView.cardLimit {
                addCard(recipe, rows: AuthorizedTreeView.cardRowLimit, view, at: wall)
                return nil
            }
            next = candidate.folder.text
        }
        if cards.isEmpty, let recipe = Self.named(by: filter, view) {
            addCard(recipe, rows: AuthorizedTreeView.cardRowLimit, view, at: wall)
        }
        let page = answer { _ in filter.isEmpty }.adding(["isCut": survey.isCut])
        return next == nil ? page : page.adding(["next": next])
    }

    /// Returns the recipe whose exact path is the search text. Gates and plain values look like ordinary nodes, so this
    /// is the only way to show them.
    private static func named(by filter: RecipeFilter, _ view: AuthorizedTreeView) -> Recipe? {
        let path = NodePath(utf8: filter.text)
        guard filter.kind == nil, path.violation == nil, let node = RecipeNode(at: path, view) else { return nil }
        return Recipe(at: node.index, view)
            ?? (node.childCount == 0 && node.session == nil ? Recipe(.value, at: node) : nil)
    }

    private mutating func addCard(_ recipe: Recipe, rows: Int, _ view: AuthorizedTreeView, at wall: WallTime) {
        guard let root = RecipeNode(at: recipe.path, view) else { return }
        let standing = recipe.standing(view, at: wall, census: survey.census(of: recipe, view))
        let card = RecipeCard(
            recipe: recipe, root: root, standing: standing, graph: graph, rows: rows, wall: wall, mayChange: mayChange)
        cards.append(card.json)
    }

    /// Adds a recipe's holders and waiters to the wait graph. Returns the number of nodes examined.
    private mutating func addWaits(at recipe: Recipe, _ view: AuthorizedTreeView) -> Int {
        let standing = recipe.standing(view)
        var (holders, waiters) = ([WaitGraph.Party](), [WaitGraph.Party]())
        for entry in standing.entries {
            let node = RecipeNode(entry.node, view)
            guard let session = node.session, let stat = node.stat, stat.czxid <= begun else { continue }
            // Skip additional waiters whose session owns no other ephemeral node: they hold nothing, so they block no
            // other session.
            guard entry.holds || waiters.isEmpty || view.tree.ephemeralCount(of: session) > 1 else { continue }
            let party = WaitGraph.Party(session: session, identity: node.data(limitBytes: RecipeCell.textBytes))
            if entry.holds { holders.append(party) } else { waiters.append(party) }
        }
        // Add a semaphore only if all its holders are visible, because an unseen holder could release and end the wait.
        if recipe.kind == .lock || holders.count == standing.holders {
            graph.add(recipe.path, holders: holders, waiters: waiters, needsAll: recipe.kind == .lock)
        }
        return standing.entries.count
    }

    private func answer(chainsFrom isStart: (NodePath) -> Bool) -> JSONObject {
        let who = { (party: WaitGraph.Party) in RecipeCell.identity(party.identity).with(session: party.session) }
        let chains = graph.chains(limit: Self.chainLimit, from: isStart).map { chain -> JSONObject in
            let links: [[RecipeCell]] = chain.links.prefix(Self.linkLimit).map {
                [who($0.waiter), .recipe($0.path), who($0.holder)]
            }
            return ["isDeadlock": chain.isDeadlock, "length": chain.links.count, "links": links]
        }
        return [
            "recipes": cards, "chains": chains, "areChainsCut": graph.isCut,
            "kinds": RecipeKind.allCases.filter { $0 != .value }.map(\.rawValue),
        ]
    }
}
