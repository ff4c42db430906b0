/// Searches for an order of concurrent operations that a single fault-free server could have followed.
///
/// This is for histories whose order is unknown, such as reads that promise to be linearizable. The search goes through
/// the operations by time and tries each one that may come next. It remembers each set of completed operations together
/// with the resulting state, and tries each such pair only once.
///
/// Source: Wing and Gong, Testing and verifying concurrent objects (1993); Lowe, Testing for linearizability (2017).
package struct LinearizabilitySearch<Specification: SequentialSpecification> {
    package struct Operation: Sendable {
        package var request: Specification.Request
        package var askedAt: UInt64
        /// The response, or `nil` if it is unknown whether the operation took effect.
        package var response: Specification.Response?
        package var answeredAt: UInt64

        package init(
            _ request: Specification.Request, askedAt: UInt64, response: Specification.Response?,
            answeredAt: UInt64 = .max
        ) {
            self.request = request
            self.askedAt = askedAt
            self.response = response
            self.answeredAt = response == nil ? .max : answeredAt
        }
    }

    package enum Verdict: Equatable, Sendable {
        case linearizable
        case notLinearizable
        /// The search exceeded its step limit.
        case undecided
    }

    private struct Visited: Hashable {
        var done: [UInt64]
        var state: Specification.State
    }

    package let stepLimit: Int

    package init(stepLimit: Int = 1_000_000) { self.stepLimit = stepLimit }

    package func judge(_ operations: [Operation]) -> Verdict {
        let sorted = operations.sorted { ($0.askedAt, $0.answeredAt) < ($1.askedAt, $1.answeredAt) }
        let mustHappen = sorted.count { $0.response != nil }
        var done = [UInt64](repeating: 0, count: sorted.count / 64 + 1)
        var state = Specification.initialState
        var answered = 0
        // This set is never iterated, so its order cannot affect the result.
        var visited: Set<Visited> = []
        /// The operations chosen so far, each with the state before it, for backtracking.
        var path: [(operation: Int, state: Specification.State)] = []
        var next = 0
        var steps = 0
        while answered < mustHappen {
            steps += 1
            guard steps <= stepLimit else { return .undecided }
            if let (operation, after) = candidate(from: next, sorted, done, state) {
                done[operation / 64] |= 1 << UInt64(operation % 64)
                if visited.insert(Visited(done: done, state: after)).inserted {
                    path.append((operation, state))
                    state = after
                    if sorted[operation].response != nil { answered += 1 }
                    next = 0
                } else {
                    done[operation / 64] &= ~(1 << UInt64(operation % 64))
                    next = operation + 1
                }
            } else {
                guard let (operation, before) = path.popLast() else { return .notLinearizable }
                done[operation / 64] &= ~(1 << UInt64(operation % 64))
                state = before
                if sorted[operation].response != nil { answered -= 1 }
                next = operation + 1
            }
        }
        return .linearizable
    }

    /// Returns the first operation from `start` on that may come next, with the resulting state. An operation may come
    /// next if no remaining operation was answered before it was sent.
    private func candidate(
        from start: Int, _ sorted: [Operation], _ done: [UInt64], _ state: Specification.State
    ) -> (Int, Specification.State)? {
        var earliestAnswer = UInt64.max
        for index in sorted.indices where done[index / 64] & (1 << UInt64(index % 64)) == 0 {
            let operation = sorted[index]
            guard operation.askedAt < earliestAnswer else { return nil }
            earliestAnswer = min(earliestAnswer, operation.answeredAt)
            guard index >= start else { continue }
            if let after = Specification.step(state, operation.request, operation.response) { return (index, after) }
        }
        return nil
    }
}

/// The behaviour of a single object without faults or concurrency.
package protocol SequentialSpecification {
    associatedtype Request: Sendable
    associatedtype Response: Sendable
    associatedtype State: Hashable

    static var initialState: State { get }
    /// Returns the state after a request, or `nil` if the response is impossible. A `nil` response matches every
    /// outcome.
    static func step(_ state: State, _ request: Request, _ response: Response?) -> State?
}
