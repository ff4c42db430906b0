import ConclaveCore
import ConclaveSession
import Synchronization

extension PersistentWatch {
    /// Calls the observer once there is an unread event or the watch has ended. It must be quick, for it may run on the client's
    /// loop. It takes the place of an earlier one.
    package func whenUnread(_ observer: @escaping @Sendable () -> Void) { events.whenUnread(observer) }

    /// Takes the events that have come, and waits for no more. Those of every change that an answer has shown are among them.
    package func takeUnread() throws(ZooKeeperError) -> [WatchEvent] {
        var unread: [WatchEvent] = []
        while true {
            switch events.nextIfThere() {
            case .event(let event): unread.append(event)
            case .cancelled, nil: return unread
            case .ended(let failure):
                throw ZooKeeperError(failure.code, path: path, message: "watch: \(failure.reason)")
            }
        }
    }
}

extension ZooKeeperClient {
    /// Differs from connection to connection. While it stays the same, persistent watches miss nothing.
    package var connectionNumber: UInt32 { driver.link.load(ordering: .acquiring) }
}
