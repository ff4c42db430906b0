import ConclaveClient
import ConclaveCore
import ConclaveSystem

extension Hold {
    /// Runs the body, cancels it when the hold is lost, gives the hold up afterwards.
    ///
    /// - Parameter isNested: whether a scope around this one holds, which was joined for it.
    /// - Throws: `holdLost` if the hold has ended before the body, as far as the end of the body or the release shows it.
    func scope<R>(isNested: Bool = false, _ body: () async throws -> R) async throws -> R {
        let holds = TaskHolds.current + [HeldScope(first: self)]
        let (recipeTrace, client) = (recipeTrace, client)
        let result = await run(isNested: isNested) {
            try await TaskHolds.$current.bind(holds) {
                guard let recipeTrace else { return try await body() }
                return try await client.within(RecipeStep(.hold, of: recipeTrace.recipe, at: recipeTrace.path)) {
                    try await body()
                }
            }
        }
        guard latest.loss == nil else { throw latest.lostError(underlying: result.cause) }
        return try result.get()
    }

    /// The same for work that judges a loss by itself. The client is not closed before it returns.
    func run<R>(isNested: Bool = false, _ body: () async throws -> R) async -> Result<R, any Error> {
        let scopes = scopes
        scopes.enter()
        // A scope inside of another is waited for with that one.
        let ticket = isNested ? nil : client.scopes.enter(scopes.interruption)
        defer { ticket?.leave() }
        guard isNested || ticket != nil else {
            lose(.sessionOver)
            return .failure(CancellationError())
        }
        let result = await Scope.run {
            guard let ticket else { return try await body() }
            return try await ticket.run(body)
        } until: { () async throws(CancellationError) in
            try await scopes.interruption.wait()
            return true
        }
        // A body that was cut short has not done its work, unless its caller wanted that too.
        if scopes.interruption.value != nil, !Task.isCancelled { latest.lose(.sessionOver) }
        latest.noticeLapse()
        if scopes.isLast(ownerLeaves: !isNested) {
            // In this order: a change of the mode that is under way fails, or has left the next hold.
            await release()
            await latest.release()
        }
        return result
    }

    /// Counts one more scope on it; `false` if it has ended or is about to.
    func join() -> Bool { isLive && scopes.join() }
}
