import ConclaveClient
import ConclaveCore
import ConclaveSystem
import Synchronization

/// One replica of a user's service: a client with a network of its own, and the task that runs the service.
final class ServiceReplica: Sendable {
    private struct State {
        var task: Task<Void, Never>?
        var isRetired = false
        var hasCrashed = false
    }

    let number: Int
    let client: EnsembleClient
    let connection: TestConnection
    /// Fires when the service has ended and its client is closed.
    let end = OneShot<Void>()
    private let state = Mutex(State())

    init(
        _ number: Int, on ensemble: TestEnsemble, at points: PausePoints, options: ZooKeeperClient.Options
    ) throws(ZooKeeperError) {
        var options = options
        options.instruments = JoinedInstruments(
            ReplicaInstruments(points: points, replica: number), options.instruments ?? .silent)
        let connection = try TestConnection(ensemble.clock)
        (self.number, self.connection) = (number, connection)
        client = try EnsembleClient(connectingTo: ensemble.connectString, options: options) { connection.makeRuntime() }
    }

    var hasCrashed: Bool { state.withLock(\.hasCrashed) }

    /// Starts the service, and passes on an error that is not the result of stopping it.
    func start(
        _ service: @escaping @Sendable (EnsembleClient) async throws -> Void, at points: PausePoints,
        onError: @escaping @Sendable (any Error) -> Void
    ) {
        let task = Task { [self] in
            do {
                try await PausePoints.$caller.withValue((points, number, nil)) { try await service(client) }
            } catch {
                if !isExpected(error) { onError(error) }
            }
            // The tasks of a process end with it.
            points.crash(number)
            await client.close()
            end.fire(())
        }
        let isRetired = state.withLock { state in
            state.task = task
            return state.isRetired
        }
        if isRetired { task.cancel() }
    }

    /// Cancels the service. Returns `false` if it had been cancelled before.
    @discardableResult
    func retire(byCrash: Bool = false) -> Bool {
        let (task, wasRetired) = state.withLock { state in
            if byCrash { state.hasCrashed = true }
            return (state.task, exchange(&state.isRetired, with: true))
        }
        task?.cancel()
        return !wasRetired
    }

    private func isExpected(_ error: any Error) -> Bool {
        let (isRetired, hasCrashed) = state.withLock { ($0.isRetired, $0.hasCrashed) }
        // A replica can be cancelled before it has got over the loss of its session in an earlier freeze.
        let isLoss = (error as? ZooKeeperError).map { $0.code == .holdLost || $0.isUnavailable } ?? false
        return hasCrashed || isRetired && (error.isCancellation || isLoss)
    }
}
