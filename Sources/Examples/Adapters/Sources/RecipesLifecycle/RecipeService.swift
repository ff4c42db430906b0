// swift-service-lifecycle: runs a client and its recipes in a ServiceGroup.
import Logging
import Recipes
import ServiceLifecycle

/// Runs all long-running calls of a program as one service, so that a graceful shutdown reaches them at once.
///
/// A `ServiceGroup` stops its services one after another. If each recipe were a service, the recipes that wait for
/// their turn would go on taking jobs.
public nonisolated struct RecipeService: Service {
    private var calls: [@Sendable () async throws -> Void] = []

    /// Creates a service without any calls.
    public init() {}

    /// Adds a call that returns after a graceful shutdown, such as `consume(until: gracefulShutdown)`.
    public mutating func add(_ call: @escaping @Sendable () async throws -> Void) { calls.append(call) }

    /// Runs the calls until a graceful shutdown, and then waits until all have ended.
    ///
    /// A call that returns or throws before the shutdown cancels the others, and ends the service in the same way.
    /// During the shutdown, an error is only logged, so that the other calls can finish their work. Many libraries
    /// answer a cancellation with an error of their own.
    public func run() async throws {
        try await withThrowingTaskGroup { group in
            for call in calls { group.addTask { try await call() } }
            while let result = await group.nextResult() {
                guard Task.isShuttingDownGracefully else {
                    group.cancelAll()
                    return try result.get()
                }
                if case .failure(let error) = result, !(error is CancellationError) {
                    Logger(label: "conclave").warning("a call has failed at shutdown", metadata: ["error": "\(error)"])
                }
            }
        }
    }
}

nonisolated extension EnsembleClient: @retroactive Service {
    /// Closes the client at a graceful shutdown. List it first in the group, so that it stops after its recipes.
    public func run() async throws { try await run(until: gracefulShutdown) }
}
