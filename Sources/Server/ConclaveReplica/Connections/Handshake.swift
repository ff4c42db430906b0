import ConclaveCore
import ConclaveWire

/// Handles the first bytes of a client connection, which are a four-letter word or a connect request.
///
/// Source: ClientProtocol.md, section 2 (order of the decisions) and section 13.
struct Handshake: Sendable {
    /// While there is no leader, new clients and kept connections wait for one until this time.
    private(set) var expectsLeaderUntil: Instant?
    /// The time to which that wait is extended if other servers take part in the election.
    var electionEnds = Instant.start
    private(set) var throttle: ConnectionThrottle
    /// The four-letter words that the driver answers. Any other first four bytes are the length of a frame.
    private let words: Set<String>
    private let leaderServesClients: Bool
    private let newSession: ConnectionThrottle.Request

    init(_ options: ServerOptions, words: Set<String>, now: Instant) {
        self.words = words
        leaderServesClients = options.leaderServesClients
        newSession = options.localSessions ? .localSession : .globalSession
        throttle = ConnectionThrottle(options.connectionThrottle, seed: options.hashSeed, now: now)
    }

    mutating func expectLeader(withinMilliseconds milliseconds: Int64, now: Instant) {
        guard milliseconds > 0 else { return }
        expectsLeaderUntil = max(expectsLeaderUntil ?? now, now.advanced(byMilliseconds: milliseconds))
    }

    mutating func awaitElection() { expectsLeaderUntil = expectsLeaderUntil.map { max($0, electionEnds) } }

    mutating func leaderFound(now: Instant) { if expectsLeaderUntil != nil { expectsLeaderUntil = now } }

    /// Returns `true` once when the wait for a leader ends, so that the waiting clients are served or rejected.
    mutating func endsWaiting(now: Instant) -> Bool {
        guard let end = expectsLeaderUntil, end <= now else { return false }
        expectsLeaderUntil = nil
        return true
    }

    /// Returns the four-letter word at the start of a new connection. Such words serve as health checks, so they are
    /// never delayed.
    func word(on slot: Int, _ connections: borrowing ConnectionTable) -> String? {
        guard case .fresh = connections[slot].phase else { return nil }
        let word = String(decoding: connections[slot].decoder.buffer.prefix(4), as: UTF8.self)
        return words.contains(word) ? word : nil
    }

    /// - Returns: a connect request that is to be served; `nil` if the connection waits, or has been dealt with.
    mutating func accept(on slot: Int, as role: ServingRole, _ connections: inout ConnectionTable) -> ConnectRequest? {
        guard connections[slot].decoder.pendingBytes >= 4 else { return nil }
        if let word = word(on: slot, connections) {
            connections.takeCommand(word, slot)
        } else if expectsLeaderUntil != nil {
            connections.pause(slot)
        } else if let request = connections.takeConnectRequest(slot) {
            guard let reason = objection(to: request, on: slot, as: role, connections) else { return request }
            connections.close(slot, reason)
        }
        return nil
    }

    private mutating func objection(
        to request: ConnectRequest, on slot: Int, as role: ServingRole, _ connections: borrowing ConnectionTable
    ) -> DropReason? {
        guard role != .none else { return .notServing }
        // The client has closed this connection and reconnected elsewhere. Moving its session here would break the new
        // connection.
        if connections[slot].isAbandoned, request.session != .none, connections[slot].decoder.pendingBytes == 0 {
            return .sessionMoved(request.session)
        }
        guard role != .leader || leaderServesClients else { return .leaderDoesNotServe }
        guard role != .readOnly || request.readOnly == true else { return .onlyReadOnly }
        guard request.lastZxidSeen <= connections.lastApplied else {
            return .clientIsAhead(client: request.lastZxidSeen, server: connections.lastApplied)
        }
        return throttle.admits(request.session == .none ? newSession : .renewal, now: connections.now)
            ? nil : .tooManyConnect
    }
}
