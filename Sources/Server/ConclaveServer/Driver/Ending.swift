import ConclaveCore
import ConclaveSystem
import Synchronization

/// How a server ended, for everybody who waits for it.
final class Ending: Sendable {
    /// The error that ended it; `nil` if it was asked to.
    let outcome = OneShot<ZooKeeperError?>()
    private let isReleasing = Atomic(false)
    private let isReleased = OneShot<Void>()

    /// Runs the clean-up in whoever comes first; the others wait for it.
    func releaseOnce(_ body: @Sendable () async -> Void) async {
        guard !isReleasing.exchange(true, ordering: .relaxed) else { return await isReleased.outcome() }
        await body()
        isReleased.fire(())
    }
}
