package import Testing

/// Hands values from any thread to a test, in order. Each value is received once.
package final class Mailbox<Value: Sendable>: Sendable {
    private let channel = AsyncStream<Value>.makeStream()

    package init() {}

    package func put(_ value: Value) { channel.continuation.yield(value) }

    /// Waits for the next value.
    ///
    /// - Throws: `CancellationError` if the task is cancelled. The mailbox accepts no more values after that.
    package func next(sourceLocation: SourceLocation = #_sourceLocation) async throws -> Value {
        try await waiting(for: "a value", at: sourceLocation) {
            for await value in channel.stream { return value }
            throw CancellationError()
        }
    }
}

/// Waits for the value that `start` passes to a callback. Unlike a bare continuation, this wait can be cancelled.
package func awaitCallback<Value: Sendable>(_ start: (@escaping @Sendable (Value) -> Void) -> Void) async throws
    -> Value
{
    let mailbox = Mailbox<Value>()
    start { mailbox.put($0) }
    return try await mailbox.next()
}
