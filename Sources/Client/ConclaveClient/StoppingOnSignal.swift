import ConclaveCore
import ConclaveSystem

/// Runs a service with a client, and ends the service cleanly on SIGTERM or SIGINT.
///
/// ```swift
/// try await withEnsembleClient(connectingTo: "zk1:2181,zk2:2181,zk3:2181", stopsOnSignal: true) { ensemble in
///     try await Singleton(ensemble, at: "/billing").run { term in try await runBilling(term: term.token) }
/// }
/// ```
///
/// The signal cancels the body. When the body has ended, the client is closed and the call returns, so another replica
/// can take over at once. To let running work finish instead, use ``waitForShutdownSignal()``. A further signal, more
/// than a second after the first, ends the process immediately.
///
/// A normal return is how the call reports the signal, so a loop that restarts the service must end when a call
/// returns. If the cancelled body throws an error of its own, the call throws that error, and the next call reports the
/// signal by returning without running its body. Each signal is reported once: a call after that runs its body again.
///
/// The call replaces the process's handlers of these two signals, and restores them before it returns. Omit
/// `stopsOnSignal` if another package, such as swift-service-lifecycle, handles them. The call writes a warning to
/// standard error if it finds another handler of SIGTERM.
///
/// - Parameters:
///   - servers: a connect string, see ``ZooKeeperClient/connect(to:options:)``.
///   - options: the options of each session.
///   - stopsOnSignal: whether to handle the signals. Only ``waitForShutdownSignal()`` does so otherwise.
///   - body: the service, which runs with the caller's actor isolation.
/// - Throws: what the body throws, except for the cancellation that a signal has caused; `badArguments` for an invalid
///   connect string or invalid options.
public func withEnsembleClient(
    connectingTo servers: String, options: ZooKeeperClient.Options = .init(), stopsOnSignal: Bool,
    _ body: (EnsembleClient) async throws -> Void
) async throws {
    guard stopsOnSignal else { return try await withEnsembleClient(connectingTo: servers, options: options, body) }
    try await runUntilSignal { try await withEnsembleClient(connectingTo: servers, options: options, body) }
}

/// Returns when the process receives SIGTERM or SIGINT. Pass this function as a recipe's `until:`, so that running work
/// finishes at a deployment.
///
/// ```swift
/// try await withEnsembleClient(connectingTo: "zk1:2181,zk2:2181,zk3:2181") { ensemble in
///     let jobs = DistributedQueue<Job>(ensemble, at: "/queues/jobs")
///     try await jobs.consume(until: waitForShutdownSignal) { delivery in try await run(delivery.item) }
/// }
/// ```
///
/// Any number of tasks may wait. Once a signal has arrived, the process counts as shutting down for good: every later
/// call returns at once, and `withEnsembleClient` with `stopsOnSignal: true` returns without running its body. A further
/// signal, more than a second after the first, ends the process immediately.
///
/// Do not call this function inside `stopsOnSignal: true`, because the same signal then cancels the running work. Do not
/// call it beside Hummingbird, Vapor or swift-service-lifecycle either, because they handle the signals themselves.
/// The call writes a warning to standard error if it finds another handler of SIGTERM.
///
/// The call replaces the process's handlers of the two signals. If all waits are cancelled before a signal arrives, the
/// former handlers are restored.
///
/// - Throws: `CancellationError` if the task is cancelled first; `systemError` if the process has no descriptor or
///   thread left for handling signals.
@Sendable public func waitForShutdownSignal() async throws {
    let request: OneShot<ContinuousClock.Instant>
    do {
        request = try ShutdownSignals.listen()
    } catch {
        // A recipe takes an error of its `until:` for the request to shut down, and does not report it.
        let message = "shutting down, because signals cannot be handled"
        WarningLog.standardError.write(.error, topic: message, "\(message): \(error)")
        throw ZooKeeperError(.systemError, message: message, underlying: error)
    }
    // After a signal the handlers stay, because a repetition of that signal must not kill the work that is finishing.
    defer { if request.value == nil { ShutdownSignals.stopListening(leavingRequestPending: false) } }
    async let _ = warnOfOtherHandler()
    _ = try await request.wait()
}

/// Warns when it finds that other code handles SIGTERM too. A web framework often takes the signal only after the
/// recipes have started, so the call runs until it is cancelled.
private func warnOfOtherHandler() async throws {
    try await ShutdownSignals.waitForOtherHandler()
    let message =
        "other code in this process handles or ignores SIGTERM, so the signal may stop only a part of the service; "
        + "beside Hummingbird, Vapor or swift-service-lifecycle, use neither waitForShutdownSignal nor stopsOnSignal"
    WarningLog.standardError.write(.warning, topic: message, message)
}

/// Runs `body`, and cancels it on SIGTERM or SIGINT. A cancellation that a signal has caused is not thrown.
package func runUntilSignal(_ body: () async throws -> Void) async throws {
    let request = try ShutdownSignals.listen()
    do {
        async let _ = warnOfOtherHandler()
        try await runUntilStopped(by: request, body)
    } catch {
        // A caller that gets an error cannot tell that a signal has arrived, and may start the service again.
        ShutdownSignals.stopListening(leavingRequestPending: true)
        throw error
    }
    ShutdownSignals.stopListening(leavingRequestPending: false)
}

/// Runs `body` unless `request` has fired, and cancels it when `request` fires. That cancellation is not thrown.
package func runUntilStopped(by request: OneShot<some Sendable>, _ body: () async throws -> Void) async throws {
    guard request.value == nil else { return }
    let result: Result<Void, any Error> = await BorrowedClosure.lend {
        try await body()
    } to: { service in
        await withTaskGroup(of: Void.self) { group in
            group.addTask { await service.run() }
            // The wait throws only when it is cancelled, and the service is then over or cancelled too.
            group.addTask { _ = try? await request.wait() }
            await group.next()
            group.cancelAll()
        }
    }
    if case .failure(let error) = result, request.value == nil || !error.isCancellation { throw error }
}
