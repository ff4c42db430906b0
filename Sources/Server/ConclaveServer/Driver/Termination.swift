import ConclaveCore
import ConclaveSystem
import Synchronization

/// Lets any number of tasks wait for a server to terminate and release its resources.
final class Termination: Sendable {
    /// The error that terminated the server, or `nil` if it was stopped on request.
    let outcome = OneShot<ZooKeeperError?>()
    private let isReleasing = Atomic(false)
    private let isReleased = OneShot<Void>()

    /// Runs the cleanup `body` for the first caller only. Later callers wait until it has finished.
    func releaseOnce(_ body: @Sendable () async -> Void) async {
        guard !isReleasing.exchange(true, ordering: .relaxed) else { return await isReleased.outcome() }
        await body()
        isReleased.fire(())
    }
}
