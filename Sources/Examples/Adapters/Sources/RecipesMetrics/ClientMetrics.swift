// swift-metrics: counts and times calls, errors and what recipes hold. Dimensions have few values and are never paths.
import Metrics
import Recipes

/// The metrics of a client, set as `options.instruments`.
public nonisolated struct ClientMetrics: ClientInstruments {
    /// A healthy service meets these codes whenever its recipes probe for a node, lose a race or stop waiting.
    private static let expected: Set<ZooKeeperError.Code> = [
        .noNode, .nodeExists, .badVersion, .notEmpty, .noWatcher, .cancelled,
    ]

    /// Creates instruments that report to the bootstrapped metrics system.
    public init() {}

    /// Counts an event of the session.
    public func happened(_ event: ClientEvent) {
        Counter(label: "conclave.session.events", dimensions: [("event", event.kind.rawValue)]).increment()
    }

    /// Times a call, and counts its error unless that is an expected reply.
    public func began(_ call: ClientCall) -> (@Sendable (ZooKeeperError?) -> Void)? {
        let start = ContinuousClock.now
        return { error in
            let dimensions = [("call", call.name)]
            Timer(label: "conclave.call.duration", dimensions: dimensions).record(duration: .now - start)
            guard let error, !Self.expected.contains(error.code) else { return }
            Counter(label: "conclave.call.errors", dimensions: dimensions + [("code", "\(error.code)")]).increment()
        }
    }

    /// Counts an event of a recipe, and a dead letter as `deadLetter` instead of `failed`. The duration of `granted` is
    /// the wait, and the duration of `released` and `lost` is the hold.
    public func happened(_ event: RecipeEvent) {
        let isDeadLetter = event.reason?.starts(with: /the item \S+ goes to the dead letters/) == true
        let dimensions = [("recipe", event.recipe), ("event", isDeadLetter ? "deadLetter" : event.kind.rawValue)]
        Counter(label: "conclave.recipe.events", dimensions: dimensions).increment()
        guard let duration = event.duration else { return }
        Timer(label: "conclave.recipe.duration", dimensions: dimensions).record(duration: duration)
    }
}
