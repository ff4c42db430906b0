import ConclaveCore
import RecipeLayouts

/// One recipe as the console shows it to one caller.
struct RecipeCard {
    let recipe: Recipe
    let root: RecipeNode
    let standing: RecipeState
    let graph: WaitGraph
    /// The maximum number of rows in each table.
    let rows: Int
    let wall: WallTime
    /// Whether the console allows writes and the caller has signed in.
    let mayChange: Bool

    var folder: RecipeNode? { RecipeNode(at: recipe.folder, root.view) }
    var shown: [(node: RecipeNode, entry: RecipeState.Entry)] {
        standing.entries.prefix(rows).map { (RecipeNode($0.node, root.view), $0) }
    }

    /// The card as JSON. The console's page renders `blocks`; the other fields are for programs that use the API.
    var json: JSONObject {
        let claims = recipe.kind == .queue ? recipe.claims(root.view) : nil
        return [
            "kind": recipe.kind.rawValue, "path": recipe.path.text, "folder": recipe.folder.text,
            "count": standing.count, "holders": standing.holders, "waiters": standing.waiters,
            "longestWait": standing.longestWaitMilliseconds(at: wall),
            "rows": shown.map { row($0.node, $0.entry, claim: claims?.child($0.node.name)) }, "blocks": content.blocks,
        ]
    }

    private var content: CardContent {
        var content = CardContent()
        switch recipe.kind {
        case .lock, .election, .semaphore: ContenderCards.lock(self, &content)
        case .workerIDs: ContenderCards.workerIDs(self, &content)
        case .queue: QueueCard.fill(self, &content)
        case .schedule: DutyCards.schedule(self, &content)
        case .once: DutyCards.once(self, &content)
        case .agreement: DutyCards.agreement(self, &content)
        case .partitioner: DutyCards.partitioner(self, &content)
        case .commands: MemberCards.commands(self, &content)
        case .progress: MemberCards.progress(self, &content)
        case .service: MemberCards.service(self, &content)
        case .group: MemberCards.group(self, &content)
        case .barrier, .doubleBarrier, .latch: MemberCards.barrier(self, &content)
        case .configuration, .value: ValueCards.configuration(self, &content)
        case .configurationSet: ValueCards.set(self, &content)
        case .counter, .ids: ValueCards.number(self, &content)
        }
        return content
    }

    private func row(_ node: RecipeNode, _ entry: RecipeState.Entry, claim: RecipeNode?) -> JSONObject {
        var row = root.view.row(node.index, dataBytes: RecipeNode.previewBytes)
        row.add(["holds": entry.holds, "path": node.path?.text])
        guard recipe.kind == .queue else {
            let granted = entry.holds && entry.isSinceExact ? entry.since : nil
            return row.adding(["isShared": SequentialName(node.name)?.isShared, "heldSince": granted])
        }
        let shown = { (range: Range<Int>?) -> JSONObject in ["shown": range.map { [$0.lowerBound, $0.upperBound] }] }
        row.add(shown(CuratorEnvelope.firstItem(in: node.preview)))
        if let due = ItemRank(node.name)?.due { row.add(["due": due]) }
        if let priority = ItemRank(node.name)?.priority { row.add(["priority": priority]) }
        guard let claim else { return row }
        let consumer = QueueMarks.consumer(inClaim: claim.data(limitBytes: RecipeCell.textBytes))
        return row.adding([
            "claim": root.view.row(claim.index, dataBytes: RecipeCell.textBytes).adding(shown(consumer.indices))
        ])
    }
}
