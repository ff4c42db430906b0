import CConclavePlatform
import ConclaveLibC

/// A stream socket that is non-blocking, is closed on exec, and never raises SIGPIPE. The value does not own the
/// descriptor.
package struct Socket: Hashable, Sendable {
    package let descriptor: FileDescriptor

    @inlinable
    package init(_ descriptor: FileDescriptor) { self.descriptor = descriptor }

    /// The state of a connection attempt.
    package enum ConnectProgress: Equatable, Sendable {
        case connected
        /// Wait until the socket is writable, then call ``finishConnecting()``.
        case inProgress
    }

    /// The result of one accept(2) call.
    package enum AcceptResult: Equatable, Sendable {
        /// A new non-blocking connection and its peer's address, which is `nil` only for Unix domain sockets.
        case accepted(Socket, from: SocketAddress?)
        /// No connection is waiting.
        case wouldBlock
        /// The connection was given up by its peer before it could be accepted: try again.
        case aborted
        case failed(Errno)
    }

    /// Creates a TCP socket.
    package static func stream(_ family: SocketAddress.Family) throws(SystemError) -> Socket {
        let domain = family == .ipv4 ? AF_INET : AF_INET6
        #if canImport(Darwin)
        let number = FileDescriptor.openClosedOnExec { $0[0] = socket(domain, SOCK_STREAM, 0) }[0]
        #elseif canImport(Glibc)
        let type = Int32(SOCK_STREAM.rawValue) | Int32(SOCK_NONBLOCK.rawValue) | Int32(SOCK_CLOEXEC.rawValue)
        let number = socket(domain, type, 0)
        #else
        let number = socket(domain, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0)
        #endif
        guard number >= 0 else { throw SystemError("socket") }
        let made = Socket(FileDescriptor(rawValue: number))
        #if canImport(Darwin)
        try made.prepareOnDarwin()
        #endif
        return made
    }

    /// socketpair(2): two connected local stream sockets.
    package static func pair() throws(SystemError) -> (Socket, Socket) {
        #if canImport(Darwin)
        let type = SOCK_STREAM
        #elseif canImport(Glibc)
        let type = Int32(SOCK_STREAM.rawValue) | Int32(SOCK_NONBLOCK.rawValue) | Int32(SOCK_CLOEXEC.rawValue)
        #else
        let type = SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC
        #endif
        let ends = FileDescriptor.openClosedOnExec { _ = socketpair(AF_UNIX, type, 0, &$0) }
        guard ends[0] >= 0 else { throw SystemError("socketpair") }
        let pair = (Socket(FileDescriptor(rawValue: ends[0])), Socket(FileDescriptor(rawValue: ends[1])))
        #if canImport(Darwin)
        try pair.0.prepareOnDarwin()
        try pair.1.prepareOnDarwin()
        #endif
        return pair
    }

    /// Creates a socket and binds it, even if the address has connections in TIME_WAIT. Port 0 lets the system choose.
    ///
    /// - Parameter onlyIPv6: whether a listener on `[::]` accepts only IPv6 connections.
    package static func bound(to address: SocketAddress, onlyIPv6: Bool = false) throws(SystemError) -> Socket {
        let made = try stream(address.family)
        do throws(SystemError) {
            try made.setOption(SOL_SOCKET, SO_REUSEADDR, 1, "SO_REUSEADDR")
            if address.family == .ipv6 {
                try made.setOption(ipv6Level, IPV6_V6ONLY, onlyIPv6 ? 1 : 0, "IPV6_V6ONLY")
            }
            let number = made.descriptor.rawValue
            guard address.withSystemAddress({ bind(number, $0, $1) }) == 0 else {
                throw SystemError("bind \(address)")
            }
            return made
        } catch {
            made.close()
            throw error
        }
    }

    /// Creates a socket with ``bound(to:onlyIPv6:)`` and listens on it.
    ///
    /// - Parameter backlog: how many connections may wait to be accepted. The system caps this at its own limit.
    package static func listen(
        on address: SocketAddress, backlog: Int32 = 1024, onlyIPv6: Bool = false
    ) throws(SystemError) -> Socket {
        #if canImport(Darwin)
        try requireNoListener(overlapping: address, onlyIPv6: onlyIPv6)
        #endif
        let made = try bound(to: address, onlyIPv6: onlyIPv6)
        guard systemListen(made.descriptor.rawValue, backlog) == 0 else {
            let error = SystemError("listen \(address)")
            made.close()
            throw error
        }
        return made
    }

    /// Starts connecting without blocking.
    package func connect(to address: SocketAddress) throws(SystemError) -> ConnectProgress {
        let number = descriptor.rawValue
        guard address.withSystemAddress({ systemConnect(number, $0, $1) }) != 0 else { return .connected }
        switch Errno.current {
        // An interrupted connect continues in the background.
        case .inProgress, .interrupted: return .inProgress
        case let errno: throw SystemError("connect \(address)", errno: errno)
        }
    }

    /// Checks the result of a connection attempt once the socket is writable. Throws the error that a blocking connect
    /// would have returned.
    package func finishConnecting() throws(SystemError) {
        let errno = pendingError
        guard errno.rawValue == 0 else { throw SystemError("connect", errno: errno) }
    }

    /// The socket's pending error (SO_ERROR), or 0 if there is none. Reading this property clears the error.
    package var pendingError: Errno {
        var value: Int32 = 0
        var length = socklen_t(MemoryLayout<Int32>.size)
        guard getsockopt(descriptor.rawValue, SOL_SOCKET, SO_ERROR, &value, &length) == 0 else { return .current }
        return Errno(rawValue: value)
    }

    /// Accepts at most one waiting connection.
    package func accept() -> AcceptResult {
        let number = descriptor.rawValue
        while true {
            #if canImport(Darwin)
            let (accepted, address) = SocketAddress.filled { address, length in
                // Tests use blocking listeners, which must not wait for a client with the spawn lock held.
                guard fcntl(number, F_GETFL) & O_NONBLOCK != 0 else {
                    return ConclaveLibC.accept(number, address, length)
                }
                return FileDescriptor.openClosedOnExec { $0[0] = ConclaveLibC.accept(number, address, length) }[0]
            }
            #else
            let (accepted, address) = SocketAddress.filled { conclave_accept(number, $0, $1) }
            #endif
            if accepted >= 0 {
                let made = Socket(FileDescriptor(rawValue: accepted))
                #if canImport(Darwin)
                do { try made.prepareOnDarwin() } catch { return .aborted }
                #endif
                return .accepted(made, from: address)
            }
            switch errno {
            case EINTR: continue
            case EAGAIN: return .wouldBlock
            // accept(2) passes on network errors that affect only the new connection, not the listener.
            case ECONNABORTED, EPROTO, ENETDOWN, ENETUNREACH, EHOSTDOWN, EHOSTUNREACH, ENOPROTOOPT, EPERM, ETIMEDOUT:
                return .aborted
            case let number: return .failed(Errno(rawValue: number))
            }
        }
    }

    package func close() { descriptor.close() }

    #if canImport(Darwin)
    /// Makes a new socket non-blocking, closed on exec and free of SIGPIPE, which Linux does with flags to its system
    /// calls. Closes the socket on failure.
    private func prepareOnDarwin() throws(SystemError) {
        do throws(SystemError) {
            try descriptor.setNonBlocking()
            try descriptor.setCloseOnExec()
            try setOption(SOL_SOCKET, SO_NOSIGPIPE, 1, "SO_NOSIGPIPE")
        } catch {
            close()
            throw error
        }
    }
    #endif
}

// The system's functions under names that the methods of Socket do not hide.
private func systemListen(_ descriptor: Int32, _ backlog: Int32) -> Int32 { listen(descriptor, backlog) }
private func systemConnect(_ descriptor: Int32, _ address: UnsafePointer<sockaddr>, _ length: socklen_t) -> Int32 {
    connect(descriptor, address, length)
}

#if canImport(Glibc)
private let ipv6Level = Int32(IPPROTO_IPV6)
#else
private let ipv6Level = IPPROTO_IPV6
#endif
