import ConclaveCore
import ConclaveWire

/// What this server and the listed ones say of their histories.
struct Greetings: Sendable {
    /// `nil` where ids are not used.
    var own: HistoryGreeting?
    var lastWrite: HistoryGreeting.LastWrite?
    /// The last one of each server.
    private var heard: [(server: ServerID, greeting: HistoryGreeting, hasLeader: Bool)] = []

    mutating func hear(_ notification: ElectionNotification, from server: ServerID) {
        own?.meet(server)
        heard.removeAll { $0.server == server }
        guard let greeting = notification.greeting else { return }
        heard.append((server, greeting, notification.state == .leading || notification.state == .following))
    }

    mutating func forget(unless isListed: (ServerID) -> Bool) { heard.removeAll { !isListed($0.server) } }

    /// The id in a greeting, if it is that of another history.
    func rival(in greeting: HistoryGreeting?) -> HistoryID? {
        guard let id = own?.id, let theirs = greeting?.id, id != theirs else { return nil }
        return theirs
    }

    func last(of server: ServerID) -> HistoryGreeting? { heard.first { $0.server == server }?.greeting }

    var establishedID: HistoryID? { heard.last { $0.hasLeader && $0.greeting.id != nil }?.greeting.id }

    func isOfAnotherHistory(_ server: ServerID) -> Bool {
        heard.contains { $0.server == server && rival(in: $0.greeting) != nil }
    }

    /// Whether a server that has a leader, and so has forgotten nothing, says that it has never had to do with another.
    func hasNeverMet(_ server: ServerID, _ other: ServerID) -> Bool {
        heard.contains { $0.server == server && $0.hasLeader && $0.greeting.met?.contains(other) == false }
    }
}
