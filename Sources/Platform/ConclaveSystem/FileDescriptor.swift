import CConclavePlatform
import ConclaveLibC
import Synchronization

/// The descriptor number of an open file, socket or pipe. The value does not own the descriptor.
///
/// The code that opened a descriptor must close it exactly once. All descriptors created here are closed on exec.
package struct FileDescriptor: RawRepresentable, Hashable, Sendable {
    package let rawValue: Int32

    @inlinable
    package init(rawValue: Int32) { self.rawValue = rawValue }

    package static let standardInput = FileDescriptor(rawValue: 0)
    package static let standardOutput = FileDescriptor(rawValue: 1)
    package static let standardError = FileDescriptor(rawValue: 2)

    /// Calls close(2). An interrupted call is not retried, because Linux has already freed the number and another
    /// thread may have reused it.
    package func close() { _ = systemClose(rawValue) }

    /// Makes one read(2) call, retrying if a signal interrupts it.
    package func read(into buffer: UnsafeMutableRawBufferPointer) -> TransferResult {
        while true {
            let count = ConclaveLibC.read(rawValue, buffer.baseAddress, buffer.count)
            guard let result = TransferResult(count) else { continue }
            return result
        }
    }

    /// Makes one write(2) call, retrying if a signal interrupts it. A pipe without a reader raises SIGPIPE; see
    /// ``Signals/ignoreBrokenPipe()``.
    package func write(_ bytes: UnsafeRawBufferPointer) -> TransferResult {
        while true {
            let count = ConclaveLibC.write(rawValue, bytes.baseAddress, bytes.count)
            guard let result = TransferResult(count) else { continue }
            return result
        }
    }

    /// Writes all bytes. Blocks even if the descriptor is non-blocking.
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

    /// Reads at most `limit` bytes, and returns an empty array at the end of the file. Blocks even if the descriptor is
    /// non-blocking.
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

    /// Throws any delayed write error that close(2) would report, but leaves the descriptor open. NFS may not report a
    /// full disk until a file is closed.
    package func checkWrites() throws(SystemError) {
        let copy = fcntl(rawValue, F_DUPFD_CLOEXEC, 0)
        guard copy >= 0, systemClose(copy) != 0, errno != EINTR else { return }
        throw SystemError("close")
    }

    /// Waits with poll(2) instead of clearing O_NONBLOCK, because other processes may share that flag.
    private func wait(for event: Int32) throws(SystemError) {
        var entry = pollfd(fd: rawValue, events: Int16(event), revents: 0)
        guard poll(&entry, 1, -1) >= 0 || errno == EINTR else { throw SystemError("poll") }
    }

    /// Sets or clears O_NONBLOCK.
    package func setNonBlocking(_ isOn: Bool = true) throws(SystemError) {
        let flags = fcntl(rawValue, F_GETFL)
        guard flags >= 0 else { throw SystemError("fcntl(F_GETFL)") }
        guard fcntl(rawValue, F_SETFL, isOn ? flags | O_NONBLOCK : flags & ~O_NONBLOCK) >= 0 else {
            throw SystemError("fcntl(F_SETFL)")
        }
    }

    /// Sets FD_CLOEXEC, so that programs started by this process do not inherit the descriptor.
    package func setCloseOnExec() throws(SystemError) {
        guard fcntl(rawValue, F_SETFD, FD_CLOEXEC) >= 0 else { throw SystemError("fcntl(F_SETFD)") }
    }

    /// Whether this newly opened descriptor is among the last `count` that the process's limit allows.
    ///
    /// The system always assigns the lowest free number. So if this number is among the highest `count`, fewer than
    /// `count` descriptors are left.
    package func isAmongLast(_ count: Int) -> Bool {
        guard count > 0, let limit = ProcessStatistics.descriptorLimits()?.soft else { return false }
        return Int(rawValue) >= limit - min(count, limit)
    }

    /// Whether the descriptor refers to a terminal, according to isatty(3).
    package var isTerminal: Bool { isatty(rawValue) == 1 }

    /// Opens /dev/null as a spare descriptor, which the caller can close when the process runs out of descriptors.
    package static func reserve() throws(SystemError) -> FileDescriptor {
        let number = open("/dev/null", O_RDONLY | O_CLOEXEC)
        guard number >= 0 else { throw SystemError("open /dev/null") }
        return FileDescriptor(rawValue: number)
    }

    /// Opens /dev/null in place of a closed standard input, output or error (`command <&-`). Otherwise the next files
    /// and sockets would get these numbers, and messages for the user would be written to them.
    ///
    /// Input is opened for writing and output for reading, so that using them still fails.
    package static func reserveStandardStreams() {
        for standard in [standardInput, standardOutput, standardError] where fcntl(standard.rawValue, F_GETFD) < 0 {
            _ = open("/dev/null", (standard == standardInput ? O_WRONLY : O_RDONLY) | O_CLOEXEC)
        }
    }

    /// Creates a pipe whose ends are both non-blocking and closed on exec.
    package static func pipe() throws(SystemError) -> (read: FileDescriptor, write: FileDescriptor) {
        let ends = openClosedOnExec { _ = ConclaveLibC.pipe(&$0) }
        guard ends[0] >= 0 else { throw SystemError("pipe") }
        let pair = (read: FileDescriptor(rawValue: ends[0]), write: FileDescriptor(rawValue: ends[1]))
        do throws(SystemError) {
            for end in [pair.read, pair.write] { try end.setNonBlocking() }
        } catch {
            pair.read.close()
            pair.write.close()
            throw error
        }
        return pair
    }

    /// Makes a system call that has no close-on-exec flag, and sets that flag before ``Spawn`` can start a process.
    ///
    /// - Parameter open: stores one or two new descriptors in an array of two. It must not block.
    /// - Returns: that array. If the call failed, the first element is -1 and `errno` says why.
    static func openClosedOnExec(_ open: (inout [Int32]) -> Void) -> [Int32] {
        var numbers: [Int32] = [-1, -1]
        errno = Spawn.lock.withLock { _ in
            open(&numbers)
            // F_SETFD fails only for a descriptor that is not open.
            for number in numbers where number >= 0 { _ = fcntl(number, F_SETFD, FD_CLOEXEC) }
            return errno
        }
        return numbers
    }
}

private func systemClose(_ number: Int32) -> Int32 { close(number) }

/// The result of one read or write. It is not an error type, because EAGAIN is normal on a non-blocking descriptor.
package enum TransferResult: Equatable, Sendable {
    /// The number of bytes transferred. A read of 0 bytes means the end of the stream.
    case bytes(Int)
    /// EAGAIN: wait until the descriptor is ready.
    case wouldBlock
    case failed(Errno)

    /// Interprets the return value of a read or write, and errno. Returns `nil` if the call was interrupted and must be
    /// retried.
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
