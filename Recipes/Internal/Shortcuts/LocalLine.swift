/// The contenders that one session has in one lock's queue, in order, and what is known about the predecessor of each.
/// It lets the tasks of a session pass the lock on without a listing or a notification for each grant.
///
/// **Why this is safe.** A waiter holds without asking the servers only if every earlier node that excludes it belonged
/// to this session and has been given up.
///
/// - Every task has its own node, so order and fencing tokens are still those of the servers.
/// - Two waiters count as adjacent only if a listing or their consecutive sequence numbers prove it.
/// - The previous holder's delete may still be in flight. It travels on the same connection, so the servers process it
///   before any request of the new holder. Other sessions stay blocked by the new holder's node.
/// - That order holds only within one connection, so a reconnection discards all knowledge of predecessors.
/// - A waiter is granted the lock only while the watch on its own node has not fired (``LocalWaiter``).
///
/// Every operation takes constant time, except for a listing and a new connection.
struct LocalLine {
    /// Identifies a waiter. Ids increase in the order in which the creates are sent, which is the order of the nodes.
    typealias WaiterID = UInt64

    struct Role: Hashable {
        /// Whether the waiter may hold together with earlier readers.
        let isShared: Bool
        /// Whether the waiter's node is named as a reader's. An upgradable reader is shared, but has a writer's name.
        let hasSharedName: Bool
    }

    /// What the line knows about a waiter's turn.
    enum Turn: Hashable {
        /// The waiter may hold: no contender blocks it, and no lock delay is running.
        case free
        /// The waiter must sleep until an earlier waiter of this line wakes it.
        case behindLocalWaiter
        /// The waiter must watch this node, which belongs to a contender outside the line.
        case behind(ContenderName)
        /// The waiter must list the queue.
        case unknown
    }

    /// What is known about a waiter's node when the waiter leaves the line.
    enum Departure: Hashable {
        /// The delete has been sent, but not yet answered.
        case sent
        /// The servers have confirmed the delete.
        case deleted
        /// The node may still exist, or may have been replaced.
        case unknown
    }

    /// What directly precedes a waiter's node in the queue on the servers. `front` means that no node does.
    private enum Link: Hashable {
        case unknown
        case front
        /// A listing has shown that the predecessor is the previous waiter of this line.
        case local
        /// The previous waiter of this line has the preceding sequence number. That proves adjacency only while its
        /// node is known to exist, because a re-created parent starts numbering from zero again.
        case localByNumber
        /// The predecessor is outside this line. `holds` says that only holders precede the waiter.
        case foreign(ContenderName, holds: Bool)
    }

    private struct Entry {
        let role: Role
        var previous: WaiterID?
        var next: WaiterID?
        var name: ContenderName?
        /// Whether the waiter's create was answered on the current connection.
        var isFresh = false
        var link = Link.unknown
        /// Whether a listing has shown that only readers precede the waiter.
        var isBehindReaders = false
        var isGranted = false
    }

    private var entries: [WaiterID: Entry] = [:]
    private var last: WaiterID?
    private var connection: UInt32 = 0
    /// The contenders that have passed the lock on before the servers answered their deletes.
    private var unansweredDeletes: Set<WaiterID> = []
    /// Whether an unanswered delete has since failed, so that a released node may still precede this line's waiters.
    private var hasFailedDelete = false
    /// The number of waiters whose nodes are not named as a reader's.
    private(set) var writerCount = 0

    var count: Int { entries.count }

    // MARK: - Events

    /// Forgets all predecessors if the connection has changed. It must be called before every other event.
    mutating func connected(by number: UInt32) {
        guard number != connection else { return }
        (connection, unansweredDeletes, hasFailedDelete) = (number, [], false)
        entries = entries.mapValues { entry in
            var entry = entry
            (entry.link, entry.isFresh, entry.isBehindReaders) = (.unknown, false, false)
            return entry
        }
    }

    mutating func entered(_ id: WaiterID, as role: Role) {
        entries[id] = Entry(role: role, previous: last)
        if !role.hasSharedName { writerCount += 1 }
        if let last { entries[last]?.next = id }
        last = id
    }

    /// Records the name of a waiter's newly created node.
    ///
    /// - Parameter number: the number of the connection before the create was sent.
    mutating func named(_ id: WaiterID, _ name: ContenderName, on number: UInt32) {
        entries[id]?.name = name
        entries[id]?.isFresh = number == connection
        linkByNumber(id)
        if let next = entries[id]?.next { linkByNumber(next) }
    }

    private mutating func linkByNumber(_ id: WaiterID) {
        guard let entry = entries[id], entry.isFresh, entry.link == .unknown, let name = entry.name,
            let previous = entry.previous.flatMap({ entries[$0] }), previous.isFresh,
            previous.name?.sequence == name.sequence - 1
        else { return }
        entries[id]?.link = .localByNumber
    }

