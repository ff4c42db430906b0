import ConclaveCore
import ConclaveSystem
import Synchronization

/// Tracks the closures (scopes) that run while the session holds a resource, such as the body of `withLock`. Closing
/// the session releases those resources to other clients, so it first waits for these closures to end.
package final class OpenScopes: Sendable {
    /// The registration of one open scope.
    package final class Ticket: Sendable {
        fileprivate let number: UInt64
        fileprivate let scopes: OpenScopes
        private let hasLeft = Atomic(false)

        fileprivate init(_ number: UInt64, of scopes: OpenScopes) {
            self.number = number
            self.scopes = scopes
        }

        /// The scopes that enclose the current task, outermost first.
        @TaskLocal fileprivate static var enclosing: [Ticket] = []

        /// Runs `body` inside this scope. If `body` closes the session itself, the close does not wait for `body`.
        package func run<R>(_ body: () async throws -> R) async rethrows -> R {
            // Drop the ended scopes, or a chain of bodies that start each other as tasks would keep them all.
            let open = Self.enclosing.filter { !$0.hasLeft.load(ordering: .relaxed) }
            return try await Self.$enclosing.bind(open + [self], during: body)
        }

        /// Marks the scope as ended.
        package func leave() {
            hasLeft.store(true, ordering: .relaxed)
            scopes.leave(number)
        }
    }

    private struct State {
        /// For each open scope, the signal that cancels its body.
        var open: [UInt64: OneShot<Void>] = [:]
        var lastNumber: UInt64 = 0
        /// This signal is created when the session starts closing, and fires when all scopes have ended.
        var drained: OneShot<Void>?
        /// This signal exists while ``untilEmpty()`` waits, and fires when all scopes have ended.
        var emptied: OneShot<Void>?
    }

    private let state = Mutex(State())

    /// Whether the session is closing, in which case no new lock or other resource may be acquired.
    package var isClosing: Bool { state.withLock { $0.drained != nil } }

    /// Opens a scope, or returns `nil` if the session is closing.
    ///
    /// - Parameter interruption: the signal to fire when the scope's body must be cancelled.
    package func enter(_ interruption: OneShot<Void>) -> Ticket? {
        state.withLock { state -> UInt64? in
            guard state.drained == nil else { return nil }
            state.lastNumber += 1
            state.open[state.lastNumber] = interruption
            return state.lastNumber
        }.map { Ticket($0, of: self) }
    }

    private func leave(_ number: UInt64) {
        let (drained, emptied) = state.withLock { state -> (OneShot<Void>?, OneShot<Void>?) in
            state.open[number] = nil
            return state.open.isEmpty ? (state.drained, state.emptied.take()) : (nil, nil)
        }
        drained?.fire(())
        emptied?.fire(())
    }

    /// Waits until no scope is open. It cancels no body, and has no time limit.
    func untilEmpty() async throws(CancellationError) {
        try await state.withLock { state -> OneShot<Void>? in
            if !state.open.isEmpty, state.emptied == nil { state.emptied = OneShot() }
            return state.emptied
        }?.wait()
    }

    /// Cancels the bodies of all scopes, and waits until they have ended or `limit` has passed. Cancelling the caller
    /// does not end the wait.
    func drain(within limit: Duration, on runtime: any ClientRuntime) async {
        let (drained, open) = state.withLock { state in
            let drained = state.drained ?? OneShot()
            state.drained = drained
            // Sort the scopes by age to keep simulations deterministic.
            return (drained, state.open.sorted { $0.key < $1.key }.map(\.value))
        }
        if open.isEmpty { drained.fire(()) }
        guard drained.value == nil else { return }
        for interruption in open { interruption.fire(()) }
        let timer = Task.detached(executorPreference: runtime.executor) {
            // The sleep throws only when the timer is cancelled, after all scopes have ended.
            try? await runtime.wait(for: limit)
            drained.fire(())
        }
        // If cancelling the bodies also cancels this task, then this task is a body or a child task of a body. Stop
        // waiting for its enclosing scopes, which would deadlock. An unstructured task started by a body is not
        // cancelled, and does wait. The wait throws only on cancellation.
        if !Ticket.enclosing.isEmpty, (try? await drained.wait()) == nil {
            for ticket in Ticket.enclosing where ticket.scopes === self { ticket.leave() }
        }
        await drained.outcome()
        timer.cancel()
    }
}
