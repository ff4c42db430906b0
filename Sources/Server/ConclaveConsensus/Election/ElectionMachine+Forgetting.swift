import ConclaveCore
import ConclaveWire

/// Elections for a server that may have lost what it has acknowledged or promised. It does not vote, and follows only a leader
/// that has a quorum without it.
///
/// - Source: Michael, Ports, Sharma, Szekeres: Recovering Shared Objects Without Stable Storage (DISC 2017), for the promise
///   that outlives the server that gave it.
extension ElectionMachine {
    package enum Memory: Equatable, Sendable {
        case whole
        /// It votes as long as nobody has a history: that is how an ensemble begins.
        case empty
        /// It has nothing, and votes whatever it hears.
        case new
        /// It has the files of another server. It votes once it knows how far all others are, and for nobody who has less.
        case borrowed
        /// - Parameter hadHistory: whether its own disk shows that. Empty servers that hear of it do not begin a new ensemble.
        case lost(hadHistory: Bool)
    }

    /// Nobody tells such a server when the others have found a leader, so it keeps asking.
    static let forgetfulResendMilliseconds: Int64 = 500

    package var hasForgotten: Bool { memory != .whole && memory != .empty && memory != .new }

    /// What this server has to show for itself. A zxid of -1 counts for nobody, Apache's servers included.
    func credited(_ own: Vote) -> Vote {
        guard hasForgotten else { return own }
        return Vote(
            leader: options.myID, zxid: QuorumPacket.noZxid, peerEpoch: memory == .lost(hadHistory: false) ? 0 : 1)
    }

    /// What goes with each of its messages.
    var greeting: HistoryGreeting? {
        var greeting = greetings.own
        greeting?.lastWrite = greetings.lastWrite
        // It goes with the votes that this server hands on.
        if hearsay.hadOneVoter { greeting?.hadOneVoter = true }
        if memory == .borrowed || memory == .whole { greeting?.end = hearsay.ownVote.end }
        return greeting
    }

    /// Takes from a voter's message what matters to a server that is not whole.
    mutating func weigh(_ notification: ElectionNotification, from server: ServerID, now: Instant) {
        guard memory != .whole, isVoter(server) else { return }
        if notification.state != .leading { hearsay.noteNotLeading(server) }
        guard case .looking(let looking) = phase else { return }
        if case .lost = memory { return }
        hearsay.noteEnd(in: notification, from: server)
        considerVoting(now: now)
        guard memory != .borrowed, memory != .whole else { return }
        hearsay.noteHistory(in: notification)
        if notification.greeting?.hadOneVoter == true { return hearsay.hadOneVoter = true }
        // Only a server that has served stands aside.
        let hasHistory = notification.peerEpoch > 0 || notification.leader == Vote.none.leader
        guard memory == .empty, hasHistory, !hasWitness else { return }
        (memory, hearsay.hadOneVoter) = (.lost(hadHistory: false), false)
        actions.append(.foundHistory)
        begin(looking.own, now: now)
    }

    /// Whether a message comes from a server that continues alone, while this server's list lets the other voters decide
    /// without it. Following that leader would give both sides one history, which each could then continue by itself.
    mutating func refusesLoneLeader(_ notification: ElectionNotification, from server: ServerID) -> Bool {
        guard case .looking = phase, notification.greeting?.ancestors.isEmpty == false,
            configuration.isVoter(options.myID), isQuorum({ $0 != server }),
            // A list that cannot be read is reported where it would be adopted.
            let list = try? EnsembleConfiguration(text: String(decoding: notification.configuration, as: UTF8.self)),
            list.voters == [server]
        else { return false }
        if !exchange(&hearsay.hasToldOfOtherList, with: true) {
            let text =
                "does not follow server \(server), which lists itself as the only voter, because the other voters in this "
                + "server's list could form a second ensemble. Give all servers the same list, and restart server \(server)"
            actions.append(.log(ServerEvent(.error, text, .cannotHeal)))
        }
        return true
    }

    /// Whether another voter is part of every quorum, and so has everything that was acknowledged.
    private var hasWitness: Bool {
        guard isVoter(options.myID) else { return false }
        if voters.count == 2, !configuration.isHierarchical { return true }
        return voters == configuration.voters && peers.contains { peer in !isQuorum { $0 != peer.id } }
    }

    /// With everybody here and nobody leading, the furthest history is all there is, whose files it lies in.
    mutating func considerVoting(now: Instant) {
        guard memory == .borrowed, configuration.isVoter(options.myID),
            peers.allSatisfy({ hearsay.hasShownEnd($0.id) })
        else { return }
        (memory, hearsay.isStrict) = (.whole, true)
        actions.append(.heardEverybody)
        begin(hearsay.ownVote, now: now)
    }

    /// Whether a proposal has all that this server has heard of.
    mutating func mayElect(_ proposal: Vote) -> Bool {
        if hearsay.allows(proposal) { return true }
        let isComing = peers.allSatisfy { $0.isReachable == true }
        if !isComing, hearsay.furthest != .empty, !exchange(&hearsay.hasToldOfWaiting, with: true) {
            let text = "waits for the server that has a history up to \(hearsay.furthest.zxid)"
            actions.append(.log(ServerEvent(.warning, text)))
        }
        return false
    }

    /// Until when a new history is not begun: a voter that is there and has not been heard may have one. `nil` if there is no
    /// reason to wait. A connection that says nothing for as long as a dial may take counts as none.
    func patience(before proposal: Vote, now: Instant) -> Instant? {
        guard memory != .whole, proposal.end <= .empty else { return nil }
        if beginsWithAllVoters, memory != .new, peers.contains(where: { !$0.hasSpoken }) { return .distantFuture }
        guard peers.contains(where: { !$0.hasSpoken && !$0.isAbsent }) else { return nil }
        let end = (firstStart ?? now).advanced(byMilliseconds: options.connectTimeoutMilliseconds)
        return now < end ? end : nil
    }

    /// Whether no other server can still count on a promise that this one has forgotten. Those that were heard not to lead do
    /// not, nor those whom no quorum can have chosen, and nobody gathers promises for longer than `initLimit`.
    mutating func mayFollow(_ leader: ServerID, now: Instant) -> Bool {
        guard hasForgotten else { return true }
        guard leader != options.myID else { return false }
        // A tenth more, for clocks that go at different rates.
        let end = (firstStart ?? now).advanced(byMilliseconds: options.initMilliseconds)
            .advanced(byMilliseconds: options.initMilliseconds / 10)
        let unheard = peers.map(\.id).first { server in
            server != leader && !hearsay.wasNotLeading(server) && isQuorum { !greetings.hasNeverMet($0, server) }
        }
        guard isVoter(options.myID), now < end, let unheard else { return true }
        if isKnownUnreachable(unheard), !exchange(&hearsay.hasToldOfWaiting, with: true) {
            let text =
                "follows server \(leader) when server \(unheard) is back, or in \(end.milliseconds(since: now)) ms"
            actions.append(.log(ServerEvent(.info, text)))
        }
        return false
    }
}
