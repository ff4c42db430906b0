import ConclaveClient
import ConclaveCore

/// Tells one who waits at a barrier whether all members have come.
///
/// Where a member that goes breaks the barrier, the first of those who wait watches all, and all others watch the first.
/// Whoever finds that a member has gone, seen or not, has to tell the others. Each counts from a listing made before it came
/// (``DepartureCount``), and whoever becomes the first has come before its predecessor saw it: so the counts of the first
/// ones overlap, and no member goes uncounted.
final class RollCall {
    enum Finding: Hashable {
        case complete
        /// Some are to come.
        case incomplete(first: String)
        /// A member has gone.
        case broken
        /// There is the sign that the barrier has opened.
        case open
    }

    private let count: Int
    private let path: String
    private let member: String
    private let prefix: String
    private let sign: String?
    private let breaks: Bool
    private var departures: DepartureCount?
    /// Whether the own node was the first in the last list.
    private var isGuard = false
    /// The parent's version in the last list.
    private(set) var version: Int32 = 0

    /// - Parameters:
    ///   - count: how many must come.
    ///   - path: the parent of the members.
    ///   - member: the name of the own node.
    ///   - prefix: what the names of all members begin with.
    ///   - sign: the name of a child that is there once the barrier has opened.
    ///   - breaks: whether members that go count.
    ///   - departures: what had gone before this one came; `nil` to begin with the first list.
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

    /// The path of the own node.
    var own: String { NodePath.text(of: member, below: path) }

    /// Looks who is there. If some are to come, and it matters whether others go, a watch will tell that.
    ///
    /// - Parameter asked: the first listing, if it has travelled with the create of the own node.
    func call(_ attempt: Attempt, asked: Pending<Children>? = nil) async throws(ZooKeeperError) -> Finding {
        var asked = asked
        while true {
            // Only the first needs to be told of every change; until the list says who that is, nobody is.
            var children =
                if let asked = asked.take() {
                    try await asked.value()
                } else {
                    isGuard ? try await attempt.watchChildren(of: path) : try await attempt.client.children(of: path)
                }
            // A prefix tells members from other nodes by itself.
            if prefix.isEmpty {
                children = try await DoubleBarrierNodes.withoutStrangers(children, of: path, attempt.client)
            }
            let finding = try judge(children)
            guard breaks, case .incomplete(let first) = finding else { return finding }
            let wasGuard = isGuard
            isGuard = first == member
            if !isGuard {
                let isThere = try await attempt.watchExists(NodePath.text(of: first, below: path)) != nil
                return isThere ? finding : .broken
            }
            if wasGuard { return finding }
        }
    }

    /// Throws `holdLost` if the own node is missing.
    func judge(_ children: Children) throws(ZooKeeperError) -> Finding {
        version = children.stat.version
        // Whoever opened the barrier has done so since the sign was looked for.
        if let sign, children.names.contains(sign) { return .open }
        let members = children.names.filter { $0.hasPrefix(prefix) && $0 != LastingNode.pinName }
        guard members.contains(member), let first = members.min() else {
            throw ZooKeeperError(.holdLost, path: own, message: "somebody has removed the member's node")
        }
        if breaks {
            let baseline = departures ?? DepartureCount(children)
            departures = baseline
            if baseline.hasLost(children) { return .broken }
        }
        return members.count >= count ? .complete : .incomplete(first: first)
    }
}
