import ConclaveCore
import ConclaveStorage

/// Checks that peers are alive with pulses (heartbeats on the election port), and logs which peers are unreachable.
extension ElectionLinks {
    /// Sends a pulse to a connected server. ``ElectionLinkAction/pulse(from:)`` follows when the server replies.
    package mutating func ask(_ server: ServerID, now: Instant) {
        guard isListed(server), let link = link(to: server), let question = monitor.question(now: now) else { return }
        actions.append(.send(link, question.frame))
    }

    /// Tells the peers at once that this server has stepped down because of CPU starvation.
    package mutating func starved(now: Instant) {
        monitor.starved(now: now)
        for server in peers.map(\.id) where monitor.settings(of: server) != nil { ask(server, now: now) }
    }

    /// Sends the pulses that are due, and drops each connection on which nothing has arrived since the last pulse. TCP
    /// would not notice that it is dead if a local proxy acknowledges the data.
    mutating func askDue(now: Instant) {
        for (server, isSilent) in monitor.takeDue(now: now) {
            guard isSilent, let index = index(of: server), let link = peers[index].link else {
                ask(server, now: now)
                continue
            }
            logUnreachable(of: index, Self.silence, graceMilliseconds: 0, now: now)
            peers[index].isSilent = true
            drop(link)
            lost(index, now: now)
        }
    }

    mutating func received(_ pulse: PeerHeartbeat, from server: ServerID, on link: LinkID, now: Instant) {
        // A server that is about to join, or has been removed, gets a reply, but no state is kept about it.
        guard isListed(server) else {
            if let answer = monitor.answer(pulse, now: now) { actions.append(.send(link, answer.frame)) }
            return
        }
        let (reply, differences) = monitor.received(pulse, from: server, now: now)
        if let reply { actions.append(.send(link, reply.frame)) }
        if !differences.isEmpty {
            let text = "server \(server) has different settings: " + differences.joined(separator: "; ")
            actions.append(.log(ServerEvent(.warning, text)))
        }
        actions.append(.pulse(from: server))
    }

    /// Records that the peer has sent a message on its current connection.
    mutating func heard(_ index: Int, now: Instant) {
        if peers[index].firstHeardAt == nil { peers[index].firstHeardAt = now }
        peers[index].isSilent = false
        report(index, isReachable: true)
        // A peer whose connections keep closing counts as recovered only when a connection has stayed open for a while.
        if peers[index].trustedAt == .distantFuture { logRecovery(of: index) }
    }

    /// Marks a peer as reachable because its connection has stayed open long enough.
    mutating func trust(_ index: Int) {
        peers[index].trustedAt = .distantFuture
        report(index, isReachable: true)
        if peers[index].firstHeardAt != nil { logRecovery(of: index) }
    }

    /// Warns about a connected peer that has sent nothing for too long. A live server either answers a vote or sends
    /// its own.
    mutating func warnIfSilent(of index: Int, now: Instant) {
        let age = now.milliseconds(since: peers[index].linkedAt)
        guard peers[index].firstHeardAt == nil, age >= Self.firstMessageTimeoutMilliseconds else { return }
        logUnreachable(of: index, Self.silence, graceMilliseconds: 0, now: now)
    }

    /// Logs that a peer is unreachable once the fault has outlasted the grace period, which gives servers time to start
    /// or restart.
    mutating func logUnreachable(
        of index: Int, _ reason: String, graceMilliseconds: Int64 = firstMessageTimeoutMilliseconds, now: Instant
    ) {
        let server = peers[index].id
        guard isDialled(server), faults.occurred(server, reason, graceMilliseconds: graceMilliseconds, now: now)
        else { return }
        let places = addresses(of: peers[index]).map { "\($0)" }.joined(separator: ", ")
        actions.append(.log(ServerEvent(.warning, "cannot reach server \(server) at \(places): \(reason)")))
    }

    private mutating func logRecovery(of index: Int) {
        guard faults.ended(peers[index].id) else { return }
        actions.append(.log(ServerEvent(.info, "server \(peers[index].id) is reachable again")))
    }

    private static let silence = "it is connected, but does not answer"
}
