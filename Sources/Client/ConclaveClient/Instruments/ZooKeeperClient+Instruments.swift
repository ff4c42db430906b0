import ConclaveSystem

/// Lets recipes report to their client's instruments. Without instruments, a step costs one nil check, and events of
/// the levels `warning` and `error` go to the ``WarningLog``.
extension ZooKeeperClient {
    /// Whether the user has configured instruments for this client.
    package var hasInstruments: Bool { driver.instruments != nil }

    /// Whether warnings have a destination, which is the case unless the client is silent.
    package var hearsWarnings: Bool { driver.reporter.hearsWarnings }

    /// Reports an event synchronously. Do not call this while holding a lock, because it runs user code.
    package func tell(_ event: @autoclosure () -> RecipeEvent) { driver.reporter.tell(event()) }

    /// Runs a step of a recipe inside the instruments' wrapper, such as a tracing span.
    package func within<R, Failure: Error>(
        _ step: @autoclosure () -> RecipeStep, _ body: () async throws(Failure) -> R
    ) async throws(Failure) -> R {
        guard let instruments = driver.instruments else { return try await body() }
        let step = step()
        return try await BorrowedClosure.lend(body) { body in await instruments.within(step) { await body.run() } }
            .get()
    }
}
