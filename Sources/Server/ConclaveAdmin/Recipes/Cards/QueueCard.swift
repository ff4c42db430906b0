import ConclaveCore
import RecipeLayouts

/// The card of a queue, with its dead letters.
enum QueueCard {
    static func fill(_ card: RecipeCard, _ content: inout CardContent) {
        let (standing, claims) = (card.standing, card.recipe.claims(card.root.view))
        let state = card.root.sibling(adding: QueueMarks.stateSuffix)
        let idle = state?[QueueStateChild.takers]?.childCount ?? 0
        let blocked = state?[QueueStateChild.putters]?.childCount ?? 0
        let paused = state?[QueueStateChild.paused].flatMap { $0.childCount > 0 ? $0 : nil }
        let count = standing.count + (paused?.childCount ?? 0)
        var parts = [CardContent.counted(count, "item"), "\(standing.holders) running"]
        if let paused { parts.append("\(paused.childCount) paused") }
        if standing.notDue > 0 { parts.append("\(standing.notDue) not yet due") }
        if idle > 0 { parts.append(CardContent.counted(idle, "idle consumer")) }
        let start = standing.longestWaitMilliseconds(at: card.wall).map { card.wall.milliseconds &- $0 }
        if start != nil { parts.append("the longest wait is") }
        content.say(parts.joined(separator: ", "), .soft, .since(start))
        if blocked > 0 { content.say("Full: \(CardContent.counted(blocked, "producer")) waiting for room.", .wait) }
        content.table(
            ["", "Item", "Priority", "Due", "For", "Deliveries", "Consumer"],
            card.shown.map { row($0.node, $0.entry, claim: claims?.child($0.node.name)) }, in: card.folder,
            total: standing.count)
        if let paused {
            content.table(
                ["", "Name", "Item", "Retry in", "Deliveries", "Failed", "Failure"],
                paused.oldest(card.rows).map { row(paused: $0, at: card.wall) }, in: paused)
        }
        if standing.waiters > 0, standing.holders + idle == 0 {
            content.caveat("No consumer is visible. Those of Curator's queues and of kazoo's Queue leave no node here.")
        }
        if standing.count > HTTPLimits.contenders.value {
            content.caveat("In a queue this long, priorities and due times are those of the last pass over the tree.")
        }
        if let dead = card.root.sibling(adding: QueueMarks.deadSuffix) { letters(in: dead, card, &content) }
    }

    private static func row(_ item: RecipeNode, _ entry: RecipeState.Entry, claim: RecipeNode?) -> [RecipeCell] {
        let (rank, isDue) = (ItemRank(item.name), entry.state != .notDue)
        let consumer = claim.map {
            RecipeCell.identity(Array(QueueMarks.consumer(inClaim: $0.preview))).with(session: $0.session)
        }
        let state: RecipeCell =
            entry.holds ? .tag("running", .good) : isDue ? .tag("waits", .wait) : .tag("not due", .soft)
        let since: Int64? = entry.holds ? claim?.stat?.ctime : isDue ? entry.since : nil
        let deliveries: Int32? = item.stat?.version == 0 ? nil : item.stat?.version
        return [
            state, .data(of: item, shown: CuratorEnvelope.firstItem(in: item.preview)).linking(item),
            .number(rank?.priority), .time(rank?.due), .since(since), .number(deliveries), consumer ?? .empty,
        ]
    }

    private static func row(paused node: RecipeNode, at wall: WallTime) -> [RecipeCell] {
        let record = ItemRecord(node.preview)
        let item = record.map { $0.item[CuratorEnvelope.firstItem(in: $0.item) ?? $0.item.indices] }
        let wait = record?.dueMilliseconds.map {
            RecipeCell.since(wall.milliseconds, until: max($0, wall.milliseconds))
        }
        return [
            .tag("paused", .calm), RecipeCell.text(record?.name).linking(node),
            item.map { RecipeCell.bytes($0) } ?? .data(of: node), wait ?? .empty,
        ] + history(record)
    }

    private static func history(_ record: ItemRecord?) -> [RecipeCell] {
        [.number(record?.deliveries), .time(record?.failure?.milliseconds), .text(record?.failure?.text)]
    }

    private static func letters(in dead: RecipeNode, _ card: RecipeCard, _ content: inout CardContent) {
        guard Recipe.revealed(below: dead) == .queue, let first = dead.oldest(1).first else { return }
        let mayRetry = card.mayChange && dead.may(.delete) && card.root.may(.create)
        let records = card.root.sibling(adding: QueueMarks.stateSuffix)?[QueueStateChild.failures]
        func record(of letter: RecipeNode) -> ItemRecord? {
            // A record that is older than its letter belongs to an earlier letter of that name.
            guard let node = records?.child(Array(letter.name) + ItemRecord.failureSuffix.utf8),
                let written = node.stat?.mzxid, let created = letter.stat?.czxid, written > created
            else { return nil }
            return ItemRecord(node.preview)
        }
        // The name of any item states the form and the layout of its queue.
        let sample = record(of: first).map { ArraySlice($0.name.utf8) } ?? card.root.youngest(1).first?.name ?? []
        let rank = ItemRank(sample)
        let form: String? = rank.map { $0.due != nil ? "delay" : $0.priority != nil ? "priority" : "fifo" }
        let choices: JSONObject = [
            "form": form, "layout": ItemLayout(of: sample)?.rawValue, "priority": rank?.priority,
        ]
        func retry(_ letter: RecipeNode, upTo limit: Int, _ title: (Int) -> String) -> RecipeCell {
            let count = mayRetry ? RecipeWrites.letters(from: letter, limit: limit).count : 0
            let values = RecipeWrites.arguments(naming: letter).adding(["count": count])
            return count == 0 ? .empty : .action("retry", title(count), values, form: choices)
        }
        content.say(
            CardContent.counted(dead.childCount, "dead letter"), .bad,
            retry(first, upTo: .max) { $0 == dead.childCount ? "Retry all" : "Retry the oldest \($0)" })
        let rows = dead.oldest(card.rows).map { letter -> [RecipeCell] in
            let record = record(of: letter)
            let cells: [RecipeCell] = [
                .data(of: letter).linking(letter), .time(letter.stat?.ctime), .text(record?.name),
            ]
            return cells + history(record) + [retry(letter, upTo: 1) { _ in "Retry this" }]
        }
        content.table(["Dead letter", "Since", "Was", "Deliveries", "Failed", "Failure", ""], rows, in: dead)
    }
}
