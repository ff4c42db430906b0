import Synchronization
package import Testing

/// Collects values, in order, that concurrent code reports to a test.
package final class Heard<Value: Sendable>: Sendable {
    private struct State {
        var values: [Value] = []
        var waiters: [AsyncStream<Void>.Continuation] = []
    }

    private let state = Mutex(State())

    package init() {}

    package var values: [Value] { state.withLock(\.values) }

    package func put(_ value: Value) {
        let waiters = state.withLock { state in
            state.values.append(value)
            return state.waiters
        }
        for waiter in waiters { waiter.yield() }
    }

    /// Returns once the collected values satisfy `isEnough`, or when the task is cancelled.
    package func until(sourceLocation: SourceLocation = #_sourceLocation, _ isEnough: ([Value]) -> Bool) async {
        let (changes, waiter) = AsyncStream<Void>.makeStream(bufferingPolicy: .bufferingNewest(1))
        state.withLock { $0.waiters.append(waiter) }
        if isEnough(values) { return }
        await waiting(for: "values", at: sourceLocation) {
            for await _ in changes where isEnough(values) { return }
        }
    }
}
