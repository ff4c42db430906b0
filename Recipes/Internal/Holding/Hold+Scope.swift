import ConclaveClient
import ConclaveCore
import ConclaveSystem

extension Hold {
    /// Competes for a hold, on one session after the other if it waits, and tells the instruments of it.
    ///
    /// - Parameter recipe: what they call it; `nil` for a hold that only serves another recipe.
    static func acquire(
        _ recipe: String?, from sessions: any SessionSource, at path: String, acl: [ACL], by deadline: Deadline,
        _ patience: AttemptPatience, _ body: @escaping @Sendable (Attempt) async throws(ZooKeeperError) -> Hold?
    ) async throws(ZooKeeperError) -> Hold? {
        let client = sessions.session
        guard !client.scopes.isClosing else { throw .closing(at: path) }
        guard let recipe, let recipeTrace = RecipeTrace(recipe, at: path, by: client) else {
            return try await Attempt.run(
                sessions, at: path, acl: acl, by: deadline, patience: patience, afterLoss: .beginsAnew, body)
        }
        do throws(ZooKeeperError) {
            let hold = try await client.within(RecipeStep(.wait, of: recipe, at: path)) {
                () async throws(ZooKeeperError) -> Hold? in
                try await Attempt.run(
                    sessions, at: path, acl: acl, by: deadline, patience: patience, afterLoss: .beginsAnew,
                    recipeTrace: recipeTrace, body)
            }
            if hold == nil { recipeTrace.record(.gaveUp, since: recipeTrace.start, reason: "others hold", to: client) }
            return hold
        } catch {
            recipeTrace.record(.gaveUp, since: recipeTrace.start, reason: error.message, to: client)
            throw error
        }
    }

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
