import ConclaveCore
import ConclaveSystem

/// Delivers a server's log events to ``ServerConfiguration/onEvent``, if that handler is set.
struct ServerLog: Sendable {
    private let dispatcher: EventDispatcher<ServerEvent>?
    /// The server id that is attached to each event, once it is known.
    var server: ServerID?

    init(_ listener: (@Sendable (ServerEvent) -> Void)? = nil) { dispatcher = listener.map { EventDispatcher($0) } }

    func record(_ event: ServerEvent) { dispatcher?.tell(event.from(server)) }

    /// Signals that no more events will be recorded.
    func finish() { dispatcher?.finish() }

    /// Waits until the handler has received every event.
    func waitUntilDelivered() async { await dispatcher?.waitUntilDelivered() }
}