    /// Updates the predecessors of all waiters from one listing.
    ///
    /// - Parameters:
    ///   - sorted: the children that end in a sequence number, in ascending order.
    ///   - areAll: whether the parent has no other children, such as the marker of a lost hold.
    mutating func listed(_ sorted: [ContenderName], areAll: Bool, on number: UInt32) {
        guard number == connection else { return }
        let readers = areAll ? sorted.prefix(while: \.isShared).count : -1
        var (cursor, place) = (last, sorted.count - 1)
        while let id = cursor, let entry = entries[id] {
            cursor = entry.previous
            guard let name = entry.name else { continue }
            while place >= 0, name < sorted[place] { place -= 1 }
            guard place >= 0, sorted[place] == name else { continue }
            if place <= readers { entries[id]?.isBehindReaders = true }
            // Keep a link that is already proven, because the listing may be older than that proof.
            guard entry.link != .front, entry.link != .local else { continue }
            if place == 0 {
                if areAll { entries[id]?.link = .front }
            } else if let previous = entry.previous, entries[previous]?.name == sorted[place - 1] {
                entries[id]?.link = .local
            } else if entry.link != .localByNumber {
                let (other, holds) = (sorted[place - 1], areAll && place <= max(1, readers))
                entries[id]?.link = ForeignNodes.hasStandardName(other.text) ? .foreign(other, holds: holds) : .unknown
            }
        }
    }

    /// Records that a waiter has been granted the lock.
    ///
    /// - Parameter number: the connection on which the waiter learned that no node precedes it, or `nil` for a reader
    ///   behind other readers.
    /// - Returns: the next waiter, if it is a reader that should be woken to share the lock.
    mutating func granted(_ id: WaiterID, asFirstOn number: UInt32?) -> WaiterID? {
        entries[id]?.isGranted = true
        if number == connection { entries[id]?.link = .front }
        guard let entry = entries[id], entry.role.hasSharedName, let next = entry.next else { return nil }
        return entries[next]?.role.isShared == true ? next : nil
    }

    /// Removes a waiter from the line. After ``Departure/sent``, a second call reports the outcome of the delete.
    ///
    /// - Parameter isWatched: whether the waiter's node has a watch that has not fired.
    /// - Returns: the next waiter, which the caller must wake.
    mutating func left(_ id: WaiterID, _ how: Departure, isWatched: Bool) -> WaiterID? {
        guard let entry = entries.removeValue(forKey: id) else {
            if unansweredDeletes.remove(id) != nil, how != .deleted { hasFailedDelete = true }
            return nil
        }
        if !entry.role.hasSharedName { writerCount -= 1 }
        if let previous = entry.previous { entries[previous]?.next = entry.next }
        guard let next = entry.next, let link = entries[next]?.link else {
            last = entry.previous
            return nil
        }
        entries[next]?.previous = entry.previous
        if how == .sent { unansweredDeletes.insert(id) }
        // Only a listing can tell the next waiter whether a foreign predecessor has become the holder meanwhile.
        let inherited = if case .foreign(_, holds: false) = entry.link { Link.unknown } else { entry.link }
        switch (link, how) {
        case (.local, .sent), (.local, .deleted), (.localByNumber, .deleted): entries[next]?.link = inherited
        case (.localByNumber, .sent): entries[next]?.link = isWatched ? inherited : .unknown
        case (.local, .unknown), (.localByNumber, .unknown): entries[next]?.link = .unknown
        case (.unknown, _), (.front, _), (.foreign, _): break
        }
        return next
    }

    // MARK: - Questions

    /// Returns whether a waiter may hold, or what it must wait for.
    ///
    /// - Parameter isWatched: returns whether a waiter's node has a watch that has not fired.
    func turn(of id: WaiterID, isWatched: (WaiterID) -> Bool) -> Turn {
        guard let entry = entries[id] else { return .unknown }
        if entry.link == .front || entry.role.isShared && entry.isBehindReaders { return .free }
        if let before = entry.previous, let previous = entries[before] {
            guard entry.role.isShared, previous.role.hasSharedName, previous.isGranted else {
                return .behindLocalWaiter
            }
            if entry.link == .local || entry.link == .localByNumber && isWatched(before) { return .free }
        }
        guard case .foreign(let other, _) = entry.link, !(entry.role.isShared && other.isShared) else {
            return .unknown
        }
        return .behind(other)
    }

    /// Whether a holder should write a receipt on release: it is first in the queue, and its successor may be outside
    /// this line, where only the servers can notify it.
    ///
    /// A receipt asserts that no earlier node exists. A server may throttle a delete and still run the next request,
    /// so no receipt is given until every earlier delete has succeeded.
    func owesReceipt(_ id: WaiterID) -> Bool {
        guard unansweredDeletes.isEmpty, !hasFailedDelete else { return false }
        guard let entry = entries[id], entry.link == .front else { return false }
        let link = entry.next.flatMap { entries[$0]?.link }
        return link != .local && link != .localByNumber
    }
}
