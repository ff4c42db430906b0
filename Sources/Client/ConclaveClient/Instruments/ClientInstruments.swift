public import ConclaveCore

/// What a client tells of itself, for logs, metrics and traces: your own type, set as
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
/// Implement what you need; everything has a default that does nothing. Several clients may share one value: it hears them
/// all at the same time.
public protocol ClientInstruments: Sendable {
    /// Something has happened to the session or its connection.
    ///
    /// Called in order, one event at a time, in a task of its own: a slow log delays neither calls nor the session. A
    /// client that is 1,000 events ahead drops the oldest ones. ``ZooKeeperClient/close()`` returns when the last event has been
    /// heard.
    func happened(_ event: ClientEvent)

    /// A call begins: one request to a server. Runs in the caller's task, so that task-local values, such as the present
    /// span, are the caller's. The call waits for it.
    ///
    /// Recipes and calls that need several requests begin one call for each. What is refused because of its arguments does
    /// not begin.
    ///
    /// - Returns: what to do when the call has ended, also in the caller's task; it gets the error, if there is one. `nil`
    ///   for nothing.
    func began(_ call: ClientCall) -> (@Sendable (ZooKeeperError?) -> Void)?

    /// Something has happened to what a recipe holds or waits for. Runs in the task that has brought it about, which waits
    /// for it.
    func happened(_ event: RecipeEvent)

    /// Runs a step of a recipe: call `body` once, in a span of your own if you trace. Calls and steps inside of it are then
    /// children of that span.
    ///
    /// - Parameter body: returns the error with which the step ended, if there is one.
    func within(_ step: RecipeStep, _ body: @Sendable () async -> (any Error)?) async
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
