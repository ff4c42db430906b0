import Synchronization

/// Something that happens once: the first value wins, everybody who waits or asks later gets it.
///
/// Waiting is cancellable. Cost: one small lock. Inlinable, so that users in other modules have code made for their values:
/// a published value wakes thousands who wait.
@usableFromInline
package final class OneShot<Value: Sendable>: Sendable {
    // Each continuation is resumed once: by whoever takes it out of here under the lock.
    @usableFromInline
    struct State {
        @usableFromInline var value: Value?
        /// In the order in which they came, so that a simulated program always goes the same way.
        @usableFromInline var waiters: [(number: UInt64, continuation: UnsafeContinuation<Value?, Never>)] = []
        @usableFromInline var nextWaiter: UInt64 = 0
        /// Those who wait whatever happens to their task.
        @usableFromInline var lasting: [UnsafeContinuation<Value, Never>] = []
        @usableFromInline var observers: [@Sendable () -> Void] = []

        @inlinable
        init() {}
    }

    @usableFromInline let state: Mutex<State>

    @inlinable
    package init() { state = Mutex(State()) }

    /// The value, once there is one.
    @inlinable
    package var value: Value? { state.withLock { $0.value } }

    /// Sets the value if there is none yet and wakes everybody. Returns whether this call was the one that set it.
    @inlinable
    @discardableResult
    package func fire(_ value: Value) -> Bool {
        let woken = state.withLock { state -> State? in
            guard state.value == nil else { return nil }
            state.value = value
            defer { (state.waiters, state.lasting, state.observers) = ([], [], []) }
            return state
        }
        guard let woken else { return false }
        for waiter in woken.waiters { waiter.continuation.resume(returning: value) }
        for waiter in woken.lasting { waiter.resume(returning: value) }
        for observer in woken.observers { observer() }
        return true
    }

    /// Calls the observer once there is a value: at once if there is one, else on the thread that brings it.
    @inlinable
    package func observe(_ observer: @escaping @Sendable () -> Void) {
        let isKnown = state.withLock { state in
            if state.value == nil { state.observers.append(observer) }
            return state.value != nil
        }
        if isKnown { observer() }
    }

    /// Waits for the value, also in a task that is cancelled.
    @inlinable
    package func outcome() async -> Value {
        await withUnsafeContinuation { continuation in
            let known = state.withLock { state -> Value? in
                if state.value == nil { state.lasting.append(continuation) }
                return state.value
            }
            if let known { continuation.resume(returning: known) }
        }
    }

    /// Waits for the value.
    @inlinable
    package func wait() async throws(CancellationError) -> Value {
        let (known, number) = state.withLock { state -> (Value?, UInt64) in
            state.nextWaiter += 1
            return (state.value, state.nextWaiter)
        }
        if let known { return known }
        let value = await withTaskCancellationHandler {
            await withUnsafeContinuation { (continuation: UnsafeContinuation<Value?, Never>) in
                // Cancellation marks the task before it calls the handler below: either the mark is seen here, or the
                // handler finds the waiter.
                let (known, isWaiting) = state.withLock { state -> (Value?, Bool) in
                    if state.value != nil || Task.isCancelled { return (state.value, false) }
                    state.waiters.append((number, continuation))
                    return (nil, true)
                }
                if !isWaiting { continuation.resume(returning: known) }
            }
        } onCancel: {
            let waiter = state.withLock { state -> UnsafeContinuation<Value?, Never>? in
                guard let place = state.waiters.firstIndex(where: { $0.number == number }) else { return nil }
                return state.waiters.remove(at: place).continuation
            }
            waiter?.resume(returning: nil)
        }
        guard let value else { throw CancellationError() }
        return value
    }
}
