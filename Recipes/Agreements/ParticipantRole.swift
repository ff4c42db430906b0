import ConclaveClient
import ConclaveCore
import ConclaveSystem

/// Runs a participant: watches its inbox, and starts a ``Participation`` for each change in it.
struct ParticipantRole: Sendable {
    enum Step: String, Sendable {
        case canCommit, prepare, commit, abort
    }

    /// The error for a payload that cannot be decoded as the participant's change type.
    struct Unreadable: Error, CustomStringConvertible {
        /// The decoder's error. It is left out of the description, because it could quote user data.
        let cause: any Error

        var description: String { "the change is not of the type that it expects" }
    }

    private enum Event: Sendable {
        case inboxChanged
        case ended(NodeName, Participation.End)
    }

    let name: String
    let identity: String?
    let timeLimit: Duration?
    let concurrency: Int
    let retries: RestartPolicy
    let perform: @Sendable (Step, ProposedChange<[UInt8]>) async throws -> Void

    func serve(_ nodes: AgreementNodes, _ sessions: any SessionSource, until shutdown: GracefulShutdown) async throws {
        try nodes.check(name, "the name of a participant")
        let rivals = Contenders(sessions, at: nodes.lock(name), identity: identity, acl: nodes.acl)
        try await Standby.serve(among: rivals, as: .agreement, until: shutdown) { hold in
            try await follow(nodes, hold, shutdown)
        }
    }

    private func follow(_ nodes: AgreementNodes, _ hold: Hold, _ shutdown: GracefulShutdown) async throws {
        try await withThrowingTaskGroup(of: Event.self) { group in
            var begun: Set<NodeName> = []
            var waiting: [Participation] = []
            var (running, isStale) = (0, true)
            while true {
                try Task.checkCancellation()
                var isFresh = false
                // A long inbox is listed once, not again for each change that leaves it.
                if isStale, waiting.isEmpty, !shutdown.isRequested {
                    let (found, watch) = try await readInbox(nodes, hold, without: begun)
                    (waiting, isStale, isFresh) = (found, false, true)
                    group.addTask {
                        _ = try await shutdown.interrupting { try await watch.fired() }
                        return .inboxChanged
                    }
                }
                while running < concurrency, !shutdown.isRequested, let next = waiting.popLast() {
                    begun.insert(NodeName(next.id))
                    running += 1
                    group.addTask { [isFresh] in .ended(NodeName(next.id), try await next.run(isFresh: isFresh)) }
                }
                guard let event = try await group.next() else { return }
                guard case .ended(let id, let end) = event else {
                    isStale = true
                    continue
                }
                running -= 1
                if end != .setAside { begun.remove(id) }
                // The id may have been proposed again and been skipped as already begun, so list the inbox again.
                if end == .forgotten { isStale = true }
            }
        }
    }

    /// Watches the inbox and returns its new changes, oldest last. All participants process changes in the same order,
    /// so they cannot deadlock.
    private func readInbox(
        _ nodes: AgreementNodes, _ hold: Hold, without begun: Set<NodeName>
    ) async throws -> ([Participation], Watch) {
        let attempt = Attempt(hold.client, nodes.path, nodes.acl)
        return try await attempt.repeating { () throws(ZooKeeperError) -> ([Participation], Watch) in
            while true {
                do throws(ZooKeeperError) {
                    let (children, watch) = try await hold.client.watchChildren(of: nodes.inbox(name))
                    let ids = children.names.filter { !begun.contains($0) }
                    let entries = try await hold.client.dataOfMany(ids.map { nodes.entry(of: name, for: $0) })
                    var found: [Participation] = []
                    for case (let id, let entry?) in zip(ids, entries) {
                        found.append(Participation(role: self, nodes: nodes, hold: hold, id: id, entry: entry))
                    }
                    return (found.sorted { $0.entry.stat.czxid > $1.entry.stat.czxid }, watch)
                } catch {
                    guard error.code == .noNode else { throw error }
                    try await attempt.makeParents(nodes.inbox(name), .persistent)
                }
            }
        }
    }
}
