import ConclaveCore
import ConclaveSession
import Synchronization

extension PersistentWatch {
    fileprivate func takeUnread() throws(ZooKeeperError) -> [WatchEvent] {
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
    /// Takes the events that have come, and waits for no more. Those of every change that an answer has shown are among them.
    package func takeUnread(of watches: [PersistentWatch]) async throws(ZooKeeperError) -> [WatchEvent] {
        // The loop hands out an answer before the events that came with it.
        await withCheckedContinuation { waiter in runtime.submit { waiter.resume() } }
        var unread: [WatchEvent] = []
        for watch in watches { unread += try watch.takeUnread() }
        return unread
    }

    /// Differs from connection to connection. While it stays the same, persistent watches miss nothing.
    package var connectionNumber: UInt32 { driver.state.withLock { $0.machine.currentLink } }
}
