import ConclaveClient
import ConclaveCore
import ConclaveSystem

/// Delivers a replica's events to `onEvent`. If the application listens neither to the replica nor to its client,
/// problems go to standard error.
struct ReplicaLog: Sendable {
    /// Whether the application has set `onEvent`.
    let hasListener: Bool
    private let events: EventDispatcher<ServerEvent>
    private let standardError: WarningLog?

    init(onEvent: (@Sendable (ServerEvent) -> Void)?, hasInstruments: Bool) {
        hasListener = onEvent != nil
        events = EventDispatcher { onEvent?($0) }
        standardError = onEvent == nil && !hasInstruments ? .standardError : nil
    }

    /// Reports an event of the replica itself, such as the reason for a wait.
    func tell(_ event: ServerEvent) {
        events.tell(event)
        standardError?.write(event.level, topic: event.message, event.description)
    }

    /// Passes on an event of the server. Its warnings stay off standard error, because a healthy start has some, such
    /// as for a peer that is late.
    func forward(_ event: ServerEvent) {
        events.tell(event)
        if event.level == .error { standardError?.write(.error, topic: event.kind, event.description) }
    }

    /// Ends the log, and waits until the listener has every event.
    func finish() async {
        events.finish()
        await events.waitUntilDelivered()
    }
}

/// Calls `remind` after two seconds and then every 30 seconds, until the task is cancelled.
func remindUntilCancelled(_ remind: () -> Void) async {
    var pause = Duration.seconds(2)
    // Sleeping throws only when the task is cancelled.
    while (try? await Task.sleep(for: pause)) != nil {
        pause = .seconds(30)
        remind()
    }
}
