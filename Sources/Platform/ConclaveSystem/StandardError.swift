import CConclavePlatform
import ConclaveLibC
import Synchronization

/// Writes to standard error on behalf of a library, which owns neither that descriptor nor the process's signals.
package enum StandardError {
    /// A file that takes the place of standard error. Only this package's tests set it, to keep their output clean.
    package static let replacement = Mutex<FileDescriptor?>(nil)

    /// Writes a text, or drops it if standard error is closed or broken.
    ///
    /// The text is also dropped if descriptor 2 no longer refers to the file with which the process was started. The
    /// number may then belong to a socket or a data file of the program.
    ///
    /// Call this only on a dedicated thread. It waits for as long as standard error is full, and it blocks the signals
    /// that a write can raise in the calling thread for good. It leaves the descriptor's flags alone, because other
    /// processes may share them.
    package static func write(_ text: String) {
        if let file = replacement.withLock({ $0 }) { return write(text, to: file) { true } }
        write(text, to: .standardError) { conclave_has_standard_error() != 0 }
    }

    /// Writes like ``write(_:)`` to any descriptor, for as long as `isUsable` returns `true`.
    package static func write(_ text: String, to descriptor: FileDescriptor, while isUsable: () -> Bool) {
        Signals.blockInThisThread([.brokenPipe, .fileTooLarge, Signal(rawValue: SIGTTOU)])
        var rest = Array(text.utf8)[...]
        while !rest.isEmpty, isUsable(), waitUntilWritable(descriptor), isUsable() {
            let result = rest.withUnsafeBytes { descriptor.write($0) }
            guard case .bytes(let count) = result, count > 0 else { return }
            rest = rest.dropFirst(count)
        }
    }

    /// Arranges for a function to run when the process exits normally; see atexit(3).
    package static func beforeExit(_ flush: @escaping @convention(c) () -> Void) { _ = atexit(flush) }

    /// Returns `false` if the reader has gone. On macOS, SIGPIPE can reach any thread, so the write must be avoided.
    private static func waitUntilWritable(_ descriptor: FileDescriptor) -> Bool {
        var entry = pollfd(fd: descriptor.rawValue, events: Int16(POLLOUT), revents: 0)
        while poll(&entry, 1, -1) < 0 {
            guard errno == EINTR else { return false }
        }
        return entry.revents & (Int16(POLLERR) | Int16(POLLHUP)) == 0
    }
}
