import ConclaveCore

/// Delivers events to an application's listener, one at a time and in order, from a separate task. The code that
/// reports an event never waits for the listener, so it may hold a lock.
///
/// If more than ``Limits/undeliveredEvents`` events are waiting, the oldest are dropped.
package final class EventDispatcher<Event: Sendable>: Sendable {
    private let events: AsyncStream<Event>.Continuation
    private let task: Task<Void, Never>

    /// - Parameters:
    ///   - executor: where the listener runs; `nil` for the system's threads.
    ///   - listener: is called with each event.
    package init(on executor: (any TaskExecutor)? = nil, _ listener: @escaping @Sendable (Event) -> Void) {
        let (stream, events) = AsyncStream<Event>.makeStream(
            bufferingPolicy: .bufferingNewest(Limits.undeliveredEvents.value))
        self.events = events
        task = Task.detached(executorPreference: executor) {
            for await event in stream { listener(event) }
        }
    }

    /// Queues an event for the listener. Any thread may call this.
    package func tell(_ event: Event) { events.yield(event) }

    /// Ends the stream of events. Events that are reported afterwards are dropped.
    package func finish() { events.finish() }

    /// Returns when the listener has handled every event reported before ``finish()``. Ignores cancellation.
    package func waitUntilDelivered() async { await task.value }
}
