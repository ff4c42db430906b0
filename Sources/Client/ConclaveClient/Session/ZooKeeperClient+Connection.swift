import ConclaveCore
import ConclaveSystem

extension ZooKeeperClient {
    /// Whether the servers are known to be away: the connection is lost, or a new session has asked each server in vain.
    package var lacksConnection: Bool { driver.lacksConnection }

    /// Returns when ``lacksConnection`` is true.
    package func untilDisconnected() async throws(CancellationError) { try await driver.outage.wait() }

    /// Waits until requests can be answered; `false` when the session is over or the task was cancelled.
    ///
    /// - Parameter readsSuffice: whether to accept a read-only server.
    package func isConnectedAgain(readsSuffice: Bool = false) async -> Bool {
        for await state in states {
            switch state {
            case .connected, .reconnected: return true
            case .readOnly where readsSuffice: return true
            case .expired, .closed, .authenticationFailed: return false
            case .connecting, .readOnly, .suspended: continue
            }
        }
        return false
    }

    /// Returns when requests can be answered; throws when the session is over or the task was cancelled.
    ///
    /// - Parameters:
    ///   - path: of the recipe, for the error.
    ///   - readsSuffice: whether to accept a read-only server.
    package func awaitConnection(for path: String, readsSuffice: Bool = false) async throws(ZooKeeperError) {
        guard !(await isConnectedAgain(readsSuffice: readsSuffice)) else { return }
        if Task.isCancelled { throw ZooKeeperError(.cancelled, path: path) }
        throw driver.overError(attempted: "wait for a connection", path: path)
    }
}
