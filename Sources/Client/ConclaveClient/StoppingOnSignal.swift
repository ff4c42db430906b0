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
/// can take over at once. A further signal, more than a second after the first, ends the process immediately.
///
/// A normal return is how the call reports the signal, so a loop that restarts the service must end when a call
/// returns. If the cancelled body throws an error of its own, the call throws that error, and the next call reports the
/// signal by returning without running its body. Each signal is reported once: a call after that runs its body again.
///
/// The call replaces the process's handlers of these two signals, and restores them before it returns. Omit
/// `stopsOnSignal` if another package, such as swift-service-lifecycle, handles them.
///
/// - Parameters:
///   - servers: a connect string, see ``ZooKeeperClient/connect(to:options:)``.
///   - options: the options of each session.
///   - stopsOnSignal: whether to handle the signals. The library never does so otherwise.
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

/// Runs `body`, and cancels it on SIGTERM or SIGINT. A cancellation that a signal has caused is not thrown.
package func runUntilSignal(_ body: () async throws -> Void) async throws {
    let request = try ShutdownSignals.listen()
    // A caller that gets an error cannot tell that a signal has arrived, and may start the service again.
    var throwsError = false
    defer { ShutdownSignals.stopListening(leavingRequestPending: throwsError) }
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
    guard case .failure(let error) = result, request.value == nil || !error.isCancellation else { return }
    throwsError = true
    throw error
}
