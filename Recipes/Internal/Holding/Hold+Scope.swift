import ConclaveClient
import ConclaveCore
import ConclaveSystem

extension Hold {
    /// Runs the body, cancels it if the hold is lost, and releases the hold after the body has ended.
    ///
    /// - Parameter isNested: whether this is an inner scope of a reentrant lock, for which ``join()`` was called.
    /// - Throws: `holdLost` if the hold was lost before the body ended, including a loss that only the release reveals.
    ///   Its outcome is unknown if the body has begun.
    func scope<R>(isNested: Bool = false, _ body: () async throws -> R) async throws -> R {
        // Drop the ended scopes, or a chain of bodies that start each other as tasks would keep every earlier hold.
        let holds = TaskHolds.current.filter { !$0.first.scopes.isOver } + [HeldScope(first: self)]
        let (recipeTrace, client) = (recipeTrace, client)
        var hasBegun = false
        let result = await run(isNested: isNested) {
            hasBegun = true
            return try await TaskHolds.$current.bind(holds) {
                guard let recipeTrace else { return try await body() }
                return try await client.within(RecipeStep(.hold, of: recipeTrace.recipe, at: recipeTrace.path)) {
                    try await body()
                }
            }
        }
        // `latest` is this hold, unless the body has downgraded a write lock. Then it is the resulting read hold.
        guard latest.loss == nil else { throw latest.lostError(underlying: result.cause).afterWrite(if: hasBegun) }
        return try result.get()
    }

    /// Runs the body like ``scope(isNested:_:)``, but leaves it to the caller to check for a loss.
    ///
    /// The body runs in a child task. That task is cancelled if the caller is cancelled, the hold is lost or the client
    /// starts to close. In every case the release waits until the body has ended.
    func run<R>(isNested: Bool = false, _ body: () async throws -> R) async -> Result<R, any Error> {
        let scopes = scopes
        scopes.enter()
        // The ticket makes the client's `close()` wait for this scope. An inner scope is covered by the outer ticket.
        let ticket = isNested ? nil : client.scopes.enter(scopes.interruption)
        defer { ticket?.leave() }
        guard isNested || ticket != nil else {
            lose(.sessionOver)
            return .failure(CancellationError())
        }
        if !isNested {
            // The signal may fire under a lock of the user's, so the cancellation handlers run in a task of their own.
            scopes.interruption.observe { [bodies = scopes.bodies, executor = client.runtime.executor] in
                Task.detached(executorPreference: executor) { bodies.cancel() }
            }
        }
        let result = await scopes.bodies.run(isImmediate: !isNested) {
            try await reportingOverrun {
                guard let ticket else { return try await body() }
                return try await ticket.run(body)
            }
        }
        // A body that was cancelled by the closing client may be incomplete. Report that as a loss, unless the caller
        // was cancelled too.
        if scopes.interruption.value != nil, !Task.isCancelled { latest.lose(.sessionOver) }
        latest.noticeLapse()
        if scopes.isLast(ownerLeaves: !isNested) {
            // Release the original hold first. A concurrent downgrade then either fails or has already set `latest`.
            await release()
            await latest.release()
        }
        return result
    }

    /// Registers a nested scope on this hold. Returns `false` if the hold has ended or its last scope has finished.
    func join() -> Bool { isLive && scopes.join() }
}
