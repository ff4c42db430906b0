// swift-metrics: counts and times calls, errors and what recipes hold. Dimensions have few values and are never paths.
import Metrics
import Recipes

/// The metrics of a client, set as `options.instruments`.
nonisolated struct ClientMetrics: ClientInstruments {
    func happened(_ event: ClientEvent) {
        Counter(label: "conclave.session.events", dimensions: [("event", event.kind.rawValue)]).increment()
    }

    func began(_ call: ClientCall) -> (@Sendable (ZooKeeperError?) -> Void)? {
        let start = ContinuousClock.now
        return { error in
            let dimensions = [("call", call.name)]
            Timer(label: "conclave.call.duration", dimensions: dimensions).record(duration: .now - start)
            guard let error else { return }
            Counter(label: "conclave.call.errors", dimensions: dimensions + [("code", "\(error.code)")]).increment()
        }
    }

    /// `granted` has how long somebody waited, `released` and `lost` how long they held.
    func happened(_ event: RecipeEvent) {
        let dimensions = [("recipe", event.recipe), ("event", event.kind.rawValue)]
        Counter(label: "conclave.recipe.events", dimensions: dimensions).increment()
        guard let duration = event.duration else { return }
        Timer(label: "conclave.recipe.duration", dimensions: dimensions).record(duration: duration)
    }
}
