import CConclavePlatform
import ConclaveLibC

/// An open file, socket or pipe of this process: the plain number, without ownership.
///
/// Whoever opened it closes it, once. Everything made here is closed on exec.
package struct FileDescriptor: RawRepresentable, Hashable, Sendable {
    package let rawValue: Int32

    @inlinable
    package init(rawValue: Int32) { self.rawValue = rawValue }

    package static let standardInput = FileDescriptor(rawValue: 0)
    package static let standardOutput = FileDescriptor(rawValue: 1)
    package static let standardError = FileDescriptor(rawValue: 2)

    /// close(2). An interrupted close is not repeated: the number is free already on Linux and may be somebody else's.
    package func close() { _ = systemClose(rawValue) }

    /// read(2), once, repeated when interrupted.
    package func read(into buffer: UnsafeMutableRawBufferPointer) -> TransferResult {
        while true {
            let count = ConclaveLibC.read(rawValue, buffer.baseAddress, buffer.count)
            guard let result = TransferResult(count) else { continue }
            return result
        }
    }

    /// write(2), once, repeated when interrupted. A pipe without a reader raises SIGPIPE; see
    /// ``Signals/ignoreBrokenPipe()``.
    package func write(_ bytes: UnsafeRawBufferPointer) -> TransferResult {
        while true {
            let count = ConclaveLibC.write(rawValue, bytes.baseAddress, bytes.count)
            guard let result = TransferResult(count) else { continue }
            return result
        }
    }

    /// write(2) until everything is written. Blocks, also if the descriptor does not.
    package func writeAll(_ bytes: some Collection<UInt8>) throws(SystemError) {
        let whole = Array(bytes)
        var sent = 0
        while sent < whole.count {
            let result = whole.withUnsafeBytes { write(UnsafeRawBufferPointer(rebasing: $0[sent...])) }
            switch result {
            case .bytes(let count): sent += count
            case .wouldBlock: try wait(for: POLLOUT)
            case .failed(let errno): throw SystemError("write", errno: errno)
            }
        }
    }

    /// read(2) of at most so many bytes; none at the end. Blocks, also if the descriptor does not.
    package func readSome(upTo limit: Int) throws(SystemError) -> [UInt8] {
        var buffer = [UInt8](repeating: 0, count: limit)
        while true {
            switch buffer.withUnsafeMutableBytes({ read(into: $0) }) {
            case .bytes(let count): return Array(buffer[..<count])
            case .wouldBlock: try wait(for: POLLIN)
            case .failed(let errno): throw SystemError("read", errno: errno)
            }
        }
    }

    /// Throws what closing would report, and leaves it open. NFS tells of a full disk no sooner; see close(2).
    package func checkWrites() throws(SystemError) {
        let copy = fcntl(rawValue, F_DUPFD_CLOEXEC, 0)
        guard copy >= 0, systemClose(copy) != 0, errno != EINTR else { return }
        throw SystemError("close")
    }

    /// poll(2). O_NONBLOCK is left alone, because other processes may share it.
    private func wait(for event: Int32) throws(SystemError) {
        var entry = pollfd(fd: rawValue, events: Int16(event), revents: 0)
        guard poll(&entry, 1, -1) >= 0 || errno == EINTR else { throw SystemError("poll") }
    }

    /// fcntl(F_SETFL): switches O_NONBLOCK.
    package func setNonBlocking(_ isOn: Bool = true) throws(SystemError) {
        let flags = fcntl(rawValue, F_GETFL)
        guard flags >= 0 else { throw SystemError("fcntl(F_GETFL)") }
        guard fcntl(rawValue, F_SETFL, isOn ? flags | O_NONBLOCK : flags & ~O_NONBLOCK) >= 0 else {
            throw SystemError("fcntl(F_SETFL)")
        }
    }

    /// fcntl(F_SETFD, FD_CLOEXEC).
    package func setCloseOnExec() throws(SystemError) {
        guard fcntl(rawValue, F_SETFD, FD_CLOEXEC) >= 0 else { throw SystemError("fcntl(F_SETFD)") }
    }

    /// Whether this one, just opened, is among the last ones that the process may have.
    ///
    /// The system gives out the lowest free number: all below it are taken, so fewer than `count` are left if it lies among the
    /// highest `count`.
    package func isAmongLast(_ count: Int) -> Bool {
        guard count > 0, let limit = ProcessStatistics.descriptorLimits()?.soft else { return false }
        return Int(rawValue) >= limit - min(count, limit)
    }

    /// isatty(3).
    package var isTerminal: Bool { isatty(rawValue) == 1 }

    /// open(2) of /dev/null: a number to give up when there are no others left.
    package static func reserve() throws(SystemError) -> FileDescriptor {
        let number = open("/dev/null", O_RDONLY | O_CLOEXEC)
        guard number >= 0 else { throw SystemError("open /dev/null") }
        return FileDescriptor(rawValue: number)
    }

    /// Opens what is missing of the standard input, output and error (`command <&-`): else the next files and sockets
    /// would get these numbers, and what is written for people would go there.
    ///
    /// They are opened the wrong way round, so that using them fails as it would have.
    package static func holdStandard() {
        for standard in [standardInput, standardOutput, standardError] where fcntl(standard.rawValue, F_GETFD) < 0 {
            _ = open("/dev/null", (standard == standardInput ? O_WRONLY : O_RDONLY) | O_CLOEXEC)
        }
    }

    /// pipe(2), both ends non-blocking and closed on exec.
    package static func pipe() throws(SystemError) -> (read: FileDescriptor, write: FileDescriptor) {
        var ends: (Int32, Int32) = (-1, -1)
        let result = withUnsafeMutableBytes(of: &ends) { raw in
            // A tuple of two Int32 has the layout of the array that pipe(2) fills.
            raw.withMemoryRebound(to: Int32.self) { systemPipe($0.baseAddress!) }
        }
        guard result == 0 else { throw SystemError("pipe") }
        let pair = (read: FileDescriptor(rawValue: ends.0), write: FileDescriptor(rawValue: ends.1))
        do throws(SystemError) {
            for end in [pair.read, pair.write] {
                try end.setNonBlocking()
                try end.setCloseOnExec()
            }
        } catch {
            pair.read.close()
            pair.write.close()
            throw error
        }
        return pair
    }
}

private func systemClose(_ number: Int32) -> Int32 { close(number) }

private func systemPipe(_ ends: UnsafeMutablePointer<Int32>) -> Int32 {
    ConclaveLibC.pipe(ends)
}

/// What one read or write came to. Not an error type, because on a non-blocking descriptor "not now" is the normal
/// case.
package enum TransferResult: Equatable, Sendable {
    /// So many bytes; 0 from a read means that the other side has finished.
    case bytes(Int)
    /// EAGAIN: wait until the descriptor is ready.
    case wouldBlock
    case failed(Errno)

    /// Reads the return value of a transfer and errno; `nil` if it was interrupted and must be repeated.
    @inline(__always)
    init?(_ count: Int) {
        if count >= 0 {
            self = .bytes(count)
            return
        }
        switch errno {
        case EINTR: return nil
        case EAGAIN: self = .wouldBlock
        case let number: self = .failed(Errno(rawValue: number))
        }
    }
}
