import ConclaveClient
import ConclaveCore
import TestLanes
import Testing

/// Records everything that a client tells its instruments.
package final class ClientRecorder: ClientInstruments {
    package struct Call: Sendable {
        package let call: ClientCall
        /// The value of ``span`` where the call began.
        package let span: String?
    }

    /// Stands in for the task-local context of a tracer.
    @TaskLocal package static var span: String?

    package let events = Heard<ClientEvent>()
    package let begun = Heard<Call>()
    /// The name of each call that has ended, and its error.
    package let ended = Heard<(name: String, error: ZooKeeperError?)>()
    package let recipes = Heard<RecipeEvent>()
    package let steps = Heard<(step: RecipeStep, error: String?)>()
    /// The recipe events and the calls in one sequence, such as "lock granted", "setData in lock hold".
    package let timeline = Heard<String>()

    package init() {}

    package func happened(_ event: ClientEvent) { events.put(event) }

    package func began(_ call: ClientCall) -> (@Sendable (ZooKeeperError?) -> Void)? {
        begun.put(Call(call: call, span: Self.span))
        timeline.put("\(call.name) in \(Self.span ?? "-")")
        return { [ended] in ended.put((call.name, $0)) }
    }

    package func happened(_ event: RecipeEvent) {
        recipes.put(event)
        timeline.put("\(event.recipe) \(event.kind.rawValue)")
    }

    package func within(_ step: RecipeStep, _ body: @Sendable () async -> (any Error)?) async {
        let error = await Self.$span.withValue(step.name) { await body() }
        steps.put((step, error.map { "\($0)" }))
    }

    package var kinds: [ClientEvent.Kind] { events.values.map(\.kind) }

    /// Client options that install this recorder.
    package var options: ZooKeeperClient.Options { .init(instruments: self) }

    package func until(_ kind: ClientEvent.Kind, sourceLocation: SourceLocation = #_sourceLocation) async {
        await events.until(sourceLocation: sourceLocation) { $0.contains { $0.kind == kind } }
    }
}
