import ConclaveCore

/// Stores a session's credentials, which are resent on every connection before any other request.
struct Authentication: Sendable {
    private var credentials: [(credential: SessionCredential, waiter: RequestID?)]
    /// The indices of the credentials that await a reply on this connection, in the order in which they were sent.
    private var inFlight: [Int] = []

    struct Answered: Equatable {
        /// The `authenticate` call that is waiting for this reply, if any.
        let waiter: RequestID?
    }

    init(_ credentials: [SessionCredential]) {
        self.credentials = credentials.prefix(SessionCredential.limit).map { ($0, nil) }
    }

    var all: [SessionCredential] { credentials.map(\.credential) }

    /// Adds a credential, together with the call that waits for its reply. Duplicates are not merged.
    /// - Returns: `false` if the session already has the maximum number of credentials.
    mutating func add(_ credential: SessionCredential, waiter: RequestID) -> Bool {
        guard credentials.count < SessionCredential.limit else { return false }
        credentials.append((credential, waiter))
        return true
    }

    /// Marks all credentials as in flight, and returns them for sending on a new connection.
    mutating func sendAll() -> [SessionCredential] {
        inFlight = Array(credentials.indices)
        return all
    }

    /// Marks the most recently added credential as in flight.
    mutating func sendLast() { inFlight.append(credentials.count - 1) }

    /// Matches an auth reply with the oldest credential in flight. Returns `nil` if no credential is in flight.
    mutating func answered() -> Answered? {
        guard !inFlight.isEmpty else { return nil }
        let position = inFlight.removeFirst()
        defer { credentials[position].waiter = nil }
        return Answered(waiter: credentials[position].waiter)
    }

    mutating func connectionLost() { inFlight = [] }

    mutating func forget(_ waiter: RequestID) -> Bool {
        guard let position = credentials.firstIndex(where: { $0.waiter == waiter }) else { return false }
        credentials[position].waiter = nil
        return true
    }

    /// Removes and returns all calls that are waiting for an auth reply.
    mutating func takeWaiters() -> [RequestID] {
        defer { for index in credentials.indices { credentials[index].waiter = nil } }
        return credentials.compactMap(\.waiter)
    }
}
