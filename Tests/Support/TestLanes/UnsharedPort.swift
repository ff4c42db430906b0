import ConclaveSystem
import Synchronization

/// Hands out ports for servers that judge or count every connection.
///
/// A port that the system chooses may have belonged to a server that another test has stopped, whose client still tries
/// to reconnect. These ports lie below the range from which Linux and macOS choose, and each is handed out only once.
/// They also lie below the ports of `Tests/Interop`, which runs Swift tests beside its own servers.
package enum UnsharedPort {
    private static let range = UInt16(10_000)..<16_000
    /// The first port is random, so that other test processes begin elsewhere in the range.
    private static let next = Mutex(Int.random(in: 0..<range.count))

    /// Calls `listen` with one new port after another, until it succeeds. Another program may be using some of them.
    ///
    /// - Parameter count: how many consecutive ports `listen` may use, starting with the one that it is given.
    package static func take<Listener>(count: Int = 1, _ listen: (UInt16) throws -> Listener) throws -> Listener {
        for _ in 0..<100 {
            // Only the last error is reported.
            if let listener = try? listen(firstOfNext(count)) { return listener }
        }
        return try listen(firstOfNext(count))
    }

    /// Returns a port on which nothing listens, for a server's configuration.
    package static func unused() throws -> Int {
        try take { port in
            try Socket.bound(to: .any(port: port)).close()
            return Int(port)
        }
    }

    private static func firstOfNext(_ count: Int) -> UInt16 {
        next.withLock { offset in
            if offset + count > range.count { offset = 0 }
            defer { offset += count }
            return range.lowerBound + UInt16(offset)
        }
    }
}
