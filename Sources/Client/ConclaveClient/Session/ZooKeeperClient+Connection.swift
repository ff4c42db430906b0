import ConclaveCore
import ConclaveSystem

extension ZooKeeperClient {
    /// Whether the servers are known to be unreachable, because the connection is lost or a new session has tried every
    /// server without success.
    package var lacksConnection: Bool { driver.lacksConnection }

    /// Returns an `unreachable` error that says why the servers cannot serve this session now, or `nil` if they can as
    /// far as the client knows.
    ///
    /// - Parameter patience: how long a connected server may leave requests unanswered without counting as frozen.
    package func outage(patience: Duration) -> ZooKeeperError? {
        driver.outageReason(patience: patience).map { ZooKeeperError(.unreachable, message: $0) }
    }

    /// Returns when ``lacksConnection`` is true.
    package func untilDisconnected() async throws(CancellationError) { try await driver.outage.wait() }

    /// Waits until the client is connected. Returns `false` if the session ends or the task is cancelled first.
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

    /// Waits until the client is connected. Throws if the session ends or the task is cancelled first.
    ///
    /// - Parameters:
    ///   - path: the recipe's path, which is included in the error.
    ///   - readsSuffice: whether to accept a read-only server.
    package func awaitConnection(for path: String, readsSuffice: Bool = false) async throws(ZooKeeperError) {
        guard !(await isConnectedAgain(readsSuffice: readsSuffice)) else { return }
        if Task.isCancelled { throw ZooKeeperError(.cancelled, path: path) }
        throw driver.overError(attempted: "wait for a connection", path: path)
    }
}
