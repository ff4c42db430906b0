import ConclaveClient
import ConclaveCore

/// Determines, for one member waiting at a barrier, whether all members have arrived.
///
/// If a departure breaks the barrier, the member with the lowest name watches the child list, and all others watch that
/// member. Any member that detects a departure must tell the others. Each member counts departures from a listing made
/// before it joined (``DepartureCount``). A new lowest member has joined before the previous lowest member sees it, so
/// the periods that they cover overlap and no departure is missed.
final class ArrivalTracker {
    enum Finding: Hashable {
        case complete
        /// More members must arrive. `first` is the member with the lowest name.
        case incomplete(first: String)
        /// A member has left before all arrived.
        case broken
        /// The node that marks the barrier as open exists.
        case open
    }

    private let count: Int
    private let path: String
    private let member: String
    private let prefix: String
    private let sign: String?
    private let breaks: Bool
    private var departures: DepartureCount?
    /// Whether this member had the lowest name in the last listing, and so must watch the child list.
    private var isWatcher = false
    /// The parent's version in the last listing.
    private(set) var version: Int32 = 0

    /// - Parameters:
    ///   - count: how many members must arrive.
    ///   - path: the parent of the members.
    ///   - member: the name of this member's node.
    ///   - prefix: the prefix of all members' names.
    ///   - sign: the name of the child that exists once the barrier has opened.
    ///   - breaks: whether a member's departure breaks the barrier.
    ///   - departures: the baseline read before this member joined; `nil` to use the first listing as the baseline.
    init(
        of count: Int, at path: String, as member: String, prefix: String = "", sign: String? = nil, breaks: Bool,
        _ departures: DepartureCount?
    ) {
        self.count = count
        self.path = path
        self.member = member
        self.prefix = prefix
        self.sign = sign
        self.breaks = breaks
        self.departures = departures
    }

    /// The path of this member's node.
    var own: String { NodePath.text(of: member, below: path) }

    /// Lists the members and returns the barrier's state. If members are missing and departures break the barrier, also
    /// sets a watch to detect a departure.
    ///
    /// - Parameter asked: the first listing, if it was sent together with the create of this member's node.
    func call(_ attempt: Attempt, asked: Pending<Children>? = nil) async throws(ZooKeeperError) -> Finding {
        var asked = asked
        while true {
            // Only the member with the lowest name watches the child list, so set no watch until a listing shows that
            // this is that member.
            var children =
                if let asked = asked.take() {
                    try await asked.value()
                } else {
                    isWatcher
                        ? try await attempt.watchChildren(of: path)
                        : try await attempt.client.unsortedChildren(of: path)
                }
            // If members have a name prefix, that prefix already excludes the nodes of other recipes.
            if prefix.isEmpty {
                children = try await DoubleBarrierNodes.withoutForeignNodes(children, of: path, attempt.client)
            }
            let finding = try judge(children)
            guard breaks, case .incomplete(let first) = finding else { return finding }
            let wasWatcher = isWatcher
            isWatcher = first == member
            if !isWatcher {
                let isThere = try await attempt.watchExists(NodePath.text(of: first, below: path)) != nil
                return isThere ? finding : .broken
            }
            if wasWatcher { return finding }
        }
    }

    /// Derives the barrier's state from a listing. Throws `holdLost` if this member's node is missing.
    func judge(_ children: Children) throws(ZooKeeperError) -> Finding {
        version = children.stat.version
        // Another member may have opened the barrier since the caller last checked.
        if let sign, children.names.contains(sign) { return .open }
        let members = children.names.filter {
            $0.utf8.starts(with: prefix.utf8) && $0 != LastingNode.pinName && !DoubleBarrierNodes.isLatecomer($0)
        }
        guard members.contains(member), let first = members.min() else { throw DoubleBarrierNodes.removed(own) }
        if breaks {
            let baseline = departures ?? DoubleBarrierNodes.departures(from: children)
            departures = baseline
            if baseline.hasLost(children) { return .broken }
        }
        return members.count >= count ? .complete : .incomplete(first: first)
    }
}
