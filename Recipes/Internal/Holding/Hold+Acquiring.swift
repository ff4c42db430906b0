import ConclaveClient
import ConclaveCore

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
}
