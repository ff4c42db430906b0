import ConclaveCore
import ConclaveTransport
import Synchronization

/// The event loop that all clients in the process share. The first client starts it, and it never stops.
enum ClientLoop {
    private static let loop = Mutex<EventLoop?>(nil)

    static func shared() throws(ZooKeeperError) -> EventLoop {
        try loop.withLock { (loop) throws(ZooKeeperError) -> EventLoop in
            if let loop { return loop }
            let started = try EventLoop(name: "zookeeper")
            loop = started
            return started
        }
    }
}
