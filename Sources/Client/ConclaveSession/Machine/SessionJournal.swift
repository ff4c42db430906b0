import ConclaveCore

/// Collects a session's lifecycle events for observers. Events are recorded only if ``SessionOptions/recordsEvents`` is
/// set.
struct SessionJournal: Sendable {
    private let isEnabled: Bool
    private var events: [ClientEvent] = []
    /// The session id that is attached to each event.
    var session: SessionID
    /// The server with which the last handshake succeeded.
    private var server: HostAddress?
    /// Whether `holdLapsed` has been recorded without a later `holdRestored`.
    private var hasLapsed = false
    /// The reason why the last connection or connection attempt failed.
    private(set) var lastFailure = ""

    init(isEnabled: Bool, session: SessionID) { (self.isEnabled, self.session) = (isEnabled, session) }

    var hasNews: Bool { hasLapsed || !events.isEmpty }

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

    mutating func granted(timeoutMilliseconds granted: Int32, insteadOf asked: Int32) {
        guard granted != asked else { return }
        record(.timeoutChanged, server, "the client asked for \(asked) ms and got \(granted) ms")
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
        guard isEnabled else { return }
        let session = session == .none ? nil : session
        events.append(ClientEvent(kind, server: server?.description, session: session, reason: reason))
    }
}
