import ConclaveClient
import ConclaveSystem

/// Tracks whether a client has been connected without interruption since this object was created.
///
/// The absence of failed requests does not prove that, because a request made while disconnected waits for a
/// connection.
final class ConnectionMonitor: Sendable {
    private let loss = OneShot<Void>()
    private let task: Task<Void, Never>

    init(of client: ZooKeeperClient) {
        let first = client.state
        // Create the iterator now, so that it buffers every change of state even if the task starts late.
        var states = client.states.makeAsyncIterator()
        if !Self.isConnected(first) { loss.fire(()) }
        task = Task.detached(executorPreference: client.runtime.executor) { [loss] in
            while let state = await states.next(isolation: #isolation), Self.isConnected(state) {}
            loss.fire(())
        }
    }

    deinit { task.cancel() }

    var isUnbroken: Bool { loss.value == nil }

    private static func isConnected(_ state: SessionState) -> Bool {
        state == .connected || state == .reconnected || state == .readOnly
    }
}
