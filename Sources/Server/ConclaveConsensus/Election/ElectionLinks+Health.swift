import ConclaveCore
import ConclaveWire

/// Whether there is a server at the other end: pulses, and what the operator is told.
extension ElectionLinks {
    /// Sends a server a pulse, if there is a connection. ``ElectionLinkAction/pulse(from:)`` follows if it runs.
    package mutating func ask(_ server: ServerID, now: Instant) {
        guard isListed(server), let link = link(to: server), let question = monitor.question(now: now) else { return }
        actions.append(.send(link, question.frame))
    }

    /// This server has stepped down for lack of processor time; the others hear of it at once.
    package mutating func starved(now: Instant) {
        monitor.starved(now: now)
        for server in peers.map(\.id) where monitor.settings(of: server) != nil { ask(server, now: now) }
    }

    mutating func askDue(now: Instant) {
        for (server, isSilent) in monitor.takeDue(now: now) {
            ask(server, now: now)
            guard isSilent, let index = index(of: server) else { continue }
            report(index, isReachable: false)
            complain(of: index, Self.silence, graceMilliseconds: PeerMonitor.periodMilliseconds, now: now)
        }
    }

    mutating func received(_ pulse: PeerPulse, from server: ServerID, on link: LinkID, now: Instant) {
        // A server that is about to join, or has been removed, gets its answer, and nothing is kept of it.
        guard isListed(server) else {
            if let answer = monitor.answer(pulse, now: now) { actions.append(.send(link, answer.frame)) }
            return
        }
        let (reply, differences) = monitor.received(pulse, from: server, now: now)
        if let reply { actions.append(.send(link, reply.frame)) }
        if !differences.isEmpty {
            let text = "server \(server) has other settings: " + differences.joined(separator: "; ")
            actions.append(.log(ServerEvent(.warning, text)))
        }
        actions.append(.pulse(from: server))
    }

    /// The server has said something on its present connection.
    mutating func heard(_ index: Int, now: Instant) {
        if peers[index].firstHeardAt == nil { peers[index].firstHeardAt = now }
        report(index, isReachable: true)
        // One whose connections end again and again is not back yet.
        if peers[index].trustedAt == .distantFuture { endComplaints(of: index) }
    }

    /// A connection has lasted.
    mutating func trust(_ index: Int) {
        peers[index].trustedAt = .distantFuture
        report(index, isReachable: true)
        if peers[index].firstHeardAt != nil { endComplaints(of: index) }
    }

    /// Every server answers one that looks for a leader, or looks itself.
    mutating func expectFirstWord(of index: Int, now: Instant) {
        let age = now.milliseconds(since: peers[index].linkedAt)
        guard peers[index].firstHeardAt == nil, age >= Self.firstWordMilliseconds else { return }
        complain(of: index, Self.silence, graceMilliseconds: 0, now: now)
    }

    /// Servers that start together need a moment, and so does a restart: a fault is logged when it has lasted.
    mutating func complain(
        of index: Int, _ reason: String, graceMilliseconds: Int64 = firstWordMilliseconds, now: Instant
    ) {
        let server = peers[index].id
        guard isDialled(server), complaints.occurred(server, reason, graceMilliseconds: graceMilliseconds, now: now)
        else { return }
        let places = addresses(of: peers[index]).map { "\($0)" }.joined(separator: ", ")
        actions.append(.log(ServerEvent(.warning, "cannot reach server \(server) at \(places): \(reason)")))
    }

    private mutating func endComplaints(of index: Int) {
        guard complaints.ended(peers[index].id) else { return }
        actions.append(.log(ServerEvent(.info, "server \(peers[index].id) is reachable again")))
    }

    private static let silence = "it is connected, but does not answer"
}
