import ConclaveCore
import ConclaveWire

/// Election rules for a server that may have lost its acknowledged transactions or promised epochs. Such a server does
/// not vote, and follows only a leader that has a quorum without it.
///
/// - Source: Michael, Ports, Sharma, Szekeres: Recovering Shared Objects Without Stable Storage (DISC 2017), on
///   promises that others still rely on after their sender has forgotten them.
extension ElectionMachine {
    package enum Memory: Equatable, Sendable {
        case whole
        /// The server is empty, and votes only until it hears of a server with data. This is how an ensemble
        /// bootstraps.
        case empty
        /// The server is empty, and votes even if other servers have data.
        case new
        /// The server runs on files copied from another server. It votes once it knows every other voter's last zxid,
        /// and never for a candidate that is behind any of them.
        case borrowed
        /// The server has lost data.
        /// - Parameter hadHistory: whether its disk shows that it once had data. Empty servers that learn this do not
        ///   bootstrap a new ensemble.
        case lost(hadHistory: Bool)
        /// The operator has replaced the server's history with another. The server only exchanges greetings, which keep
        /// empty servers from beginning a history, but not from voting for its successor.
        case superseded
    }

    /// The longest resend interval of a server that has lost data or has been recovered. It must poll, because it is
    /// not notified when the others elect a leader or become ready to join it.
    static let recoveryResendMilliseconds: Int64 = 500

    package var hasForgotten: Bool { memory != .whole && memory != .empty && memory != .new }

    /// Returns the vote that this server may cast for itself. After data loss the vote has zxid -1, which all servers
    /// ignore, including Apache's.
    func permittedVote(_ own: Vote) -> Vote {
        guard hasForgotten else { return own }
        return Vote(
            leader: options.myID, zxid: QuorumPacket.noZxid,
            peerEpoch: memory == .lost(hadHistory: true) || memory == .borrowed ? 1 : 0)
    }

    /// The description of this server's history that is attached to each of its votes.
    var greeting: HistorySummary? {
        var greeting = greetings.own
        greeting?.lastWrite = greetings.lastWrite
        // Pass on that a single voter wrote the history, because this server may relay the vote for that voter.
        if peerHistories.hadOneVoter { greeting?.hadOneVoter = true }
        if memory == .borrowed || memory == .whole || memory == .superseded {
            greeting?.end = peerHistories.ownVote.end
        }
        return greeting
    }

    /// Learns from a voter's message whether the ensemble has data. This matters only while this server's data are not
    /// known to be intact.
    mutating func learnAboutHistory(_ notification: ElectionNotification, from server: ServerID, now: Instant) {
        guard memory != .whole, isVoter(server) else { return }
        if notification.state != .leading { peerHistories.noteNotLeading(server) }
        guard case .looking(let looking) = phase else { return }
        if case .lost = memory { return }
        guard memory != .superseded else { return }
        peerHistories.noteEnd(in: notification, from: server)
        considerVoting(now: now)
        guard memory != .borrowed, memory != .whole else { return }
        peerHistories.noteHistory(in: notification)
        if notification.greeting?.hadOneVoter == true { return peerHistories.hadOneVoter = true }
        // A vote without a candidate also proves that there are data, because only a server that has served sends one.
        let hasHistory = notification.peerEpoch > 0 || notification.leader == Vote.none.leader
        guard memory == .empty, hasHistory, !hasWitness else { return }
        (memory, peerHistories.hadOneVoter) = (.lost(hadHistory: false), false)
        actions.append(.foundHistory)
        begin(looking.own, now: now)
    }

    /// Whether a message comes from a server that continues alone, while this server's list lets the other voters
    /// decide without it. Following that leader would give both sides one history, which each could then continue by
    /// itself.
    mutating func refusesLoneLeader(_ notification: ElectionNotification, from server: ServerID) -> Bool {
        guard case .looking = phase, notification.greeting?.ancestors.isEmpty == false,
            configuration.isVoter(options.myID), isQuorum({ $0 != server }),
            // A malformed server list is ignored here. The code that adopts configurations reports it.
            let list = try? EnsembleConfiguration(text: String(decoding: notification.configuration, as: UTF8.self)),
            list.voters == [server]
        else { return false }
        if !exchange(&peerHistories.hasLoggedListMismatch, with: true) {
            let text =
                "this server does not follow server \(server), which lists itself as the only voter, because the other voters in this "
                + "server's list could form a second ensemble. Give all servers the same list, and restart server \(server)"
            actions.append(.log(ServerEvent(.error, text, .cannotHeal)))
        }
        return true
    }

