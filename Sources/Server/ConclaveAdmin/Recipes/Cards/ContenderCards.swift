import ConclaveCore
import RecipeLayouts

/// Builds the console's cards for recipes with holders and waiters: locks, elections, semaphores and worker ids.
enum ContenderCards {
    static func lock(_ card: RecipeCard, _ content: inout CardContent) {
        let (standing, isElection) = (card.standing, card.recipe.kind == .election)
        content.say(
            isElection
                ? "\(standing.holders) leading, \(standing.waiters) standing by"
                : "\(standing.holders) holding, \(standing.waiters) waiting")
        let names = card.recipe.kind == .lock ? card.root.oldest(HTTPLimits.contenders.value).map(\.name) : []
        if ContenderMarks.hasLockDelay(among: names) {
            content.say("The last holder did not release. The first in line waits out the lock delay.", .wait)
        }
        contenders(card, verb: isElection ? "leads" : "holds", &content)
        guard card.recipe.kind == .lock, standing.waiters > 0 else { return }
        content.caveat(
            "Curator's LeaderSelector and kazoo's Election have the same nodes as a lock. If this is one, set the data of "
                + "the path to “\(String(bytes: RecipeMarks.election))”: its candidates then count as standing by.")
    }

    static func workerIDs(_ card: RecipeCard, _ content: inout CardContent) {
        content.say("\(CardContent.counted(card.standing.holders, "id")) taken, \(card.standing.waiters) waiting")
        let rows = card.shown.map { node, entry -> [RecipeCell] in
            let title = "id " + String(bytes: RecipeMarks.workerID(in: node.name))
            return [
                entry.holds ? .tag(title, .good) : .tag("waits", .wait), .identity(of: node), .since(entry.since),
                .session(of: node),
            ]
        }
        content.table(["", "Who", "For", "Session"], rows, in: card.root, total: card.standing.count)
    }

    /// Adds the table of holders and waiters. `verb` is the label for a holder, such as "holds" or "leads".
    static func contenders(_ card: RecipeCard, verb: String, _ content: inout CardContent) {
        let rows = card.shown.map { node, entry -> [RecipeCell] in
            let mode = SequentialName(node.name)?.isShared == true ? ", shared" : ""
            let state: RecipeCell =
                entry.holds
                ? .tag(verb + mode, .good)
                : entry.state == .waits ? .tag("waits" + mode, .wait) : .tag("stands by", .soft)
            var revoke = RecipeCell.empty
            if entry.holds, card.mayChange, node.may(.write), RecipeWrites.isRevocable(node, in: card.recipe),
                node.preview != ContenderMarks.revocation
            {
                revoke = .action(
                    "revoke", "Revoke", RecipeWrites.arguments(naming: node),
                    form: ["who": RecipeCell.identity(node.preview)])
            }
            return [
                state, .identity(of: node), .since(entry.since, isExact: entry.isSinceExact), .session(of: node),
                revoke,
            ]
        }
        content.table(["", "Who", "For", "Session", ""], rows, in: card.folder, total: card.standing.count)
        let sessions = card.shown.filter { $0.entry.holds }.compactMap { $0.node.session }
        if let path = sessions.compactMap(card.graph.awaited).first {
            content.say("A holder's session waits for", .wait, .recipe(path))
        }
        if card.shown.contains(where: { !$0.entry.isSinceExact }) {
            content.caveat("≤ marks the time since a holder's arrival. This server cannot tell when its wait ended.")
        }
    }
}
