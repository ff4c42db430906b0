import ConclaveCore

/// What happens to a session, for whoever looks on. Kept only if ``SessionOptions/tellsEvents`` asks for it.
struct SessionJournal: Sendable {
    private let isKept: Bool
    private var events: [ClientEvent] = []
    /// What events are marked with.
    var session: SessionID
    /// The server of the last session that was granted.
    private var server: HostAddress?
    /// The hold window has closed, and has not been seen open since.
    private var hasLapsed = false
    /// Why the last attempt or connection has ended.
    private(set) var lastFailure = ""

    init(isKept: Bool, session: SessionID) { (self.isKept, self.session) = (isKept, session) }

    mutating func take(holds: Bool) -> [ClientEvent] {
        if holds, exchange(&hasLapsed, with: false) { record(.holdRestored) }
        return exchange(&events, with: [])
    }

    mutating func attemptFailed(at host: HostAddress, _ reason: String) {
        lastFailure = reason
        record(.attemptFailed, host, reason)
    }

    mutating func established(_ status: SessionStatus, at host: HostAddress) {
        server = host
        record(status == .readOnly ? .readOnly : status == .reconnected ? .reconnected : .connected, host)
    }

    mutating func connectionLost(_ reason: String) {
        lastFailure = reason
        record(.connectionLost, server, reason)
    }

    mutating func holdLapsed() {
        hasLapsed = true
        record(.holdLapsed)
    }

    mutating func ended(_ end: SessionEnd) {
        let kind: ClientEvent.Kind =
            switch end.cause {
            case .closed: .closed
            case .expired: .expired
            case .authenticationFailed: .authenticationFailed
            case .unreachable: .unreachable
            }
        record(kind, nil, end.reason)
    }

    mutating func record(_ kind: ClientEvent.Kind, _ server: HostAddress? = nil, _ reason: String? = nil) {
        guard isKept else { return }
        let session = session == .none ? nil : session
        events.append(ClientEvent(kind, server: server?.description, session: session, reason: reason))
    }
}
