import ConclaveCore
import Synchronization

/// Watches that a recipe sets only to save requests. They neither fail a call nor silence another watch.
package struct OptionalWatches: Sendable {
    /// Counts the requests for a persistent watch that have failed in a row.
    private final class Failures: SessionLocal {
        let count = Atomic(0)
    }

    /// The number of consecutive failures after which the client stops trying. One is not conclusive: servers before
    /// ZooKeeper 3.6 reject the request by closing the connection, which looks like an ordinary connection loss.
    private static let failureLimit = 3

    private let client: ZooKeeperClient

    package init(of client: ZooKeeperClient) { self.client = client }

    /// Whether the servers may support persistent watches. Apache's `WatchManagerOptimized` does not support them.
    package var areAvailable: Bool { client.locals[Failures.self].count.load(ordering: .relaxed) < Self.failureLimit }

    /// Sets a recursive watch that ends with the connection.
    ///
    /// - Returns: `nil` if the server refuses it for any reason, or if it could silence another watch of the session.
    package func watchRecursively(_ path: String) async throws(ZooKeeperError) -> PersistentWatch? {
        guard areAvailable else { return nil }
        let (driver, failures) = (client.driver, client.locals[Failures.self])
        let (outcome, watch) = await driver.addOptionalWatch(path, at: try driver.fullPath(path, for: "addWatch"))
        do throws(ZooKeeperError) {
            _ = try driver.body(outcome, "addWatch", path)
            failures.count.store(0, ordering: .relaxed)
            return watch
        } catch {
            if error.code == .cancelled || error.isSessionOver { throw error }
            if error.code != .noWatcher { failures.count.add(1, ordering: .relaxed) }
            if error.code.isWorthReconnecting { throw error }
            return nil
        }
    }
}
