import ConclaveCore
import ConclaveWire

/// Judges the first bytes of a connection: a four-letter word or a connect request.
///
/// Source: ClientProtocol.md, section 2 (order of the decisions) and section 13.
struct Handshake: Sendable {
    /// Without a leader: until when clients that connect wait for one, instead of being turned away.
    private(set) var expectsLeaderUntil: Instant?
    private(set) var throttle: ConnectionThrottle
    /// Words that the driver answers; anything else in their place is the length of a frame.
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

    mutating func leaderFound(now: Instant) { if expectsLeaderUntil != nil { expectsLeaderUntil = now } }

    /// Whether those who have waited are now served or turned away.
    mutating func endsWaiting(now: Instant) -> Bool {
        guard let end = expectsLeaderUntil, end <= now else { return false }
        expectsLeaderUntil = nil
        return true
    }

    /// The four-letter word that a connection has begun with. Clients check with one whether a server runs, so it never waits.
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
        // The client has gone on elsewhere, and would lose that connection.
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
