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
        /// - Parameter hadHistory: whether its own disk shows that. Empty servers that hear of it do not begin a new ensemble.
        case lost(hadHistory: Bool)
    }

    /// Nobody tells such a server when the others have found a leader, so it keeps asking.
    static let forgetfulResendMilliseconds: Int64 = 500

    package var hasForgotten: Bool { memory != .whole && memory != .empty }

    /// What this server has to show for itself. A zxid of -1 counts for nobody, Apache's servers included.
    func credited(_ own: Vote) -> Vote {
        guard case .lost(let hadHistory) = memory else { return own }
        return Vote(leader: options.myID, zxid: QuorumPacket.noZxid, peerEpoch: hadHistory ? 1 : 0)
    }

    /// Takes from a voter's message what matters to a server that is not whole.
    mutating func weigh(_ notification: ElectionNotification, from server: ServerID, now: Instant) {
        guard memory != .whole, isVoter(server) else { return }
        if notification.state != .leading, !knownNotToLead.contains(server) { knownNotToLead.append(server) }
        // Only a server that has served stands aside.
        let hasHistory = notification.peerEpoch > 0 || notification.leader == Vote.none.leader
        // Of two voters each has everything that was acknowledged.
        let isOneOfTwo = voters.count == 2 && !configuration.isHierarchical && isVoter(options.myID)
        guard memory == .empty, hasHistory, !isOneOfTwo, case .looking(let looking) = phase else { return }
        memory = .lost(hadHistory: false)
        actions.append(.foundHistory)
        begin(looking.own, now: now)
    }

    /// Whether no other server can still count on a promise that this one has forgotten. Those that were heard not to lead do
    /// not, and nobody gathers promises for longer than `initLimit`.
    mutating func mayFollow(_ leader: ServerID, now: Instant) -> Bool {
        guard hasForgotten else { return true }
        guard leader != options.myID else { return false }
        // A tenth more, for clocks that go at different rates.
        let end = (firstStart ?? now).advanced(byMilliseconds: options.initMilliseconds)
            .advanced(byMilliseconds: options.initMilliseconds / 10)
        guard isVoter(options.myID), now < end,
            let unheard = voters.first(where: { $0 != options.myID && $0 != leader && !knownNotToLead.contains($0) })
        else { return true }
        if isKnownUnreachable(unheard), !exchange(&hasToldOfWaiting, with: true) {
            let text =
                "follows server \(leader) when server \(unheard) is back, or in \(end.milliseconds(since: now)) ms"
            actions.append(.note(ServerEvent(.info, text)))
        }
        return false
    }
}
