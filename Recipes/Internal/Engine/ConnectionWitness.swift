import ConclaveClient
import ConclaveSystem

/// Tells whether a client has had its connection without a break since this was made.
///
/// Failed requests do not tell that: one that is made without a connection waits for the next.
final class ConnectionWitness: Sendable {
    private let loss = OneShot<Void>()
    private let task: Task<Void, Never>

    init(of client: ZooKeeperClient) {
        let first = client.state
        // The iterator has every state from now on, however late the task begins.
        var states = client.states.makeAsyncIterator()
        if !Self.isConnected(first) { loss.fire(()) }
        task = Task.detached(executorPreference: client.runtime.executor) { [loss] in
            while let state = await states.next(), Self.isConnected(state) {}
            loss.fire(())
        }
    }

    deinit { task.cancel() }

    var isUnbroken: Bool { loss.value == nil }

    private static func isConnected(_ state: SessionState) -> Bool {
        state == .connected || state == .reconnected || state == .readOnly
    }
}
