import ConclaveConsensus
import ConclaveCore
import ConclaveWire

/// What an election decides.
extension ReplicaMachine {
    mutating func perform(_ action: Elector.Action) {
        switch action {
        case .link(let action): actions.append(.link(action))
        case .decided(let leaderID, let state):
            decision = (leaderID, state)
            candidacy.elected(now: now)
        case .pulse(let server): if server == learner?.leader { watchLeader() }
        case .adopt(let configuration): adopt(configuration)
        case .foundHistory: foundHistory()
        case .heardEverybody: heardEverybody()
        case .otherHistory(let id, let server): met(id, of: server)
        case .repair(let message, let server): received(message, from: server)
        case .lookingSeen(let server):
            let roundTrip = elector.roundTripMilliseconds
            leader?.voterIsLooking(server, roundTripMilliseconds: roundTrip, now: now)
        case .leaderLooking(let isLate): learner?.leaderIsLooking(isLate: isLate)
        case .note(let event): actions.append(.note(event))
        }
    }

    mutating func adopt(_ next: EnsembleConfiguration) {
        configuration = next
        if next.member(options.myID) != nil { isJoining = false }
        if let pending = pendingConfiguration, pending.version <= next.version { pendingConfiguration = nil }
        actions.append(.adopt(next))
        if server.role == .leader { noteCompany() }
        relay?.adopted(next)
        elector.reconfigured(next, pending: pendingConfiguration, now: now)
    }

    /// Notes the change that is under way; there is none if it is the configuration in force.
    mutating func expect(_ next: EnsembleConfiguration) {
        pendingConfiguration = next.version > configuration.version ? next : nil
        elector.reconfigured(configuration, pending: pendingConfiguration, now: now)
        if server.role == .leader { noteCompany() }
        actions.append(.announced(next))
    }

    /// A leader's history is on the disk. An older change of which that leader knows nothing will never be committed.
    mutating func dropLostChange() {
        guard let version = pendingConfiguration?.version, version >> 32 < currentEpoch, let learner,
            learner.announced?.version != version
        else { return }
        expect(configuration)
    }

    /// Takes the role that the election gave, now that everything that was logged has been synced and applied: what this
    /// server has to show for itself must survive it.
    mutating func begin(_ state: PeerState, _ leaderID: ServerID) {
        self.leaderID = leaderID
        server.metrics.elected(now: now)
        switch state {
        case .leading: beginLeading()
        case .following, .observing:
            phase = .learning
            closeEarlyLinks()
            follow(leaderID, as: state == .observing ? .observer : .participant, wantsSnapshotIn: nil)
        case .looking: break
        }
    }

    /// Nobody finds a leader here.
    mutating func closeEarlyLinks() {
        for (link, _) in early { close(link, "this server does not lead") }
        early = []
    }

    /// Dials the leader.
    mutating func follow(_ leaderID: ServerID, as role: EnsembleMember.Role, wantsSnapshotIn: Int64?) {
        var options = options
        // Only a leader that is watched meanwhile may be dialled for long.
        if options.leaderTimeoutMilliseconds > 0,
            elector.monitor.settings(of: leaderID)?.leaderTimeoutMilliseconds ?? 0 > 0
        {
            options.connectRetryMilliseconds =
                min(options.connectRetryMilliseconds, 60_000) * candidacy.backOff(toward: leaderID)
        }
        learner = LearnerMachine(
            options: options, role: role, leader: leaderID, acceptedEpoch: acceptedEpoch, currentEpoch: currentEpoch,
            lastZxid: lastLogged, wantsSnapshotIn: wantsSnapshotIn, configuration: configuration, now: now)
        learner?.hasForgotten = elector.machine.hasForgotten
        let own = ownHistory
        learner?.own = own
        watchLeader()
    }

    /// Tells the learner that its leader answers pulses, if it does.
    private mutating func watchLeader() {
        guard let settings = learner.flatMap({ elector.monitor.settings(of: $0.leader) }) else { return }
        learner?.leaderPulsed(timeoutMilliseconds: settings.leaderTimeoutMilliseconds, now: now)
    }

    private mutating func beginLeading() {
        phase = .leading
        leader = LeaderMachine(
            options: options, configuration: configuration, lastSeen: pendingConfiguration,
            acceptedEpoch: acceptedEpoch,
            currentEpoch: currentEpoch, lastZxid: lastLogged, history: history, now: now)
        let naming = makeNaming()
        leader?.naming = naming
        for (link, bytes) in early {
            learnerLinks.append(link)
            leader?.learnerConnected(link, now: now)
            leader?.received(bytes.span, on: link, now: now)
        }
        early = []
    }
}
