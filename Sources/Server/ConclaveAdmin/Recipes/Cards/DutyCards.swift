import ConclaveCore
import ConclaveStorage
import RecipeLayouts

/// Builds the console's cards for recipes in which one process does the work while others stand by.
enum DutyCards {
    /// How long a run must be overdue before it is shown as late, since a scheduler needs a moment to claim it.
    private static let lateMilliseconds: Int64 = 5_000
    /// The maximum number of contenders or participants examined for one table row.
    private static let nodesPerRow = 8

    static func schedule(_ card: RecipeCard, _ content: inout CardContent) {
        let (root, most) = (card.root, HTTPLimits.data.value)
        let state = root[ScheduleChild.state].flatMap {
            RecipeRecords.Schedule($0.data(limitBytes: most), written: $0.stat?.mtime ?? 0)
        }
        let control = root[ScheduleChild.control].flatMap {
            RecipeRecords.Control($0.data(limitBytes: most), written: $0.stat?.mtime ?? 0)
        }
        if let paused = control?.pausedSince { content.say("Paused since", .wait, .time(paused)) }
        if let line = root[ScheduleChild.schedulers], line.stat == nil {
            content.say("The schedulers are closed to you.")
        } else if card.standing.count == 0 {
            content.say("No scheduler is running, so no job starts.", .bad)
        } else if let run = state?.runs.first, run.isRunning {
            content.say("No other run starts before this one ends. It has run for", .calm, .since(run.started))
        } else if let next = state?.next, control?.pausedSince == nil, next < card.wall.milliseconds - lateMilliseconds
        {
            content.say("The scheduler on duty is late by", .bad, .since(next))
        }
        if state == nil { content.say("The state is not written yet, damaged, or closed to you.", .wait) }
        content.facts([
            "Timetable": .text(state?.timetable), "Next": .time(state?.next),
            "Run requested": .time(control?.requested),
        ])
        ContenderCards.contenders(card, verb: "on duty", &content)
        let rows = (state?.runs ?? []).prefix(card.rows).map { run -> [RecipeCell] in
            let took: RecipeCell = run.ended == nil ? .empty : .since(run.started, until: run.ended)
            return [.outcome(run.outcome), .time(run.due), took, .text(run.identity), .text(run.reason)]
        }
        content.table(["Run", "Due", "Took", "By", "Reason"], rows, in: root, total: state?.runs.count ?? 0)
    }

    static func once(_ card: RecipeCard, _ content: inout CardContent) {
        if let done = card.root[OnceChild.done] {
            content.say("The work is done, and does not run again.", .good)
            content.facts(["By": .identity(of: done), "At": .time(done.stat?.ctime)])
        } else {
            content.say("The work is not done yet.", .wait)
        }
        ContenderCards.contenders(card, verb: "runs", &content)
    }

    static func agreement(_ card: RecipeCard, _ content: inout CardContent) {
        let (changes, inboxes) = (card.root[AgreementChild.changes], card.root[AgreementChild.inboxes])
        let lines = card.root[AgreementChild.participants]
        var names = (inboxes?.oldest(card.rows) ?? []).map(\.name)
        names += (lines?.oldest(card.rows) ?? []).map(\.name).filter { inboxes?.lists($0) != true }
        let participants = names.prefix(card.rows).map { name -> [RecipeCell] in
            let inbox = inboxes?.child(name)?.stat?.numChildren
            return [.bytes(name)] + holder(of: name, in: lines) + [.number(inbox)]
        }
        content.table(["Participant", "Served by", "For", "Standing by", "Inbox"], participants, in: inboxes)
        let rows = (changes?.youngest(card.rows) ?? []).map { node -> [RecipeCell] in
            guard let change = RecipeRecords.Change(node.preview) else { return [.empty, .name(of: node)] }
            let asked = change.isDecided ? [] : change.participants
            let votes = node.oldest(asked.count).map { String(bytes: $0.name) }
            let missing = asked.filter { !votes.contains($0) }.joined(separator: ", ")
            return [
                .outcome(change.phase), .name(of: node), .since(node.stat?.ctime), .text(missing), .text(change.reason),
            ]
        }
        content.table(["", "Change", "Age", "Waits for", "Reason"], rows, in: changes)
    }

    static func partitioner(_ card: RecipeCard, _ content: inout CardContent) {
        let (members, shares) = (card.root[PartitionerChild.members], card.root[PartitionerChild.shares])
        let data = card.root[PartitionerChild.assignment]?.data(limitBytes: HTTPLimits.data.value) ?? []
        let assignment = RecipeRecords.assignment(data)
        if assignment == nil { content.say("The assignment is missing, too long to show, or closed to you.", .wait) }
        let owners = assignment ?? (shares?.oldest(card.rows) ?? []).map { (share: String(bytes: $0.name), member: "") }
        content.facts(["Assigner": holder(of: Array(PartitionerChild.assigner.rawValue.utf8)[...], in: card.root)[0]])
        let rows = owners.prefix(card.rows).map { share, member -> [RecipeCell] in
            [.text(share), .text(member)] + holder(of: Array(share.utf8)[...], in: shares)
        }
        content.table(
            ["Share", "Assigned to", "Held by", "For", "Waiting"], rows, in: shares, total: assignment?.count)
        MemberCards.members(of: members, card, &content)
    }

    /// Returns three cells for the lock called `name`: its holder, how long it has been held, and the number of
    /// waiters.
    private static func holder(of name: ArraySlice<UInt8>, in folder: RecipeNode?) -> [RecipeCell] {
        let line = folder?.child(name)
        if let closed = line ?? folder, closed.stat == nil { return [.data(of: closed), .empty, .empty] }
        let standing = RecipeState(line: line, limit: nodesPerRow)
        guard let line, let first = standing.entries.first else { return [.tag("nobody", .bad), .empty, .empty] }
        return [
            .identity(of: RecipeNode(first.node, line.view)), .since(first.since, isExact: first.isSinceExact),
            .number(standing.waiters),
        ]
    }
}