    /// Whether this server's history has been recovered although another voter has newer writes, or has had a leader
    /// since, on which holders may rely. The recovered history gets no leader until that voter has left the earlier one,
    /// even while the voter is stopped for the operator's decision. The same holds for ``yieldsToOlderData``.
    var awaitsOtherCopy: Bool {
        if yieldsToOlderData { return true }
        guard let fork = greetings.awaitedFork else { return false }
        return peers.contains {
            greetings.last(of: $0.id)?.hasWrites(after: fork) == true || greetings.hasServed($0.id, in: fork.parent)
        }
    }

    /// Whether only this server has its history, while a voter without a cluster id has older data. This server is then
    /// no candidate, because an empty Apache member would follow it and later outvote that voter. A recovered server
    /// stays a candidate, or the empty members that have joined it would elect the stale voter instead.
    var yieldsToOlderData: Bool {
        state == .looking && greetings.own?.hadOneVoter == true && greetings.awaitedFork == nil
            && configuration.voters.contains(where: greetings.excludes)
    }

    /// Whether another voter is part of every quorum, and so has everything that was acknowledged.
    private var hasWitness: Bool {
        guard isVoter(options.myID) else { return false }
        if voters.count == 2, !configuration.isHierarchical { return true }
        return voters == configuration.voters && peers.contains { peer in !isQuorum { $0 != peer.id } }
    }

    /// Lets a server with copied files vote once every other voter is looking and has reported its last zxid. No newer
    /// history than the newest reported one can then exist.
    mutating func considerVoting(now: Instant) {
        guard memory == .borrowed, configuration.isVoter(options.myID),
            peers.allSatisfy({ peerHistories.hasShownEnd($0.id) })
        else { return }
        (memory, peerHistories.isStrict) = (.whole, true)
        actions.append(.heardAllVoters)
        begin(peerHistories.ownVote, now: now)
    }

    /// Whether the proposed candidate has the history that this server has heard of. If not, a warning may be logged
    /// once.
    mutating func mayElect(_ proposal: Vote) -> Bool {
        guard !awaitsOtherCopy else { return false }
        if peerHistories.allows(proposal) { return true }
        let isComing = peers.allSatisfy { $0.isReachable == true }
        if !isComing, peerHistories.furthest != .empty, !exchange(&peerHistories.hasLoggedWait, with: true) {
            let text = "waiting for the server that has transactions up to \(peerHistories.furthest.zxid)"
            actions.append(.log(ServerEvent(.warning, text)))
        }
        return false
    }

    /// Whether this server must hear every voter before it completes the quorum of a candidate.
    ///
    /// ``beginsWithAllVoters`` demands that for an empty candidate, even if the candidate already leads, because it may
    /// have heard the missing voter before that voter had data. An assumed list demands it until the candidate has a
    /// later epoch, because restored copies may have assumed different lists whose majorities do not overlap.
    func awaitsAllVoters(before candidate: Vote) -> Bool {
        guard memory != .new, peers.contains(where: { !$0.hasSpoken }) else { return false }
        if let epoch = epochOfAssumedList, candidate.peerEpoch <= epoch { return true }
        return beginsWithAllVoters && memory != .whole && candidate.end <= .empty
    }

    /// Returns until when to delay a first election, because a voter that has not been heard yet may have data or
    /// another list; `nil` for no delay. Unless all voters are needed, one that stays silent for the connect timeout
    /// counts as absent.
    func bootstrapDeadline(before proposal: Vote, now: Instant) -> Instant? {
        if awaitsAllVoters(before: proposal) { return .distantFuture }
        guard memory != .whole, proposal.end <= .empty else { return nil }
        guard peers.contains(where: { !$0.hasSpoken && !$0.isAbsent }) else { return nil }
        let end = (firstStart ?? now).advanced(byMilliseconds: options.connectTimeoutMilliseconds)
        return now < end ? end : nil
    }

    /// Whether this server may follow `leader`, because no other candidate can still rely on a promise that this server
    /// has forgotten. A candidate is ruled out if it was heard not to lead, if no quorum can have elected it, or after
    /// `initLimit`, the longest time for which a candidate collects promises.
    mutating func mayFollow(_ leader: ServerID, now: Instant) -> Bool {
        guard hasForgotten else { return true }
        guard leader != options.myID, memory != .superseded else { return false }
        // Wait a tenth longer, to allow for clock drift.
        let end = (firstStart ?? now).advanced(byMilliseconds: options.initMilliseconds)
            .advanced(byMilliseconds: options.initMilliseconds / 10)
        let unheard = peers.map(\.id).first { server in
            server != leader && !peerHistories.wasNotLeading(server) && isQuorum { !greetings.hasNeverMet($0, server) }
        }
        guard isVoter(options.myID), now < end, let unheard else { return true }
        if isKnownUnreachable(unheard), !exchange(&peerHistories.hasLoggedWait, with: true) {
            let text =
                "this server will follow server \(leader) when server \(unheard) is back, or in \(end.milliseconds(since: now)) ms"
            actions.append(.log(ServerEvent(.info, text)))
        }
        return false
    }
}
