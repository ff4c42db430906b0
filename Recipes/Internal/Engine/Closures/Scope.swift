import ConclaveCore
import ConclaveSystem

/// Runs a body in a child task, and cancels it when a condition occurs, such as the loss of a lock.
enum Scope {
    /// Runs `body` and returns its result. The call always waits for the body to end.
    ///
    /// - Parameters:
    ///   - body: keeps the caller's isolation. It can be cancelled even while it keeps its actor busy.
    ///   - isLost: runs concurrently, and returns `true` to cancel the body. It is cancelled when the body ends.
    ///   - companion: runs concurrently, and is cancelled when the body ends or is cancelled.
    static func run<R, Failure: Error>(
        _ body: () async throws(Failure) -> R,
        until isLost: @escaping @Sendable () async throws(CancellationError) -> Bool,
        beside companion: (@Sendable () async -> Void)? = nil
    ) async -> Result<R, Failure> {
        await BorrowedClosure.lend(body) { body in
            // Each child task returns whether to cancel the other tasks.
            await withTaskGroup(of: Bool.self) { group in
                group.addTask {
                    await body.run()
                    return true
                }
                // `isLost` throws only when it is cancelled, which is not a loss.
                group.addTask { (try? await isLost()) ?? false }
                if let companion {
                    group.addTask {
                        await companion()
                        return false
                    }
                }
                for await isOver in group where isOver { group.cancelAll() }
            }
        }
    }
}

extension ZooKeeperError {
    /// Returns the error for a call that is interrupted or refused because its client is closing.
    static func closing(at path: String, underlying: (any Error)? = nil) -> ZooKeeperError {
        ZooKeeperError(.closed, path: path, message: "the client is being closed", underlying: underlying)
    }
}

extension Result where Failure == any Error {
    /// The error of a failed body, or `nil` for a `CancellationError`, which would not help to explain a failure.
    var cause: (any Error)? {
        guard case .failure(let error) = self, !(error is CancellationError) else { return nil }
        return error
    }
}
