import ConclaveCore
import ConclaveWire

/// The history descriptions (greetings) that this server and the other listed servers attach to their votes.
struct Greetings: Sendable {
    /// This server's greeting; `nil` if cluster ids are not used.
    var own: HistorySummary?
    var lastWrite: HistorySummary.LastWrite?
    /// The latest greeting from each other server.
    private var heard: [(server: ServerID, greeting: HistorySummary, hasLeader: Bool)] = []

    /// The servers that have had a leader in the history which they still have.
    private var served: [(server: ServerID, id: ClusterID)] = []

    mutating func hear(_ notification: ElectionNotification, from server: ServerID) {
        own?.meet(server)
        heard.removeAll { $0.server == server }
        let hasLeader = notification.state == .leading || notification.state == .following
        served.removeAll { $0.server == server && (hasLeader || $0.id != notification.greeting?.id) }
        guard let greeting = notification.greeting else { return }
        heard.append((server, greeting, hasLeader))
        if hasLeader, let id = greeting.id { served.append((server, id)) }
    }

    mutating func forget(unless isListed: (ServerID) -> Bool) {
        heard.removeAll { !isListed($0.server) }
        served.removeAll { !isListed($0.server) }
    }

    /// Whether `server` has been heard with a leader in the history `id`, and has not left that history since.
    func hasServed(_ server: ServerID, in id: ClusterID?) -> Bool {
        served.contains { $0.server == server && $0.id == id }
    }

    /// Returns the cluster id in `greeting` if it differs from this server's id.
    func rival(in greeting: HistorySummary?) -> ClusterID? {
        guard let id = own?.id, let theirs = greeting?.id, id != theirs else { return nil }
        return theirs
    }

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
        heard.contains { $0.server == server && rival(in: $0.greeting) != nil }
    }

    /// Whether `server` reports that it has never been in contact with `other`. The report counts only if `server`
    /// leads or follows, which shows that it has not lost data.
    func hasNeverMet(_ server: ServerID, _ other: ServerID) -> Bool {
        heard.contains { $0.server == server && $0.hasLeader && $0.greeting.met?.contains(other) == false }
    }
}
