public import ConclaveCore
import ConclaveSession

/// An ordered asynchronous sequence of the events for one path, or for a path and all its descendants.
///
/// The sequence throws when the session ends (`sessionExpired`, `closed`, `authenticationFailed`), when the watch is
/// removed (`noWatcher`), or when unread events exceed ``ZooKeeperClient/Options/maximumUnreadEventBytes``
/// (`throttled`). Buffered events are delivered before the error. If the reading task is cancelled, the sequence ends
/// without an error.
///
/// Releasing this object removes the watch from the server. Several tasks may read concurrently, and each event goes to
/// only one of them.
public final class PersistentWatch: AsyncSequence, Sendable {
    /// The path that is watched.
    public let path: String
    private let driver: SessionDriver
    private let id: WatcherID
    let events: EventQueue

    init(path: String, driver: SessionDriver, id: WatcherID, events: EventQueue) {
        self.path = path
        self.driver = driver
        self.id = id
        self.events = events
    }

    deinit {
        if events.isOpen { driver.drop(id) }
    }

    /// Returns an iterator, which first delivers any events that are already buffered. The watch stays active for as
    /// long as the iterator exists.
    public func makeAsyncIterator() -> some AsyncIteratorProtocol<WatchEvent, ZooKeeperError> { Iterator(watch: self) }

    private struct Iterator: AsyncIteratorProtocol {
        let watch: PersistentWatch

        func next(isolation actor: isolated (any Actor)?) async throws(ZooKeeperError) -> WatchEvent? {
            try await watch.next()
        }
    }

    nonisolated(nonsending) private func next() async throws(ZooKeeperError) -> WatchEvent? {
        switch await events.next() {
        case .event(let event): return event
        case .cancelled: return nil
        case .ended(let failure):
            throw ZooKeeperError(failure.code, path: path, message: "watch: \(failure.reason)")
        }
    }
}
