import ConclaveCore
import ConclaveTree
import RecipeLayouts

/// Builds the console's cards for recipes that store a value: configurations, counters and id generators.
enum ValueCards {
    static func configuration(_ card: RecipeCard, _ content: inout CardContent) {
        guard let stat = card.root.stat else { return }
        // A gate whose node has been edited could not be opened, so its card offers no action.
        guard !RecipeMarks.isGate(card.root.preview, stat) else {
            content.say("This is a closed gate.", .wait)
            return content.facts(["Data": .data(of: card.root), "Closed": .time(stat.ctime)])
        }
        let (root, history) = (card.root, card.root[ConfigurationChild.history])
        let mayPublish = card.mayChange && root.may(.write) && history?.may(.create) != false
        let own = RecipeWrites.arguments(naming: root)
        if card.recipe.kind == .value {
            let gate = RecipeMarks.mayBeGate(root.preview, stat) ? ", a closed gate," : ""
            content.say("A value\(gate) or a recipe that nobody uses now: the node does not tell which.")
        }
        content.say("Version \(stat.version) is in force", .soft, mayPublish ? .action("edit", "Edit", own) : .empty)
        content.facts(["Value": .data(of: root), "Written": .time(stat.mtime)])
        if let history, history.stat != nil, !history.lists(VersionName(stat.version).text.utf8) {
            content.say("It is not in the history yet. The next recorded change adds it.", .wait)
        }
        let lists = ([history].compactMap { $0 } + card.shown.map(\.0)).flatMap { root.view.tree.acl(of: $0.index) }
        if mayPublish,
            let text = ConfigurationHistory.warning(aboutWritersIn: lists, of: root.view.tree.acl(of: root.index))
        {
            content.say(text + ". Compare an entry before you roll back to it.", .wait)
        }
        let revisions = card.shown.map { node, entry -> [RecipeCell] in
            let version = VersionName(String(bytes: node.name))?.version
            let cells: [RecipeCell] = [.number(version).linking(node), .data(of: node), .since(entry.since)]
            guard let path = node.path, let version, version != stat.version else { return cells }
            let (values, form): (JSONObject, JSONObject) = (own.adding(["to": version]), ["entry": path.text])
            var rollback: RecipeCell = mayPublish ? .action("rollback", "Roll back", values, form: form) : .empty
            if (node.stat?.version ?? 0) != 0 { rollback = .tag("altered", .bad) }
            return cells + [.action("compare", "Compare", values, form: form), rollback]
        }
        content.table(["Version", "Value", "Age", "", ""], revisions, in: history)
        let applied = root[ConfigurationChild.applied]
        let subscribers = (applied?.oldest(card.rows) ?? []).map { node -> [RecipeCell] in
            guard let answer = RecipeRecords.Acknowledgement(node.preview) else { return [.empty, .name(of: node)] }
            let state: RecipeCell =
                answer.refusal != nil
                ? .tag("refused", .bad)
                : answer.version == stat.version ? .tag("applied", .good) : .tag("behind", .wait)
            return [state, .name(of: node), .number(answer.version), .text(answer.refusal)]
        }
        content.table(["", "Subscriber", "Version", "Reason"], subscribers, in: applied)
    }

    static func set(_ card: RecipeCard, _ content: inout CardContent) {
        let (version, current) = (VersionName(String(bytes: card.root.preview)), card.root.child(card.root.preview))
        content.facts(["Version": .number(version?.version), "Written": .time(card.root.stat?.mtime)])
        let rows: [[RecipeCell]] = (current?.oldest(card.rows) ?? []).map { [.name(of: $0), .data(of: $0)] }
        content.table(["Key", "Value"], rows, in: current)
    }

    static func number(_ card: RecipeCard, _ content: inout CardContent) {
        guard let stat = card.root.stat else { return }
        guard card.recipe.kind == .counter else {
            return content.facts(["Next id": .number(SequentialName.nextNumber(below: stat))])
        }
        content.facts(["Value": .number(RecipeMarks.counter(card.root.preview)), "Changed": .time(stat.mtime)])
        content.caveat("Ids in blocks and the shared limit of a semaphore look like a counter too.")
    }
}
