import ConclaveCore
import ConclaveTree
import RecipeLayouts

/// The holders and waiters of a recipe. In a queue, claimed items count as holders, and unclaimed items count as
/// waiters once they are due.
struct RecipeState {
    enum State { case holds, waits, standsBy, notDue, listed }

    struct Entry {
        let node: NodeIndex
        var state: State
        /// The earliest time at which the entry can have entered its state, in milliseconds since 1970. It is `nil` if
        /// the caller may not read the node.
        var since: Int64?
        var isSinceExact = true
        var holds: Bool { state == .holds }
    }

    /// The first entries in queue order or, for a configuration, the newest revisions.
    private(set) var entries: [Entry] = []
    private(set) var count = 0
    private(set) var holders = 0
    private(set) var notDue = 0
    var waiters: Int { max(0, count - holders - notDue) }

    init() {}

    init(listing nodes: [RecipeNode], of count: Int) {
        entries = nodes.map { Entry(node: $0.index, state: .listed, since: $0.stat?.ctime) }
        self.count = count
    }

    /// Reads the queue of a lock or election. The first contender is a holder, and so is every reader that is preceded
    /// only by readers.
    init(line: RecipeNode?, others: State = .waits, limit: Int = HTTPLimits.contenders.value) {
        guard let line else { return }
        let total = line.childCount
        var seen = line.oldest(limit - Recipe.sampleCount)
        // Include the newest nodes, because a lock downgrade or a leadership hand-over creates a new node with an old
        // sequence number.
        seen += line.youngest(max(0, min(Recipe.sampleCount, total - seen.count))).reversed()
        let contenders = seen.compactMap { child -> (node: RecipeNode, number: Int, isShared: Bool)? in
            guard child.stat == nil || child.session != nil else { return nil }
            if child.name.elementsEqual(ContenderMarks.firstComeName.utf8) { return (child, -1, false) }
            return SequentialName(child.name).map { (child, $0.number, $0.isShared) }
        }.sorted { $0.number < $1.number }
        // When a writer also takes the read lock, Curator gives both nodes the same sequence number, and both are
        // holders.
        holders = max(
            contenders.prefix { $0.isShared }.count, contenders.prefix { $0.number == contenders[0].number }.count)
        count = contenders.count + total - seen.count
        entries = contenders.map { Entry(node: $0.node.index, state: others, since: $0.node.stat?.ctime) }
        var grants = GrantTimes()
        for (place, holder) in contenders.prefix(holders).enumerated() {
            entries[place].state = .holds
            guard let stat = holder.node.stat else { continue }
            let departure = line.view.tree.departures.time(before: holder.node.index, in: line.view.tree)
            let granted = grants.next(
                number: holder.number, isShared: holder.isShared, created: stat.ctime, departure: departure)
            (entries[place].since, entries[place].isSinceExact) = (granted ?? stat.ctime, granted != nil)
        }
    }

    /// Reads a semaphore. The leases are its holders, and every contender in `queue` is a waiter, including the first.
    init(leases: RecipeNode?, queue: RecipeNode?) {
        let line = RecipeState(line: queue)
        let head = line.entries.first.flatMap { queue?.view.stat(of: $0.node) }
        let isCurators = { (lease: RecipeNode) in
            SequentialName(lease.name)?.has(ContenderMarks.lease) == true && !LeaseMarks.isGranted(lease.name)
        }
        let pending = leases?.youngest(1).first { lease in
            guard let head, let stat = lease.stat, isCurators(lease) else { return false }
            return LeaseMarks.isPending(
                lease.name, (stat.ephemeralOwner, stat.czxid), head: (head.ephemeralOwner, head.czxid))
        }
        for lease in leases?.oldest(HTTPLimits.contenders.value) ?? [] where lease.index != pending?.index {
            entries.append(
                Entry(node: lease.index, state: .holds, since: lease.stat?.ctime, isSinceExact: !isCurators(lease)))
        }
        entries += line.entries.map { Entry(node: $0.node, state: .waits, since: queue?.view.stat(of: $0.node)?.ctime) }
        holders = (leases?.childCount ?? 0) - (pending == nil ? 0 : 1)
        count = holders + line.count
    }

    /// Reads a queue. `census` supplies the results of a full scan, for a queue with more items than this initialiser
    /// examines.
    init(items: RecipeNode, claims: RecipeNode?, census: QueueStatistics?, at wall: WallTime) {
        var seen = items.oldest(HTTPLimits.contenders.value)
        let (total, known, tree) = (items.childCount, Set(seen.map(\.index.rawValue)), items.view.tree)
        let census = total > seen.count ? census : nil
        for slot in census?.frontSlots ?? [] where !known.contains(slot) {
            guard let node = tree.node(inSlot: Int(slot)), tree.parent(of: node) == items.index else { continue }
            seen.append(RecipeNode(node, items.view))
        }
        let ranked = seen.compactMap { node in ItemRank(node.name).map { (node: node, rank: $0) } }
        count = total - (seen.count - ranked.count)
        holders = claims?.childCount ?? 0
        let claimed = holders > 0 ? claims?.path : nil
        entries = ranked.sorted { $0.rank < $1.rank }.map { node, rank in
            let due = rank.due ?? .min
            let isTaken = claimed.flatMap { tree.find($0.appending(node.name)) } != nil
            return Entry(
                node: node.index, state: isTaken ? .holds : due > wall.milliseconds ? .notDue : .waits,
                since: node.stat.map { max($0.ctime, due) })
        }
        notDue = min(count, census?.notDue ?? entries.count { $0.state == .notDue })
    }

    /// Returns the longest current wait, or `nil` if there are no waiters. Standby candidates do not count as waiters.
    func longestWaitMilliseconds(at wall: WallTime) -> Int64? {
        entries.filter { $0.state == .waits }.compactMap(\.since).min().map { max(0, wall.milliseconds &- $0) }
    }
}
