import ConclaveCore
import RecipeLayouts
import Recipes

/// An item whose put was answered is in the queue exactly once, and any other item at most once. It stays there until
/// it is handed to a taker, which happens once.
///
/// Each item has a unique payload, by which it is recognised. An item may vanish without reaching a taker only if the
/// taking session expired, or if the session's close reported the loss. An item that was taken for a caller who had
/// already left is put back as a new node. A paused or dead item is in exactly one place too, and a paused one has an
/// entry in the index of due times. An item may be delivered again after its work is done, but not after `finish()` has
/// returned. Source: documentation of `DistributedQueue`.
struct QueueOnce: RecipeJudge {
    static let name = "queue: an item is put once and taken once"

    static func check(_ run: RecipeRun) -> String? {
        for place in run.scenario.places where place.isQueueOfItems {
            if let finding = check(run, place) { return finding }
        }
        return nil
    }

    private static func check(_ run: RecipeRun, _ place: Scenario.Place) -> String? {
        let nodes = QueueNodes(items: place.path)
        // The order of this dictionary is never used, so it cannot affect the result.
        var lives: [[UInt8]: [RecipeHistory.NodeLifetime]] = [:]
        for (life, payload) in run.items(at: place) { lives[payload, default: []].append(life) }
        var taken: [[UInt8]: Int] = [:]
        let cleanlyClosed = Set(run.journals.flatMap(\.journal.cleanlyClosedSessions))
        var finished: Set<[UInt8]> = []
        for take in run.journals.flatMap(\.journal.takes) where take.path == nodes.items {
            if take.isByConsumer { finished.formUnion(take.payloads) }
            if !take.isByConsumer { for payload in take.payloads { taken[payload, default: 0] += 1 } }
        }
        for put in run.journals.flatMap(\.journal.puts) where put.path == nodes.items {
            let own = lives.removeValue(forKey: put.payload) ?? []
            for (earlier, later) in zip(own, own.dropFirst()) where earlier.deleted.map({ $0 > later.created }) ?? true
            {
                return "an item was put as \(earlier.path) and again as \(later.path)"
            }
            let count = taken[put.payload] ?? 0
            guard let last = own.last else {
                if put.isPut { return "an item was said to be put and was not" }
                if count > 0 { return "an item was taken that was never put" }
                continue
            }
            if count > 1 { return "\(last.path) was taken \(count) times" }
            if count == 1, last.deleted == nil { return "\(last.path) was taken and is still there" }
            if count == 0, !finished.contains(put.payload), last.deleted != nil,
                run.livingSessions.contains(last.deleter)
            {
                return "\(last.path) was taken by session \(last.deleter), and nobody was told"
            }
            if count == 0, last.deleted != nil, cleanlyClosed.contains(last.deleter), !wasDelivered(last, run, nodes) {
                return "\(last.path) was lost when session \(last.deleter) was closed, and that was not reported"
            }
        }
        return lives.values.flatMap(\.self).map(\.path).min().map { "\($0) was put by nobody" }
            ?? claims(run, nodes) ?? pauses(run, nodes) ?? failures(run, nodes)
    }

    /// Checks that the record of a dead letter names the item from which that letter was made.
    private static func failures(_ run: RecipeRun, _ nodes: QueueNodes) -> String? {
        for life in run.history.lives(below: nodes.failures) {
            let letter = RecipeHistory.name(of: life.path).dropLast(ItemRecord.failureSuffix.count)
            guard let made = run.history.lives(of: "\(nodes.dead)/\(letter)").first?.created,
                let name = ItemRecord(life.value)?.name,
                run.history.lives(of: "\(nodes.items)/\(name)").contains(where: { $0.deleted == made })
            else { return "\(life.path) does not name the item of its dead letter" }
        }
        return nil
    }

    /// Checks that consumers can find every paused item, and that no item has a claim while it is paused.
    private static func pauses(_ run: RecipeRun, _ nodes: QueueNodes) -> String? {
        let entries = run.history.lives.filter { $0.path.hasPrefix(nodes.due + "/") }
        for life in run.history.lives(below: nodes.paused) {
            guard let name = ItemRecord(life.value)?.name else { return "\(life.path) is no record" }
            guard entries.contains(where: { ($0.created, $0.deleted) == (life.created, life.deleted) }) else {
                return "\(life.path) has been without an entry in the index of due times"
            }
            if run.history.lives(of: nodes.claims + "/" + name).contains(where: { $0.isThere(at: life.created) }) {
                return "\(life.path) has kept its claim"
            }
        }
        return nil
    }

    /// Whether a consumer that had claimed the item removed it. Such a consumer has done the work.
    private static func wasDelivered(_ item: RecipeHistory.NodeLifetime, _ run: RecipeRun, _ nodes: QueueNodes) -> Bool
    {
        run.history.lives(below: nodes.claims).contains { $0.deleted == item.deleted && $0.created != item.deleted }
    }

    /// Checks that no session removes an item while another session has a claim on it. A consumer that finishes an item
    /// removes it together with its own claim.
    private static func claims(_ run: RecipeRun, _ nodes: QueueNodes) -> String? {
        for life in run.history.lives(below: nodes.items) {
            guard let end = life.deleted else { continue }
            let claim = nodes.claims + "/" + RecipeHistory.name(of: life.path)
            let claims = run.history.lives(below: nodes.claims).filter { $0.path == claim }
            if let other = claims.first(where: { $0.isThere(at: end) && $0.owner != life.deleter }) {
                return "\(life.path) went at \(end) while session \(other.owner) had it"
            }
        }
        return nil
    }
}

extension RecipeRun {
    /// Returns the nodes that have held the items of a queue, in the line, during a pause or as dead letters, in the
    /// order of their creation.
    func items(at place: Scenario.Place) -> [(life: RecipeHistory.NodeLifetime, payload: [UInt8])] {
        let inLine = history.lives(below: place.path).map { (life: $0, payload: place.payload(of: $0)) }
        let paused = history.lives(below: QueueNodes(items: place.path).paused).map {
            (life: $0, payload: place.payload(in: ItemRecord($0.value)?.item ?? []))
        }
        let dead = history.lives(below: QueueNodes(items: place.path).dead).map { (life: $0, payload: $0.value) }
        return (inLine + paused + dead).sorted { $0.life.created < $1.life.created }
    }
}
