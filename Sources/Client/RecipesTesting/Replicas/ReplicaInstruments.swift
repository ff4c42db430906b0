import ConclaveClient

/// Tells a run what one replica's recipes do, and tells the pause points in a recipe's closure where they are.
struct ReplicaInstruments: ClientInstruments {
    let points: PausePoints
    let replica: Int

    func happened(_ event: RecipeEvent) { points.withWork { $0.happened(event, at: replica) } }

    func within(_ step: RecipeStep, _ body: @Sendable () async -> (any Error)?) async {
        guard step.kind != .wait else {
            let wait = points.withWork { $0.waitBegan(step, within: PausePoints.caller?.closure, by: replica) }
            _ = await body()
            return points.withWork { $0.waitEnded(wait) }
        }
        // A whole service runs inside the closure of its worker number.
        guard step.label != .workerNumber else {
            _ = await body()
            return
        }
        points.withWork { $0.closureBegan(step, by: replica) }
        // A task that an event loop has started inherits no caller, so this is also how it gets one.
        let error = await PausePoints.$caller.withValue((points, replica, step)) { await body() }
        points.withWork { $0.closureEnded(step, by: replica, isFinished: error == nil && !Task.isCancelled) }
    }
}
