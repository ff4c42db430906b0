package import Testing

/// Starts an unstructured task on the test's executor. A plain `Task` would leave the thread of a virtual test.
@discardableResult
package func startTask<Success: Sendable>(
    sourceLocation: SourceLocation = #_sourceLocation,
    @_implicitSelfCapture _ operation: sending @escaping @concurrent () async -> Success
) -> Task<Success, Never> {
    Task(executorPreference: TimelineThread.timeline, operation: operation).tracked(from: sourceLocation)
}

/// Starts an unstructured task that may throw on the test's executor.
@discardableResult
package func startTask<Success: Sendable>(
    sourceLocation: SourceLocation = #_sourceLocation,
    @_implicitSelfCapture _ operation: sending @escaping @concurrent () async throws -> Success
) -> Task<Success, any Error> {
    Task(executorPreference: TimelineThread.timeline, operation: operation).tracked(from: sourceLocation)
}

extension Task {
    /// Tells the timeline about this task for as long as it runs. Keeping the task longer would keep its result alive.
    fileprivate func tracked(from place: SourceLocation) -> Task {
        guard let timeline = TimelineThread.timeline else { return self }
        let end = timeline.begin("a task that was started", at: place)
        let watcher = Task<Void, Never>(executorPreference: timeline) {
            _ = await withTaskCancellationHandler(operation: { await result }, onCancel: { cancel() })
            end()
        }
        timeline.atEnd { watcher.cancel() }
        return self
    }
}
