import ConclaveCore
import RecipeLayouts

/// Builds the console's cards for recipes with holders and waiters: locks, elections, semaphores and worker ids.
enum ContenderCards {
    static func lock(_ card: RecipeCard, _ content: inout CardContent) {
        let (standing, isElection) = (card.standing, card.recipe.kind == .election)
        let names = card.recipe.kind == .semaphore ? [] : card.root.oldest(HTTPLimits.contenders.value).map(\.name)
        let isDelayed = ContenderMarks.hasLockDelay(among: names)
        let holders = isDelayed ? 0 : standing.holders
        let others = standing.waiters + standing.holders - holders
        content.say(isElection ? "\(holders) leading, \(others) standing by" : "\(holders) holding, \(others) waiting")
        if isDelayed {
            content.say("The last holder did not release. The first in line waits out the lock delay.", .wait)
        }
        contenders(card, verb: isElection ? "leads" : "holds", isDelayed: isDelayed, &content)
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
    ///
    /// - Parameter isDelayed: Whether a lock delay is running, during which even the first in line holds nothing.
    static func contenders(_ card: RecipeCard, verb: String, isDelayed: Bool = false, _ content: inout CardContent) {
        // A schedule's token belongs to a run, not to the scheduler's node.
        let showsTokens = card.recipe.kind != .schedule
        let rows = card.shown.map { node, entry -> [RecipeCell] in
            let mode = SequentialName(node.name)?.isShared == true ? ", shared" : ""
            let holds = entry.holds && !isDelayed
            let state: RecipeCell =
                holds
                ? .tag(verb + mode, .good)
                : entry.holds || entry.state == .waits ? .tag("waits" + mode, .wait) : .tag("stands by", .soft)
            var revoke = RecipeCell.empty
            if holds, card.mayChange, node.may(.write), RecipeWrites.isRevocable(node, in: card.recipe),
                node.preview != ContenderMarks.revocation
            {
                revoke = .action(
                    "revoke", "Revoke", RecipeWrites.arguments(naming: node),
                    form: ["who": RecipeCell.identity(node.preview)])
            }
            let token = holds && showsTokens ? node.stat?.czxid.rawValue : nil
            return [
                state, .identity(of: node), .since(entry.since, isExact: entry.isSinceExact), .session(of: node),
                .number(token), revoke,
            ]
        }
        content.table(["", "Who", "For", "Session", "Token", ""], rows, in: card.folder, total: card.standing.count)
        let sessions = card.shown.filter { $0.entry.holds && !isDelayed }.compactMap { $0.node.session }
        if let path = sessions.compactMap(card.graph.awaited).first {
            content.say("A holder's session waits for", .wait, .recipe(path))
        }
        if card.shown.contains(where: { !$0.entry.isSinceExact }) {
            content.caveat("≤ marks the time since a holder's arrival. This server cannot tell when its wait ended.")
        }
    }
}
