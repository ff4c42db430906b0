import ConclaveConsensus
import ConclaveCore
import ConclaveTree
import ConclaveWire

/// Observers that hang on followers, so that the leader has fewer to serve (`observerMasterPort`).
extension ReplicaMachine {
    // MARK: The follower

    mutating func beginRelaying(in epoch: Int64) {
        guard options.observerPort != nil, let learner, learner.role == .participant else { return }
        relay = LeaderMachine(
            relayingIn: epoch, confirmsSessions: learner.leaderConfirmsSessions, options: options,
            configuration: configuration, lastZxid: server.tree.lastProcessed, history: history, now: now)
        let naming = makeNaming()
        relay?.naming = naming
    }

    /// The observers hear of what was committed before their connections are closed: it may name who leads next.
    mutating func endRelaying() {
        for action in relay?.takeActions() ?? [] {
            if case .send(let link, let bytes) = action { actions.append(.link(.send(link, bytes))) }
            if case .sendLater(let link, let bytes) = action { actions.append(.link(.send(link, bytes))) }
        }
        relay = nil
    }

    /// - Returns: whether something was done.
    mutating func serveObservers() -> Bool {
        let taken = relay?.takeActions() ?? []
        for action in taken {
            switch action {
            case .forwarded(let link, let request, let identities):
                server.relay(request, identities: identities, of: link.rawValue)
            case .revalidate(let link, let session, let timeout, let isPing):
                server.relayQuestion(
                    about: session, timeoutMilliseconds: timeout, isPing: isPing, of: link.rawValue)
            case .touched(_, let touches):
                server.relayTouches(touches.map { ($0.session, $0.timeoutMilliseconds) })
            case .synchronised(_, let id): note(.info, "observer \(id) is up to date and follows this server")
            default: perform(action)
            }
        }
        return !taken.isEmpty
    }

    // MARK: The observer

    /// How often an observer dials followers before the leader has its turn, too: half a second. Followers may need longer to
    /// begin than the observer to find out who leads.
    private static let followerTries = 8

    /// Dials somebody to learn from: the leader; before it, for an observer that may, the followers in turn.
    mutating func dialMaster() {
        guard let learner else { return }
        let leader = configuration.member(learner.leader)?.addresses ?? []
        let port = options.observerPort
        let followers =
            learner.role == .observer && port != nil
            ? configuration.members.filter { $0.role == .participant && $0.id != learner.leader } : []
        let turn =
            followers.isEmpty ? 0 : mastersTried % (followers.count + (mastersTried < Self.followerTries ? 0 : 1))
        mastersTried += 1
        guard turn < followers.count, let port else {
            let addresses = leader.map { PeerAddress(host: $0.host, port: $0.quorumPort) }
            master = learner.leader
            return actions.append(.link(.dial(.quorum, learner.leader, addresses)))
        }
        // Observers begin with different ones.
        let first = Int(truncatingIfNeeded: options.myID.rawValue & 0xFFFF)
        let follower = followers[(first + turn) % followers.count]
        let addresses = follower.addresses.map { PeerAddress(host: $0.host, port: port) }
        master = follower.id
        actions.append(.link(.dial(.observers, follower.id, addresses)))
    }
}
