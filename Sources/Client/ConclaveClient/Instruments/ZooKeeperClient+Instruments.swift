import ConclaveSystem

/// What recipes tell the instruments of their client. Without instruments it costs a look, and no event is made.
extension ZooKeeperClient {
    /// Whether anybody hears of recipes.
    package var hasInstruments: Bool { driver.instruments != nil }

    /// Tells of something, in the calling task. Not under a lock: it runs the program's own code.
    package func tell(_ event: @autoclosure () -> RecipeEvent) { driver.instruments?.happened(event()) }

    /// Runs a step of a recipe within what the instruments put around it, for instance a span.
    package func within<R, Failure: Error>(
        _ step: @autoclosure () -> RecipeStep, _ body: () async throws(Failure) -> R
    ) async throws(Failure) -> R {
        guard let instruments = driver.instruments else { return try await body() }
        let step = step()
        return try await LentBody.lend(body) { body in await instruments.within(step) { await body.run() } }.get()
    }
}
