import ConclaveCore
import ConclaveSession
import Synchronization

extension PersistentWatch {
    /// Calls the observer once, as soon as there is an unread event or the watch has ended. This replaces any earlier
    /// observer. The observer must return quickly, because it may run on the client's event loop.
    package func whenUnread(_ observer: @escaping @Sendable () -> Void) { events.whenUnread(observer) }

    /// Removes and returns the buffered events without waiting. If a reply has already shown a change, the event for
    /// that change has arrived too.
    package func takeUnread() throws(ZooKeeperError) -> [WatchEvent] {
        var unread: [WatchEvent] = []
        while true {
            switch events.poll() {
            case .event(let event): unread.append(event)
            case .cancelled, nil: return unread
            case .ended(let failure):
                throw ZooKeeperError(failure.code, path: path, message: "watch: \(failure.reason)")
            }
        }
    }
}

extension ZooKeeperClient {
    /// A number that changes with each connection. As long as it is unchanged, persistent watches have missed no
    /// events.
    package var connectionNumber: UInt32 { driver.link.load(ordering: .acquiring) }
}
