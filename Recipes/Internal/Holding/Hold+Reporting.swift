import ConclaveClient
import ConclaveCore

extension ZooKeeperError {
    /// Whether the error only reflects a cancellation, a lost connection or the end of the session. The client reports
    /// the last two itself, so a recipe need not repeat them.
    var isInterruption: Bool { code == .cancelled || code.isWorthReconnecting || isSessionOver }
}

extension Hold {
    /// Reports that background work for this hold has been given up, unless it was merely interrupted.
    func report(_ error: ZooKeeperError, _ consequence: String) {
        guard !error.isInterruption else { return }
        client.report(error, of: recipeTrace?.recipe ?? .lock, at: recipeTrace?.path ?? parent, consequence)
    }

    /// Runs a body of this hold, and reports it if it outlasts its cancellation.
    func reportingOverrun<R>(_ body: () async throws -> R) async throws -> R {
        guard let recipeTrace else { return try await body() }
        return try await OverrunWarning(recipe: recipeTrace.recipe, path: recipeTrace.path)
            .watch(on: client, body) { latest.loss == nil ? .caller : .loss }
    }

    /// Runs the body like ``scope(isNested:_:)``, for a recipe that competes again after a loss.
    ///
    /// An error of the body during a loss counts as a consequence of that loss. It is reported instead of thrown.
    ///
    /// - Returns: the body's result, or `nil` if the hold was lost and the task is not cancelled.
    func scopeUnlessLost<R>(_ body: () async throws -> R) async throws -> R? {
        var bodyError: (any Error)?
        do {
            return try await scope {
                do {
                    return try await body()
                } catch {
                    bodyError = error
                    throw error
                }
            }
        } catch {
            guard latest.loss != nil, !Task.isCancelled else { throw error }
            // A client that is being closed has cancelled the body on purpose.
            guard !client.scopes.isClosing else { return nil }
            if let cause = bodyError, !cause.isCancellation, let recipeTrace {
                client.report(
                    cause, of: recipeTrace.recipe, at: recipeTrace.path, "the work threw after the hold was lost")
            }
            return nil
        }
    }
}
