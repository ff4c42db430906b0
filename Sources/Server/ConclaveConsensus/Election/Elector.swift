import ConclaveCore
import ConclaveStorage

/// A server's complete election logic: the votes and the connections that carry them.
///
/// It passes messages between ``ElectionMachine`` and ``ElectionLinks``, so that its caller does not have to.
package struct Elector: Sendable {
    /// An action that the elector asks the server to perform.
    package enum Action: Equatable, Sendable {
        case link(LinkAction)
        /// See ``ElectionAction/decided(leader:state:)``.
        case decided(leader: ServerID, state: PeerState)
        /// See ``ElectionAction/adopt(_:)``.
        case adopt(EnsembleConfiguration)
        /// See ``ElectionAction/lookingSeen(_:)``.
        case lookingSeen(ServerID)
        /// See ``ElectionAction/leaderLooking(isLate:)``.
        case leaderLooking(isLate: Bool)
        /// See ``ElectionAction/foundHistory``.
        case foundHistory
        /// See ``ElectionAction/heardAllVoters``.
        case heardAllVoters
        /// See ``ElectionAction/otherHistory(_:of:)``.
        case otherHistory(ClusterID?, of: ServerID)
        /// See ``ElectionAction/recoveredHistory(of:)``.
        case recoveredHistory(of: ServerID)
        case repair(RepairMessage, from: ServerID)
        /// See ``ElectionLinkAction/polled(_:on:)``.
        case polled(MemberReport, on: LinkID)
        /// See ``ElectionLinkAction/pulse(from:)``.
        case pulse(from: ServerID)
        case log(ServerEvent)
    }

    package private(set) var machine: ElectionMachine
    package private(set) var links: ElectionLinks
    private var actions: [Action] = []

    /// - Parameters:
    ///   - role: this server's role if the configuration does not list it.
    ///   - announcing: the election addresses at which peers should dial this server.
    package init(
        options: EnsembleOptions, configuration: EnsembleConfiguration, pending: EnsembleConfiguration? = nil,
        role: EnsembleMember.Role = .participant, announcing: [PeerAddress] = [], now: Instant
    ) {
        machine = ElectionMachine(options: options, configuration: configuration, pending: pending, role: role)
        links = ElectionLinks(
            options: options, configuration: configuration, pending: pending, announcing: announcing, now: now)
    }

    /// Returns and clears the pending actions, which the caller must perform in order.
    package mutating func takeActions() -> [Action] { exchange(&actions, with: []) }

    /// When ``tick(now:)`` is due next.
    package var nextDeadline: Instant { min(machine.nextDeadline, links.nextDeadline) }

    /// See ``ElectionMachine/Memory``.
    package var memory: ElectionMachine.Memory {
        get { machine.memory }
        set { machine.memory = newValue }
    }

    /// Makes a server with data wait for every voter before the first election under a list that it has only assumed.
    package mutating func assumeList(in epoch: Int64) { machine.assumeList(in: epoch) }

    /// Keeps this server from electing a candidate that has no history.
    package mutating func awaitHistory() { machine.awaitHistory() }

    /// Lets this empty server begin a history without the absent voters, as long as it hears of no data.
    package mutating func permitFirstStart() { machine.permitFirstStart() }

    /// Forgets what other servers have said about the history that this server has left.
    package mutating func forgetPeerHistories() { machine.forgetPeerHistories() }

    /// The description of this server's history, including its id, that is attached to its votes.
    package var greeting: HistorySummary? {
        get { machine.greetings.own }
        set { machine.updateGreetings { $0.own = newValue } }
    }

    /// Returns the history description from another listed server's latest vote.
    package func greeting(of server: ServerID) -> HistorySummary? { machine.greetings.last(of: server) }

    /// Returns ``greeting(of:)`` for a server that is still connected, and whether that server leads or follows.
    package func connectedGreeting(of server: ServerID) -> (greeting: HistorySummary, hasLeader: Bool)? {
        guard links.link(to: server) != nil, let greeting = greeting(of: server) else { return nil }
        return (greeting, machine.greetings.hasLeader(server))
    }

    /// Whether a connected server has data but sends no greeting with its votes, which is true of Apache's servers.
    package func hasUndescribedData(_ server: ServerID) -> Bool {
        links.link(to: server) != nil && machine.greetings.undescribed.contains(server)
    }

    /// Whether a connected server has no cluster id, and has data from before this server's history began.
    package func hasOlderData(_ server: ServerID) -> Bool {
        links.link(to: server) != nil && machine.greetings.excludes(server)
    }

    /// Updates what this server's votes and pulses say about it.
    package mutating func report(_ delays: PeerHeartbeat.Delays, lastWrite: HistorySummary.LastWrite) {
        links.monitor.ownDelays = delays
        machine.updateGreetings { $0.lastWrite = lastWrite }
    }

    /// The cluster id of a peer that leads or follows, if such a peer has been heard.
    package var establishedID: ClusterID? { machine.greetings.establishedID }

    /// The settings, round-trip times and delays of the other servers.
    package var monitor: PeerMonitor { links.monitor }

    /// The round trip to the farthest voter.
    package var roundTripMilliseconds: Int64 { machine.roundTripMilliseconds }

    // MARK: Events of the election

    /// See ``ElectionMachine/start(zxid:currentEpoch:lostLeader:standsAside:now:)``.
    package mutating func start(
        zxid: Zxid, currentEpoch: Int64, lostLeader: ServerID? = nil, standsAside: Bool = false, now: Instant
    ) {
        machine.start(
            zxid: zxid, currentEpoch: currentEpoch, lostLeader: lostLeader, standsAside: standsAside, now: now)
        connect(now: now)
    }

    /// Stops voting and answering votes, until the next ``start(zxid:currentEpoch:lostLeader:standsAside:now:)``.
    package mutating func stopVoting() {
        machine.stop()
        links.forgetMessages()
    }

    /// See ``ElectionMachine/updateVote(peerEpoch:now:)``.
    package mutating func updateVote(peerEpoch: Int64, now: Instant) {
        machine.updateVote(peerEpoch: peerEpoch, now: now)
        connect(now: now)
    }

    /// See ``ElectionMachine/designate(leader:zxid:peerEpoch:now:)``.
    package mutating func designate(leader: ServerID, zxid: Zxid, peerEpoch: Int64, now: Instant) {
        machine.designate(leader: leader, zxid: zxid, peerEpoch: peerEpoch, now: now)
        connect(now: now)
    }

    /// See ``ElectionMachine/reconfigured(_:pending:now:)`` and ``ElectionLinks/reconfigured(_:pending:now:)``.
    package mutating func reconfigured(
        _ configuration: EnsembleConfiguration, pending: EnsembleConfiguration?, now: Instant
    ) {
        links.reconfigured(configuration, pending: pending, now: now)
        machine.reconfigured(configuration, pending: pending, now: now)
        connect(now: now)
    }

    package mutating func tick(now: Instant) {
        links.tick(now: now)
        machine.tick(now: now)
        connect(now: now)
    }

    /// See ``ElectionLinks/ask(_:now:)``.
    package mutating func ask(_ server: ServerID, now: Instant) {
        links.ask(server, now: now)
        connect(now: now)
    }

    /// See ``ElectionLinks/starved(now:)``.
    package mutating func starved(now: Instant) {
        links.starved(now: now)
        connect(now: now)
    }

    // MARK: Events of the election port

    package mutating func accepted(_ link: LinkID, now: Instant) {
        links.accepted(link, now: now)
        connect(now: now)
    }

    package mutating func dialled(_ link: LinkID, to server: ServerID, now: Instant) {
        links.dialled(link, to: server, now: now)
        machine.dialled(server, isThere: true, now: now)
        connect(now: now)
    }

    package mutating func dialFailed(_ server: ServerID, reason: String, now: Instant) {
        links.dialFailed(server, reason: reason, now: now)
        connect(now: now)
        machine.dialled(server, isThere: links.link(to: server) != nil, now: now)
        connect(now: now)
    }

    package mutating func received(_ bytes: Span<UInt8>, on link: LinkID, now: Instant) {
        links.received(bytes, on: link, now: now)
        connect(now: now)
    }

    package mutating func closed(_ link: LinkID, now: Instant) {
        links.closed(link, now: now)
        connect(now: now)
    }

    /// Passes actions between the machine and the links until neither has any left. The loop ends because a received
    /// vote causes only outgoing votes.
    private mutating func connect(now: Instant) {
        while true {
            let fromLinks = links.takeActions()
            let fromMachine = machine.takeActions()
            if fromLinks.isEmpty, fromMachine.isEmpty { return }
            for action in fromLinks { perform(action, now: now) }
            for action in fromMachine { perform(action, now: now) }
        }
    }

    private mutating func perform(_ action: ElectionLinkAction, now: Instant) {
        switch action {
        case .dial(let server, let addresses): actions.append(.link(.dial(.election, server, addresses)))
        case .send(let link, let bytes): actions.append(.link(.send(link, bytes)))
        case .close(let link): actions.append(.link(.close(link, "the election connection is not used any more")))
        case .message(let notification, let server): machine.received(notification, from: server, now: now)
        case .repair(let message, let server):
            // Ignore repair messages from a server with a different history, whose zxids denote different transactions.
            if !machine.greetings.isOfAnotherHistory(server) { actions.append(.repair(message, from: server)) }
        case .polled(let report, let link): actions.append(.polled(report, on: link))
        case .pulse(let server):
            machine.measured(by: links.monitor)
            // The elector records now that it has met this server, so that the next failover does not wait for that
            // disk write.
            machine.updateGreetings { $0.own?.meet(server) }
            actions.append(.pulse(from: server))
        case .reachable(let server, let isReachable): machine.peerReachable(server, isReachable, now: now)
        case .log(let event): actions.append(.log(event))
        }
    }

    private mutating func perform(_ action: ElectionAction, now: Instant) {
        switch action {
        case .send(let notification, let server): links.send(notification, to: server, now: now)
        case .connectAll: links.connectAll(now: now)
        case .decided(let leader, let state):
            links.forgetMessages()
            actions.append(.decided(leader: leader, state: state))
        case .adopt(let configuration):
            links.reconfigured(configuration, pending: machine.pending, now: now)
            actions.append(.adopt(configuration))
        case .foundHistory: actions.append(.foundHistory)
        case .heardAllVoters: actions.append(.heardAllVoters)
        case .otherHistory(let id, let server): actions.append(.otherHistory(id, of: server))
        case .recoveredHistory(let server): actions.append(.recoveredHistory(of: server))
        case .lookingSeen(let server): actions.append(.lookingSeen(server))
        case .leaderLooking(let isLate): actions.append(.leaderLooking(isLate: isLate))
        case .log(let event): actions.append(.log(event))
        }
    }
}
