import ConclaveClient
import ConclaveCore

extension Hold {
    /// Runs `body`, which competes for a hold, in an ``Attempt``, and reports the wait to the client's instruments. If
    /// the session expires, a blocking attempt starts again on an `EnsembleClient`'s next session. A `ZooKeeperClient`
    /// has only one session, so with it the attempt throws `sessionExpired`.
    ///
    /// The body must wait for any ``PendingCleanup`` at the parents of its nodes.
    ///
    /// - Parameters:
    ///   - recipe: the recipe's name in the instruments, or `nil` for an internal hold that is not reported.
    ///   - limitedPaths: the paths at which a blocking call counts towards the client's `WaiterLimit`. Elections and
    ///     the locks inside other recipes have none.
    static func acquire(
        _ recipe: RecipeLabel?, from sessions: any SessionSource, at path: String, acl: [ACL], by deadline: Deadline,
        _ patience: BlockingMode, countingAt limitedPaths: @autoclosure () -> [String],
        _ body: @escaping @Sendable (Attempt) async throws(ZooKeeperError) -> Hold?
    ) async throws(ZooKeeperError) -> Hold? {
        let client = sessions.session
        guard !client.scopes.isClosing else { throw .closing(at: path) }
        let recipeTrace = recipe.flatMap { RecipeTrace($0, at: path, by: client) }
        do throws(ZooKeeperError) {
            let limit = patience == .wait ? client.waiterLimit : nil
            // The calls that fill the limit may be waiting for the caller's own hold, so a nested call is exempt.
            let paths = limit == nil ? [] : limitedPaths().filter { !TaskHolds.holdsLock(at: $0, of: client) }
            try limit?.enter(paths)
            defer { limit?.leave(paths) }
            guard let recipeTrace else {
                return try await Attempt.run(
                    sessions, at: path, acl: acl, by: deadline, patience: patience, afterLoss: .restarts, body)
            }
            let hold = try await client.within(RecipeStep(.wait, of: recipeTrace.recipe, at: path)) {
                () async throws(ZooKeeperError) -> Hold? in
                try await Attempt.run(
                    sessions, at: path, acl: acl, by: deadline, patience: patience, afterLoss: .restarts,
                    recipeTrace: recipeTrace, body)
            }
            if hold == nil { recipeTrace.record(.gaveUp, since: recipeTrace.start, reason: "others hold", to: client) }
            return hold
        } catch {
            guard let recipeTrace else { throw error }
            recipeTrace.record(.gaveUp, since: recipeTrace.start, reason: error.message, to: client)
            TimeoutWarning.check(
                error, of: recipeTrace.recipe, at: path, client,
                causes: "either a holder is slow, or too many calls arrive"
                    + (limitedPaths().isEmpty ? "" : ", which the client's option maximumWaitersPerPath can limit"))
            throw error
        }
    }
}
