import ConclaveCore
import ConclaveSystem
import Synchronization

/// The bodies that work under something that a session owns, such as a lock. Closing the session frees that for others, so it
/// comes after them.
package final class OpenScopes: Sendable {
    /// One of them.
    package final class Ticket: Sendable {
        fileprivate let number: UInt64
        fileprivate let scopes: OpenScopes
        /// The scope around it.
        fileprivate let outer: Ticket?

        fileprivate init(_ number: UInt64, of scopes: OpenScopes) {
            self.number = number
            self.scopes = scopes
            outer = Self.innermost
        }

        @TaskLocal fileprivate static var innermost: Ticket?

        /// Runs the body; if it closes the session itself, it is not waited for.
        package func run<R>(_ body: () async throws -> R) async rethrows -> R {
            try await Self.$innermost.bind(self, during: body)
        }

        /// The scope has ended.
        package func leave() { scopes.leave(number) }
    }

    private struct State {
        /// What cancels each body.
        var open: [UInt64: OneShot<Void>] = [:]
        var lastNumber: UInt64 = 0
        /// Once the session is closing: fired when all have left.
        var drained: OneShot<Void>?
    }

    private let state = Mutex(State())

    /// Whether the session is being closed: nothing new is to be taken.
    package var isClosing: Bool { state.withLock { $0.drained != nil } }

    /// Opens a scope; `nil` if the session is being closed.
    ///
    /// - Parameter interruption: is fired when the body is to be cancelled.
    package func enter(_ interruption: OneShot<Void>) -> Ticket? {
        state.withLock { state -> UInt64? in
            guard state.drained == nil else { return nil }
            state.lastNumber += 1
            state.open[state.lastNumber] = interruption
            return state.lastNumber
        }.map { Ticket($0, of: self) }
    }

    private func leave(_ number: UInt64) {
        state.withLock { state in
            state.open[number] = nil
            return state.open.isEmpty ? state.drained : nil
        }?.fire(())
    }

    /// Interrupts all bodies, and returns when they have ended or the time is over. Not reached by cancellation.
    func drain(within limit: Duration, on runtime: any ClientRuntime) async {
        let (drained, open) = state.withLock { state in
            let drained = state.drained ?? OneShot()
            state.drained = drained
            // In their order, so that a simulated program always goes the same way.
            return (drained, state.open.sorted { $0.key < $1.key }.map(\.value))
        }
        if open.isEmpty { drained.fire(()) }
        guard drained.value == nil else { return }
        for interruption in open { interruption.fire(()) }
        let timer = Task.detached(executorPreference: runtime.executor) {
            // Throws only when cancelled, because all have left.
            try? await runtime.sleep(for: limit)
            drained.fire(())
        }
        // A task that is cancelled with a body is that body, or one that it waits for. Other tasks that it has started are not.
        if let innermost = Ticket.innermost, (try? await drained.wait()) == nil {
            for ticket in sequence(first: innermost, next: \.outer) where ticket.scopes === self { ticket.leave() }
        }
        await drained.outcome()
        timer.cancel()
    }
}
