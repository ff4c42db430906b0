public import ConclaveCore

/// Hooks through which a client reports its activity for logs, metrics and traces. Implement this protocol and set
/// ``ZooKeeperClient/Options/instruments``.
///
/// ```swift
/// struct Log: ClientInstruments {
///     let logger: Logger
///
///     func happened(_ event: ClientEvent) {
///         logger.log(level: Logger.Level(rawValue: event.level.rawValue) ?? .info, "\(event)")
///     }
/// }
/// ```
///
/// Every method has a default implementation that records nothing, so implement only those that you need. Several
/// clients may share one value, and then call it concurrently.
public protocol ClientInstruments: Sendable {
    /// Receives an event about the session or its connection.
    ///
    /// Events are delivered in order, one at a time, on a separate task, so a slow log delays neither calls nor the
    /// session. If 1,000 events are waiting, the oldest are dropped. ``ZooKeeperClient/close()`` returns only after the
    /// last event has been delivered.
    func happened(_ event: ClientEvent)

    /// Called before each request to a server. It runs synchronously in the caller's task, so it sees the caller's
    /// task-local values, such as the current span.
    ///
    /// Recipes and methods that need several requests report each request separately. A call that is rejected for
    /// invalid arguments is not reported.
    ///
    /// - Returns: an optional closure that runs in the caller's task when the call ends, and receives the call's error,
    ///   if any.
    func began(_ call: ClientCall) -> (@Sendable (ZooKeeperError?) -> Void)?

    /// Receives an event from a recipe, such as a lock being granted. It runs synchronously in the task that caused the
    /// event.
    func happened(_ event: RecipeEvent)

    /// Wraps one step of a recipe. Call `body` exactly once. If you call it inside a tracing span, the step's calls and
    /// nested steps become children of that span.
    ///
    /// Copy this signature with both `nonisolated(nonsending)`. Otherwise your method may not match the requirement, and
    /// is then never called.
    ///
    /// - Parameter body: runs the step and returns its error, if any.
    nonisolated(nonsending) func within(
        _ step: RecipeStep, _ body: nonisolated(nonsending) @Sendable () async -> (any Error)?
    ) async
}

extension ClientInstruments {
    /// Does nothing.
    public func happened(_ event: ClientEvent) {}

    /// Does nothing.
    public func began(_ call: ClientCall) -> (@Sendable (ZooKeeperError?) -> Void)? { nil }

    /// Does nothing.
    public func happened(_ event: RecipeEvent) {}

    /// Runs the step.
    public func within(_ step: RecipeStep, _ body: @Sendable () async -> (any Error)?) async { _ = await body() }
}
