#if !os(Linux)
import Synchronization
#endif

/// A port on 127.0.0.1 that stays reserved while this object lives, even when no server listens on it.
///
/// On Linux, a socket that is bound but never listens holds the port. Servers in this process and its children can
/// still listen there, because all use SO_REUSEADDR, but the kernel never assigns it as an ephemeral port.
///
/// On other systems a port can be bound only once. A listening socket holds the port there, and the first call of
/// ``listen(backlog:)`` returns that socket. After it is closed, another process could take the port.
package final class ReservedPort: Sendable {
    package let number: UInt16
    #if os(Linux)
    private let holder: Socket
    #else
    private let holder = Mutex<Socket?>(nil)
    #endif

    /// Reserves a port by binding it.
    ///
    /// - Parameter number: 0 lets the system choose.
    /// - Throws: `EADDRINUSE` if another socket listens on the port.
    package init(_ number: UInt16 = 0) throws(SystemError) {
        #if os(Linux)
        let socket = try Socket.bound(to: .loopback(port: number))
        #else
        let socket = try Socket.listen(on: .loopback(port: number))
        #endif
        guard let address = socket.localAddress else {
            socket.close()
            throw SystemError("getsockname")
        }
        self.number = address.port
        #if os(Linux)
        holder = socket
        #else
        holder.withLock { $0 = socket }
        #endif
    }

    /// Returns a socket that listens on the port. The caller owns it, and must call `stopListening()` on it
    /// before calling this again.
    package func listen(backlog: Int32 = 1024) throws(SystemError) -> Socket {
        #if !os(Linux)
        let held = holder.withLock { holder in
            defer { holder = nil }
            return holder
        }
        if let held { return held }
        #endif
        return try Socket.listen(on: .loopback(port: number), backlog: backlog)
    }

    /// Leaves the port without a listener, so that connections are refused and other code, such as a child process, can
    /// listen there. Only on Linux does the port stay reserved.
    package func lend() {
        #if !os(Linux)
        holder.withLock { holder in
            holder?.stopListening()
            holder = nil
        }
        #endif
    }

    deinit {
        #if os(Linux)
        holder.close()
        #else
        holder.withLock { $0?.stopListening() }
        #endif
    }
}
