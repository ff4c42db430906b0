import ConclaveCore
import ConclaveSystem

/// Runs a body in a child task that ends early when something is lost.
enum Scope {
    /// - Parameters:
    ///   - body: keeps its isolation; it is cancelled also while it keeps its actor busy.
    ///   - isLost: returns when there is nothing more to wait for, and whether that is a loss; cancelled when the body
    ///     has ended.
    ///   - companion: runs beside the body and is cancelled with it.
    static func run<R, Failure: Error>(
        _ body: () async throws(Failure) -> R,
        until isLost: @escaping @Sendable () async throws(CancellationError) -> Bool,
        beside companion: (@Sendable () async -> Void)? = nil
    ) async -> Result<R, Failure> {
        await LentBody.lend(body) { body in
            // Each task says whether the others are to be cancelled.
            await withTaskGroup(of: Bool.self) { group in
                group.addTask {
                    await body.run()
                    return true
                }
                // Throws only when cancelled, because the body has ended.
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
    /// Why something ends, or does not begin, while its client is being closed.
    static func closing(at path: String, underlying: (any Error)? = nil) -> ZooKeeperError {
        ZooKeeperError(.closed, path: path, message: "the client is being closed", underlying: underlying)
    }
}

extension Result where Failure == any Error {
    /// What a body has thrown by itself; that it was cancelled explains nothing.
    var cause: (any Error)? {
        guard case .failure(let error) = self, !(error is CancellationError) else { return nil }
        return error
    }
}
