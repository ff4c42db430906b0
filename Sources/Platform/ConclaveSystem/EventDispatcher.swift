import ConclaveCore

/// Tells a program's own code of events: one at a time, in order, in a task of its own. So whoever has an event never waits for that
/// code, and may hold a lock.
///
/// Events beyond ``Limits/untoldEvents`` push out the oldest ones.
package final class EventDispatcher<Event: Sendable>: Sendable {
    private let events: AsyncStream<Event>.Continuation
    private let task: Task<Void, Never>

    /// - Parameters:
    ///   - executor: where the listener runs; `nil` for the system's threads.
    ///   - listener: hears each event.
    package init(on executor: (any TaskExecutor)? = nil, _ listener: @escaping @Sendable (Event) -> Void) {
        let (stream, events) = AsyncStream<Event>.makeStream(
            bufferingPolicy: .bufferingNewest(Limits.untoldEvents.value))
        self.events = events
        task = Task.detached(executorPreference: executor) {
            for await event in stream { listener(event) }
        }
    }

    /// Hands over an event. Any thread.
    package func tell(_ event: Event) { events.yield(event) }

    /// There will be no more events; what is told afterwards is dropped.
    package func finish() { events.finish() }

    /// Returns when the listener has heard everything up to ``finish()``. Not affected by cancellation.
    package func untilHeard() async { await task.value }
}
