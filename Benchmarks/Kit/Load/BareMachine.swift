import ConclaveSystem
import Foundation

/// Blocking sockets and flushes with nothing around them, for measuring what the machine itself allows.
package enum BareMachine {
    /// Returns both ends of a blocking TCP connection on loopback, without Nagle's delay. The caller closes them.
    package static func connection() throws -> (near: Int32, far: Int32) {
        let listener = try Socket.listen(on: .loopback(port: 0))
        defer { listener.close() }
        guard let address = listener.localAddress else { throw LoadError("a socket on loopback has no address") }
        let near = try Socket.stream(.ipv4)
        _ = try near.connect(to: address)
        try listener.descriptor.setNonBlocking(false)
        guard case .accepted(let far, _) = listener.accept() else {
            near.close()
            throw LoadError("a connection on loopback was not accepted")
        }
        for socket in [near, far] {
            try socket.descriptor.setNonBlocking(false)
            var on: Int32 = 1
            setsockopt(
                socket.descriptor.rawValue, Int32(IPPROTO_TCP), TCP_NODELAY, &on, socklen_t(MemoryLayout<Int32>.size))
        }
        return (near.descriptor.rawValue, far.descriptor.rawValue)
    }

    /// Flushes a file to the drive as the servers do, and returns the name of the call, or `nil` if it failed.
    @discardableResult
    package static func flush(_ file: Int32) -> String? {
        #if canImport(Darwin)
        // Some file systems refuse F_FULLFSYNC, and the servers then use fsync(2) too.
        fcntl(file, F_FULLFSYNC) == 0 ? "F_FULLFSYNC" : fsync(file) == 0 ? "fsync" : nil
        #else
        fdatasync(file) == 0 ? "fdatasync" : nil
        #endif
    }
}
