import InMemoryTracing
import Logging
import Tracing

/// Stands for a tracing backend, such as an exporter for OpenTelemetry: logs each span when it has ended.
nonisolated struct LoggedSpans: Tracer {
    let logger: Logger
    private let ids = InMemoryTracer.IDGenerator.incrementing

    init(_ logger: Logger) { self.logger = logger }

    func startSpan<Instant: TracerInstant>(
        _ operationName: String, context: @autoclosure () -> InstrumentationContext, ofKind kind: SpanKind,
        at instant: @autoclosure () -> Instant, function: String, file fileID: String, line: UInt
    ) -> InMemorySpan {
        let context = context()
        let parent = context.inMemorySpanContext
        let place = InMemorySpanContext(
            traceID: parent?.traceID ?? ids.nextTraceID(), spanID: ids.nextSpanID(), parentSpanID: parent?.spanID)
        return InMemorySpan(
            operationName: operationName, context: context, spanContext: place, kind: kind, startInstant: instant()
        ) { [logger] span in
            logger.info(
                "span \(span.operationName)",
                metadata: [
                    "span": "\(span.spanID)", "parent": "\(span.parentSpanID ?? "none")",
                    "errors": "\(span.errors.map { "\($0.error)" })",
                ])
        }
    }

    func forceFlush() {}

    // The worker takes and sends no requests that would carry a span.
    func inject<Carrier, Inject: Injector>(
        _ context: InstrumentationContext, into carrier: inout Carrier, using injector: Inject
    ) where Inject.Carrier == Carrier {}
    func extract<Carrier, Extract: Extractor>(
        _ carrier: Carrier, into context: inout InstrumentationContext, using extractor: Extract
    ) where Extract.Carrier == Carrier {}
}
