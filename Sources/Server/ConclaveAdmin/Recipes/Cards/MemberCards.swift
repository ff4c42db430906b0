import ConclaveCore
import RecipeLayouts

/// Builds the console's cards for recipes that have members, such as groups, services and barriers.
enum MemberCards {
    static func group(_ card: RecipeCard, _ content: inout CardContent) {
        content.say(CardContent.counted(card.standing.count, "member"))
        members(of: card.root, card, &content)
        if !card.shown.contains(where: { RecipeMarks.isPartyMember($0.node.name) }) {
            content.caveat("Any ephemeral nodes look like a group, also those of a double barrier that still waits.")
        }
    }

    static func members(of folder: RecipeNode?, _ card: RecipeCard, _ content: inout CardContent) {
        let rows = (folder?.oldest(card.rows) ?? []).map { node -> [RecipeCell] in
            let isParty = RecipeMarks.isPartyMember(node.name)
            let written: Int64? = node.stat?.version == 0 ? nil : node.stat?.mtime
            return [
                isParty ? .identity(of: node) : .name(of: node), .data(of: isParty ? nil : node),
                .since(node.stat?.ctime), .since(written), .session(of: node),
            ]
        }
        content.table(["Member", "Payload", "For", "Silent for", "Session"], rows, in: folder)
    }

    static func service(_ card: RecipeCard, _ content: inout CardContent) {
        content.say(CardContent.counted(card.standing.count, "instance"))
        let rows = card.shown.map { node, entry -> [RecipeCell] in
            guard let instance = RecipeRecords.Instance(node.preview) else {
                return [.empty, .name(of: node), .data(of: node)]
            }
            return [
                instance.isEnabled ? .tag("enabled", .good) : .tag("disabled", .soft), .name(of: node),
                .text(instance.address), .number(instance.port), .since(entry.since),
            ]
        }
        content.table(["", "Instance", "Address", "Port", "For"], rows, in: card.root)
    }

    static func barrier(_ card: RecipeCard, _ content: inout CardContent) {
        let ready = card.recipe.kind == .doubleBarrier ? card.root.child(RecipeMarks.readyName.utf8) : nil
        let there = card.standing.count - (ready == nil ? 0 : 1)
        let wanted = RecipeMarks.barrierCount(card.root.preview) ?? 0
        if let ready {
            if ready.preview == RecipeMarks.broken { content.say("Broken: a member was lost.", .bad) }
            content.say("\(CardContent.counted(there, "member")) inside")
        } else if card.recipe.kind == .latch {
            content.say(there >= wanted ? "Open" : "Closed", there >= wanted ? .good : .wait)
            content.facts(["Counted": .bar(Int64(there), of: Int64(wanted))])
            content.caveat("Any node with a number and empty children looks like a latch.")
        } else {
            content.facts(["Arrived": .bar(Int64(there), of: Int64(wanted)), "Round": .number(card.root.stat?.version)])
        }
        let rows = card.shown.filter { $0.node.index != ready?.index }.map { node, entry -> [RecipeCell] in
            [node.preview.isEmpty ? .name(of: node) : .identity(of: node), .since(entry.since), .session(of: node)]
        }
        content.table(["Member", "For", "Session"], rows, in: card.root, total: there)
    }

    static func progress(_ card: RecipeCard, _ content: inout CardContent) {
        let tallies = card.root.lists(RecipeMarks.tallyName.utf8) ? 1 : 0
        content.say(CardContent.counted(card.standing.count - tallies, "worker"))
        let rows = card.shown.map { node, _ -> [RecipeCell] in
            guard let report = RecipeRecords.Progress(node.preview) else {
                return [.empty, .name(of: node), .empty, .data(of: node)]
            }
            return [.outcome(report.state), .name(of: node), .bar(report.done, of: report.total), .text(report.text)]
        }
        content.table(["", "Worker", "Done", "Text"], rows, in: card.root)
    }

    static func commands(_ card: RecipeCard, _ content: inout CardContent) {
        let (commands, clients) = (card.root[CommandChannelChild.commands], card.root[CommandChannelChild.clients])
        let (online, newest) = (card.root[CommandChannelChild.online], commands?.youngest(card.rows) ?? [])
        let followers = (clients?.oldest(card.rows) ?? []).map { node -> [RecipeCell] in
            let (applied, started) = RecipeRecords.commandProgress(node.preview) ?? (-1, -1)
            var state: RecipeCell = online?.lists(node.name) == true ? .tag("online", .good) : .tag("offline", .bad)
            if let online, online.stat == nil { state = .data(of: online) }
            return [
                state, .name(of: node), applied < 0 ? .empty : .number(applied),
                started > applied ? .number(started) : .empty,
            ]
        }
        content.table(["", "Client", "Applied", "Started"], followers, in: clients)
        let rows = newest.map { node -> [RecipeCell] in
            [
                .number(SequentialName(node.name)?.number).linking(node), .data(of: node), .since(node.stat?.ctime),
                .number(node.stat?.numChildren),
            ]
        }
        content.table(["Number", "Command", "Age", "Answers"], rows, in: commands)
    }
}
