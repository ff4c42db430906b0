import ConclaveCore
import ConclaveSystem

/// Where the events of a server go: to ``ServerConfiguration/onEvent``, if somebody listens.
struct ServerLog: Sendable {
    private let dispatcher: EventDispatcher<ServerEvent>?
    /// Who speaks, once that is known.
    var server: ServerID?

    init(_ listener: (@Sendable (ServerEvent) -> Void)? = nil) { dispatcher = listener.map { EventDispatcher($0) } }

    func record(_ event: ServerEvent) { dispatcher?.tell(event.from(server)) }

    /// Nothing follows.
    func finish() { dispatcher?.finish() }

    /// Returns when the listener has heard everything.
    func untilHeard() async { await dispatcher?.untilHeard() }
}
