import ConclaveCore
import ConclaveLibC
import Synchronization

extension Socket {
    /// Makes one recv(2) call, retrying if a signal interrupts it.
    package func receive(into buffer: UnsafeMutableRawBufferPointer) -> TransferResult {
        while true {
            let count = recv(descriptor.rawValue, buffer.baseAddress, buffer.count, 0)
            guard let result = TransferResult(count) else { continue }
            return result
        }
    }

    /// Receives up to `count` bytes and appends them to an array.
    package func receive(atMost count: Int, appendingTo bytes: inout [UInt8]) -> TransferResult {
        var result = TransferResult.wouldBlock
        bytes.append(atMost: count) { space in
            result = receive(into: space)
            return if case .bytes(let received) = result { received } else { 0 }
        }
        return result
    }

    /// Makes one send(2) call, retrying if a signal interrupts it. Never raises SIGPIPE. Any thread may call this, but
    /// the bytes of concurrent calls may interleave.
    package func send(_ bytes: UnsafeRawBufferPointer) -> TransferResult {
        while true {
            #if canImport(Darwin)
            let count = ConclaveLibC.send(descriptor.rawValue, bytes.baseAddress, bytes.count, 0)
            #else
            let count = ConclaveLibC.send(descriptor.rawValue, bytes.baseAddress, bytes.count, Int32(MSG_NOSIGNAL))
            #endif
            guard let result = TransferResult(count) else { continue }
            return result
        }
    }

    /// Sends as much of a span as one send(2) call accepts.
    package func send(_ bytes: Span<UInt8>) -> TransferResult { bytes.withUnsafeBytes { send($0) } }

    /// Sends the bytes from `offset` onwards with one send(2) call. The offset must be in `0...bytes.count`.
    package func send(_ bytes: [UInt8], from offset: Int) -> TransferResult {
        bytes.withUnsafeBytes { send(UnsafeRawBufferPointer(rebasing: $0[offset...])) }
    }

    /// Shuts down the sending direction, so that the peer sees the end of the stream. It is not an error if the peer
    /// has already disconnected.
    package func finishSending() { _ = shutdown(descriptor.rawValue, Int32(SHUT_WR)) }

    /// Closes a listening socket and frees its port immediately.
    ///
    /// A child process that is just starting has a copy of every descriptor until it calls exec. A plain close would
    /// leave the port in use until then.
    package func stopListening() {
        #if canImport(Darwin)
        // Darwin cannot shut down a listening socket, so wait until no child process is being started.
        Spawn.lock.withLock { _ in close() }
        #else
        _ = shutdown(descriptor.rawValue, Int32(SHUT_RDWR))
        close()
        #endif
    }

    /// Sets SO_LINGER to 0 and closes: the peer gets a reset, and what was not sent is dropped.
    package func reset() {
        var value = linger(l_onoff: 1, l_linger: 0)
        setsockopt(descriptor.rawValue, SOL_SOCKET, SO_LINGER, &value, socklen_t(MemoryLayout<linger>.size))
        close()
    }

    /// The address that the socket is bound to.
    package var localAddress: SocketAddress? {
        SocketAddress.filled { getsockname(descriptor.rawValue, $0, $1) }.address
    }

    /// The peer's address, or `nil` if the socket is not connected.
    package var peerAddress: SocketAddress? {
        SocketAddress.filled { getpeername(descriptor.rawValue, $0, $1) }.address
    }

    /// Sets TCP_NODELAY, so that small segments are sent without delay.
    package func setNoDelay(_ isOn: Bool = true) throws(SystemError) {
        try setOption(Self.tcpLevel, TCP_NODELAY, isOn ? 1 : 0, "TCP_NODELAY")
    }

    /// Makes the system drop the connection if sent data stays unacknowledged for this long, instead of after about 15
    /// minutes. On Linux (TCP_USER_TIMEOUT), this also applies while the peer's receive buffer is full.
    package func setDeliveryTimeout(milliseconds: Int32) throws(SystemError) {
        #if canImport(Darwin)
        try setOption(Self.tcpLevel, TCP_RXT_CONNDROPTIME, max(1, milliseconds / 1_000), "TCP_RXT_CONNDROPTIME")
        #else
        try setOption(Self.tcpLevel, TCP_USER_TIMEOUT, milliseconds, "TCP_USER_TIMEOUT")
        #endif
    }

    /// Enables TCP keepalive. The first probe is sent after `idleSeconds` of silence, and further probes every
    /// `intervalSeconds`. The connection is dropped after `count` unanswered probes.
    package func setKeepAlive(idleSeconds: Int32 = 60, intervalSeconds: Int32 = 10, count: Int32 = 6)
        throws(SystemError)
    {
        try setOption(SOL_SOCKET, SO_KEEPALIVE, 1, "SO_KEEPALIVE")
        #if canImport(Darwin)
        try setOption(Self.tcpLevel, TCP_KEEPALIVE, idleSeconds, "TCP_KEEPALIVE")
        #else
        try setOption(Self.tcpLevel, TCP_KEEPIDLE, idleSeconds, "TCP_KEEPIDLE")
        #endif
        try setOption(Self.tcpLevel, TCP_KEEPINTVL, intervalSeconds, "TCP_KEEPINTVL")
        try setOption(Self.tcpLevel, TCP_KEEPCNT, count, "TCP_KEEPCNT")
    }

    /// Sets an integer socket option. `name` appears in the error message.
    func setOption(_ level: Int32, _ option: Int32, _ value: Int32, _ name: StaticString) throws(SystemError) {
        var value = value
        let size = socklen_t(MemoryLayout<Int32>.size)
        guard setsockopt(descriptor.rawValue, level, option, &value, size) == 0 else {
            throw SystemError("setsockopt(\(name))")
        }
    }

    #if canImport(Glibc)
    private static var tcpLevel: Int32 { Int32(IPPROTO_TCP) }
    #else
    private static var tcpLevel: Int32 { IPPROTO_TCP }
    #endif
}
