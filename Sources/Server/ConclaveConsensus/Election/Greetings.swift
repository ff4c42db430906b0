import ConclaveCore
import ConclaveStorage

/// The history descriptions (greetings) that this server and the other listed servers attach to their votes.
struct Greetings: Sendable {
    /// This server's greeting; `nil` if cluster ids are not used.
    var own: HistorySummary?
    var lastWrite: HistorySummary.LastWrite?
    /// The epoch whose history this server's log holds.
    var currentEpoch: Int64 = 0
    /// The latest greeting from each other server.
    private var heard: [(server: ServerID, greeting: HistorySummary, hasLeader: Bool)] = []

    /// The servers that have had a leader in the history which they still have.
    private var served: [(server: ServerID, id: ClusterID)] = []

    /// The servers whose latest votes this server's origin has excluded.
    private var excluded: [ServerID] = []
    /// The servers whose latest votes have shown data without a greeting, as Apache's do.
    private(set) var undescribed: [ServerID] = []

    mutating func hear(_ notification: ElectionNotification, from server: ServerID) {
        own?.meet(server)
        excluded.removeAll { $0 == server }
        if own?.origin?.excludes(notification) == true { excluded.append(server) }
        undescribed.removeAll { $0 == server }
        heard.removeAll { $0.server == server }
        let hasLeader = notification.state == .leading || notification.state == .following
        if notification.greeting == nil, notification.zxid > .zero || hasLeader { undescribed.append(server) }
        served.removeAll { $0.server == server && (hasLeader || $0.id != notification.greeting?.id) }
        guard let greeting = notification.greeting else { return }
        heard.append((server, greeting, hasLeader))
        if hasLeader, let id = greeting.id { served.append((server, id)) }
    }

    mutating func forget(unless isListed: (ServerID) -> Bool) {
        heard.removeAll { !isListed($0.server) }
        served.removeAll { !isListed($0.server) }
        excluded.removeAll { !isListed($0) }
        undescribed.removeAll { !isListed($0) }
    }

    /// Whether `server` has been heard with a leader in the history `id`, and has not left that history since.
    func hasServed(_ server: ServerID, in id: ClusterID?) -> Bool {
        served.contains { $0.server == server && $0.id == id }
    }

    /// Whether `greeting` has a different cluster id, or an origin that excludes this server's data.
    func isRival(_ greeting: HistorySummary?) -> Bool {
        guard let own, let greeting else { return false }
        guard own.id == nil else { return greeting.id != nil && greeting.id != own.id }
        return greeting.origin?.excludes(lastWrite?.zxid ?? .zero, currentEpoch: currentEpoch) == true
    }

    /// Whether `server` has no cluster id, and has data from before this server's history began.
    func excludes(_ server: ServerID) -> Bool { own?.origin != nil && excluded.contains(server) }

    func last(of server: ServerID) -> HistorySummary? { heard.first { $0.server == server }?.greeting }

    func hasLeader(_ server: ServerID) -> Bool { heard.contains { $0.server == server && $0.hasLeader } }

    /// The fork of this server's history, while the recovered member awaits its quorum.
    var awaitedFork: HistoryFork? {
        guard let own, own.id != nil else { return nil }
        let fork = own.fork ?? heard.first { $0.greeting.id == own.id && $0.greeting.fork != nil }?.greeting.fork
        return fork?.awaitsQuorum == true ? fork : nil
    }

    var establishedID: ClusterID? { heard.last { $0.hasLeader && $0.greeting.id != nil }?.greeting.id }

    func isOfAnotherHistory(_ server: ServerID) -> Bool {
        excludes(server) || heard.contains { $0.server == server && isRival($0.greeting) }
    }

    /// Whether `server` reports that it has never been in contact with `other`. The report counts only if `server`
    /// leads or follows, which shows that it has not lost data.
    func hasNeverMet(_ server: ServerID, _ other: ServerID) -> Bool {
        heard.contains { $0.server == server && $0.hasLeader && $0.greeting.met?.contains(other) == false }
    }
}
