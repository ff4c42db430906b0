// swift-service-lifecycle: a client as a service of a ServiceGroup.
import Recipes
import ServiceLifecycle

extension EnsembleClient: @retroactive Service {
    /// Keeps a session; a graceful shutdown closes it. Name it first in the group: the first service ends last.
    public func run() async throws { try await run(until: gracefulShutdown) }
}
