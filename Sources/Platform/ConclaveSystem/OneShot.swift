import Synchronization

/// A value that is set once, like a promise. The first value wins, and all current and later waiters receive it.
///
/// Waiting is cancellable, and each operation takes a lock briefly. The type is inlinable so that other modules get
/// specialised code, because one value may wake thousands of waiters.
@usableFromInline
package final class OneShot<Value: Sendable>: Sendable {
    // Each continuation is resumed exactly once, by the caller that removes it from this state under the lock.
    @usableFromInline
    struct State {
        @usableFromInline var value: Value?
        /// The cancellable waiters in arrival order, which keeps simulations deterministic.
        @usableFromInline var waiters: [(number: UInt64, continuation: UnsafeContinuation<Value?, Never>)] = []
        @usableFromInline var nextWaiter: UInt64 = 0
        /// The waiters that ignore cancellation.
        @usableFromInline var uncancellable: [UnsafeContinuation<Value, Never>] = []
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

    /// Sets the value if there is none yet, and wakes all waiters. Returns whether this call set the value.
    @inlinable
    @discardableResult
    package func fire(_ value: Value) -> Bool {
        let woken = state.withLock { state -> State? in
            guard state.value == nil else { return nil }
            state.value = value
            defer { (state.waiters, state.uncancellable, state.observers) = ([], [], []) }
            return state
        }
        guard let woken else { return false }
        for waiter in woken.waiters { waiter.continuation.resume(returning: value) }
        for waiter in woken.uncancellable { waiter.resume(returning: value) }
        for observer in woken.observers { observer() }
        return true
    }

    /// Calls the observer immediately if the value is set, and otherwise later on the thread that sets it.
    @inlinable
    package func observe(_ observer: @escaping @Sendable () -> Void) {
        let isKnown = state.withLock { state in
            if state.value == nil { state.observers.append(observer) }
            return state.value != nil
        }
        if isKnown { observer() }
    }

    /// Waits for the value, even if the task is cancelled.
    @inlinable
    package func outcome() async -> Value {
        await withUnsafeContinuation { continuation in
            let known = state.withLock { state -> Value? in
                if state.value == nil { state.uncancellable.append(continuation) }
                return state.value
            }
            if let known { continuation.resume(returning: known) }
        }
    }

    /// Waits for the value. Throws if the task is cancelled first.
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
