/// The contenders that one session has below one path, in their order, and what is known of the node directly before each.
///
/// With it a crowd of tasks needs neither a listing nor a notification for each grant. A contender may hold without asking the
/// servers when all nodes before it were this session's and have been given up. Their deletes may still be on the way, but on
/// the same connection, and so before anything that the new holder sends. All knowledge ends with the connection.
///
/// Every step takes constant time, except for a listing and for a new connection.
struct LocalLine {
    /// A contender. Numbers grow in the order in which the creates are sent, which is the order of the nodes.
    typealias WaiterID = UInt64

    struct Role: Hashable {
        /// Whether shared contenders do not exclude it.
        let isShared: Bool
        /// Whether its node is named as a shared one. That of an upgradable reader is not.
        let hasSharedName: Bool
    }

    /// What a contender does next.
    enum Turn: Hashable {
        /// Nobody is in its way, and no lock delay runs.
        case free
        /// It is woken when an earlier one of this line has moved.
        case behindLocalWaiter
        /// This node of another session is in its way.
        case behind(ContenderName)
        /// Only a listing tells.
        case unknown
    }

    /// How a contender leaves.
    enum Departure: Hashable {
        /// Its delete has been sent.
        case sent
        /// The servers have performed its delete.
        case deleted
        /// Its node may stay, or have been replaced.
        case unknown
    }

    /// What stands directly before a contender.
    private enum Link: Hashable {
        case unknown
        case front
        /// The previous one of this line, as a listing has shown.
        case local
        /// The same by their numbers. That holds while the previous node is known to exist: a new parent counts from zero.
        case localByNumber
        case foreign(ContenderName)
    }

    private struct Entry {
        let role: Role
        var previous: WaiterID?
        var next: WaiterID?
        var name: ContenderName?
        /// Whether its create was answered on the present connection.
        var isFresh = false
        var link = Link.unknown
        /// Whether a listing has shown only readers before it.
        var isBehindReaders = false
        var isGranted = false
    }

    private var entries: [WaiterID: Entry] = [:]
    private var last: WaiterID?
    private var connection: UInt32 = 0
    /// The contenders that have passed the lock on before the servers answered their deletes.
    private var unansweredDeletes: Set<WaiterID> = []
    /// One of those deletes has failed, so a released node may still stand before the contenders of this line.
    private var hasFailedDelete = false

    var count: Int { entries.count }

    // MARK: - Events

    /// To be called before every other event.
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
        if let last { entries[last]?.next = id }
        last = id
    }

    /// Its node has been made.
    ///
    /// - Parameter number: the connection as it was before the request.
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

    /// A listing tells all contenders of the line who is before them.
    ///
    /// - Parameters:
    ///   - sorted: the children that end in a number.
    ///   - areAll: whether there are no others, such as the marker of a lost hold.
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
            // The listing may be older than what is known.
            guard entry.link != .front, entry.link != .local else { continue }
            if place == 0 {
                if areAll { entries[id]?.link = .front }
            } else if let previous = entry.previous, entries[previous]?.name == sorted[place - 1] {
                entries[id]?.link = .local
            } else if entry.link != .localByNumber {
                entries[id]?.link =
                    ForeignNodes.hasStandardName(sorted[place - 1].text) ? .foreign(sorted[place - 1]) : .unknown
            }
        }
    }

    /// - Parameter number: the connection on which it has learned that nobody is before it; `nil` for a reader behind readers.
    /// - Returns: who is to be woken.
    mutating func granted(_ id: WaiterID, asFirstOn number: UInt32?) -> WaiterID? {
        entries[id]?.isGranted = true
        if number == connection { entries[id]?.link = .front }
        guard let entry = entries[id], entry.role.hasSharedName, let next = entry.next else { return nil }
        return entries[next]?.role.isShared == true ? next : nil
    }

    /// After ``Departure/sent``, a second call reports the outcome of the delete.
    ///
    /// - Parameter isWatched: whether its node has a watch that has seen nothing.
    /// - Returns: who is to be woken.
    mutating func left(_ id: WaiterID, _ how: Departure, isWatched: Bool) -> WaiterID? {
        guard let entry = entries.removeValue(forKey: id) else {
            if unansweredDeletes.remove(id) != nil, how != .deleted { hasFailedDelete = true }
            return nil
        }
        if let previous = entry.previous { entries[previous]?.next = entry.next }
        guard let next = entry.next, let link = entries[next]?.link else {
            last = entry.previous
            return nil
        }
        entries[next]?.previous = entry.previous
        if how == .sent { unansweredDeletes.insert(id) }
        switch (link, how) {
        case (.local, .sent), (.local, .deleted), (.localByNumber, .deleted): entries[next]?.link = entry.link
        case (.localByNumber, .sent): entries[next]?.link = isWatched ? entry.link : .unknown
        case (.local, .unknown), (.localByNumber, .unknown): entries[next]?.link = .unknown
        case (.unknown, _), (.front, _), (.foreign, _): break
        }
        return next
    }

    // MARK: - Questions

    /// - Parameter isWatched: whether the node of a contender has a watch that has seen nothing.
    func turn(of id: WaiterID, isWatched: (WaiterID) -> Bool) -> Turn {
        guard let entry = entries[id] else { return .unknown }
        if entry.link == .front || entry.role.isShared && entry.isBehindReaders { return .free }
        if let before = entry.previous, let previous = entries[before] {
            guard entry.role.isShared, previous.role.hasSharedName, previous.isGranted else {
                return .behindLocalWaiter
            }
            if entry.link == .local || entry.link == .localByNumber && isWatched(before) { return .free }
        }
        guard case .foreign(let other) = entry.link, !(entry.role.isShared && other.isShared) else { return .unknown }
        return .behind(other)
    }

    /// Whether a contender is the first, and the next node may be another session's: then only the servers can tell that one.
    ///
    /// A receipt asserts that no earlier node exists. A server may throttle a delete and still perform the next request,
    /// so no receipt is given until every earlier delete has succeeded.
    func owesReceipt(_ id: WaiterID) -> Bool {
        guard unansweredDeletes.isEmpty, !hasFailedDelete else { return false }
        guard let entry = entries[id], entry.link == .front else { return false }
        let link = entry.next.flatMap { entries[$0]?.link }
        return link != .local && link != .localByNumber
    }
}
