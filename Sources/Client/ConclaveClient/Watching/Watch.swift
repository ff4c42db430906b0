public import ConclaveCore
import ConclaveSession
import ConclaveSystem

/// The reason why a watch has ended and will deliver no more events.
struct WatchFailure: Error {
    let code: ZooKeeperError.Code
    let reason: String
}

/// A promise for the event or failure of a one-shot watch.
typealias WatchCell = OneShot<Result<WatchEvent, WatchFailure>>

/// A one-shot watch. It reports one change, survives reconnects, and is removed when this object is released.
public final class Watch: Sendable {
    /// The path that is watched.
    public let path: String
    private let driver: SessionDriver
    private let id: WatcherID
    private let cell: WatchCell

    init(path: String, driver: SessionDriver, id: WatcherID, cell: WatchCell) {
        self.path = path
        self.driver = driver
        self.id = id
        self.cell = cell
    }

    deinit {
        if cell.value == nil { driver.drop(id) }
    }

    /// The event that triggered the watch, or `nil` if the watch has not fired. If the watch has ended without an
    /// event, ``fired()`` throws the reason.
    public var event: WatchEvent? { try? cell.value?.get() }

    /// Waits for the change. Any number of tasks may call this, even after the watch has fired, and all get the same
    /// event.
    ///
    /// - Throws: `cancelled` if the calling task is cancelled (the watch stays armed), `sessionExpired`, `closed`,
    ///   `authenticationFailed` when the session ends first, `noWatcher` if the watch was removed.
    public func fired() async throws(ZooKeeperError) -> WatchEvent {
        // The wait throws only when the task is cancelled.
        guard let result = try? await cell.wait() else {
            throw ZooKeeperError(
                .cancelled, path: path, message: "watch: the task was cancelled, the watch stays armed")
        }
        switch result {
        case .success(let event): return event
        case .failure(let failure):
            throw ZooKeeperError(failure.code, path: path, message: "watch: \(failure.reason)")
        }
    }

    /// Calls the observer once ``fired()`` would return or throw, which lets a caller wait for any of many watches. The
    /// observer must return quickly, because it may run on the client's event loop.
    package func whenSettled(_ observer: @escaping @Sendable () -> Void) { cell.observe(observer) }
}
