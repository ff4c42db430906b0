import ConclaveCore
import ConclaveWire

/// Answers servers that ask who leads, and adopts newer configurations from their votes.
extension ElectionMachine {
    mutating func send(_ vote: Vote, round: Int64, state: PeerState, to server: ServerID) {
        // A server without a cluster id would support any candidate with a higher epoch, so it is told of none.
        let vote = greetings.excludes(server) || yieldsToOlderData ? .none : vote
        var notification = ElectionNotification(
            state: state, leader: vote.leader, zxid: vote.zxid, round: round, peerEpoch: vote.peerEpoch,
            configuration: configurationText)
        notification.greeting = greeting
        actions.append(.send(notification, to: server))
    }

    /// Answers a non-voter. Observers send votes only to find out who leads.
    mutating func receivedFromNonVoter(_ notification: ElectionNotification, _ server: ServerID, now: Instant) {
        // Only a voter answers, because two non-voters have nothing to tell each other.
        guard notification.state == .looking, isVoter(options.myID) else { return }
        if let asker = askers.first(where: { $0.server == server }),
            now.milliseconds(since: asker.answeredAt) < Self.answerGapMilliseconds
        {
            return
        }
        answer(server, now: now)
    }

    /// Sends this server's current vote to `server`, and remembers to notify that server when the vote changes.
    mutating func answer(_ server: ServerID, now: Instant) {
        sendState(to: server)
        let index = askers.firstIndex { $0.server >= server } ?? askers.count
        if index < askers.count, askers[index].server == server {
            askers[index].answeredAt = now
        } else if askers.count < Self.maximumAskers {
            askers.insert((server, now), at: index)
        }
    }

    /// Sends the changed vote to all servers that asked earlier.
    mutating func tellAskers(now: Instant) {
        for index in askers.indices {
            sendState(to: askers[index].server)
            askers[index].answeredAt = now
        }
    }

    mutating func sendState(to server: ServerID) {
        switch phase {
        case .idle: break
        case .looking(let looking): send(looking.proposal, round: round, state: .looking, to: server)
        case .settled(let ballot): send(ballot.vote, round: ballot.round, state: ballot.state, to: server)
        }
    }

    /// Whether a vote in an embedded ensemble carries neither this server's list nor the one that it knows as proposed.
    /// The same id may then mean different replicas to the two servers.
    func hasOtherList(_ notification: ElectionNotification) -> Bool {
        options.isEmbedded && notification.configuration != configurationText
            && pending?.text.utf8.elementsEqual(notification.configuration) != true
    }

    /// Answers a server that may only have missed the commit of this server's list, and then adopts it.
    mutating func answerOlderList(_ notification: ElectionNotification, from server: ServerID, now: Instant) {
        // A list that cannot be read gets no answer.
        let list = try? EnsembleConfiguration(text: String(decoding: notification.configuration, as: UTF8.self))
        if let list, list.version < configuration.version { receivedFromNonVoter(notification, server, now: now) }
    }

    /// Adopts a newer configuration from a listed server's vote, if this server is looking and reconfiguration is
    /// enabled.
    ///
    /// - Returns: whether the election restarted, in which case the caller must ignore the vote.
    mutating func learnsConfiguration(
        from notification: ElectionNotification, sentBy server: ServerID, now: Instant
    ) -> Bool {
        guard options.reconfigEnabled, case .looking = phase, notification.configuration != configurationText,
            !notification.configuration.isEmpty, isVoter(server) || configuration.member(server) != nil
        else { return false }
        guard let text = String(validating: notification.configuration, as: UTF8.self) else {
            actions.append(.log(ServerEvent(.warning, "server \(server) sent a configuration that is not valid text")))
            return false
        }
        do {
            let newer = try EnsembleConfiguration(text: text)
            guard newer.version > configuration.version, !newer.voters.isEmpty else { return false }
            let isSame = configuration.hasSameServers(as: newer)
            actions.append(.adopt(newer))
            reconfigured(newer, pending: pending.flatMap { $0.version > newer.version ? $0 : nil }, now: now)
            return !isSame
        } catch {
            actions.append(
                .log(ServerEvent(.warning, "server \(server) sent a configuration that cannot be read: \(error)")))
            return false
        }
    }
}

extension EnsembleConfiguration {
    /// Whether the two configurations are equal apart from their versions.
    package func hasSameServers(as other: EnsembleConfiguration) -> Bool { with(version: 0) == other.with(version: 0) }
}
