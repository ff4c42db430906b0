// swift-distributed-tracing: a span for each call, and for each time that something is waited for or held.
import Recipes
import Tracing

/// The spans of a client, set as `options.instruments`. They are children of the span in which the program calls.
public nonisolated struct ClientTraces: ClientInstruments {
    /// Creates instruments that report to the bootstrapped tracer.
    public init() {}

    /// Starts the span of a call.
    public func began(_ call: ClientCall) -> (@Sendable (ZooKeeperError?) -> Void)? {
        let span = startSpan(call.name, ofKind: .client)
        span.attributes["conclave.path"] = call.path
        return { error in
            if let error { span.fail(with: error) }
            span.end()
        }
    }

    /// Runs a step of a recipe in a span.
    public nonisolated(nonsending) func within(
        _ step: RecipeStep, _ body: nonisolated(nonsending) @Sendable () async -> (any Error)?
    ) async {
        await withSpan(step.name) { span in
            span.attributes["conclave.path"] = step.path
            if let error = await body() { span.fail(with: error) }
        }
    }
}

nonisolated extension Span {
    fileprivate func fail(with error: any Error) {
        recordError(error)
        setStatus(SpanStatus(code: .error))
    }
}
