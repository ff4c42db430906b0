import CConclavePlatform
import ConclaveLibC
import Synchronization

/// Switches a terminal into and out of raw mode, and reads its size.
package enum TerminalMode {
    /// Returns a terminal's size in characters, or `nil` if the descriptor is not a terminal or the size is unknown.
    package static func windowSize(
        of descriptor: FileDescriptor = .standardOutput
    ) -> (columns: Int, rows: Int)? {
        var columns: UInt16 = 0
        var rows: UInt16 = 0
        guard conclave_window_size(descriptor.rawValue, &columns, &rows) == 0, columns > 0, rows > 0 else { return nil }
        return (Int(columns), Int(rows))
    }

    /// Switches a terminal to raw mode, in which keys are delivered immediately, are not echoed, and raise no signals.
    /// Output processing is unchanged, so a line feed still starts a new line. Does nothing if raw mode is already on.
    ///
    /// ``restore()`` is called when the process exits; a program that ends by a signal must call it from its handler.
    package static func makeRaw(_ descriptor: FileDescriptor = .standardInput) throws(SystemError) {
        try saved.withLock { saved throws(SystemError) in
            guard saved == nil else { return }
            var mode = termios()
            guard tcgetattr(descriptor.rawValue, &mode) == 0 else { throw SystemError("tcgetattr") }
            let old = Saved(descriptor: descriptor, mode: mode)
            mode.c_iflag &= ~tcflag_t(BRKINT | ICRNL | INPCK | ISTRIP | IXON)
            mode.c_lflag &= ~tcflag_t(ECHO | ICANON | IEXTEN | ISIG)
            mode.c_cflag |= tcflag_t(CS8)
            withUnsafeMutableBytes(of: &mode.c_cc) { characters in
                // Make a read return as soon as one byte is available.
                characters[Int(VMIN)] = 1
                characters[Int(VTIME)] = 0
            }
            guard tcsetattr(descriptor.rawValue, TCSAFLUSH, &mode) == 0 else { throw SystemError("tcsetattr") }
            saved = old
            if !isExitHandlerSet {
                isExitHandlerSet = true
                atexit { TerminalMode.restore() }
            }
        }
    }

    /// Restores the mode that the terminal had before ``makeRaw(_:)``. It is safe to call this repeatedly.
    package static func restore() {
        saved.withLock { saved in
            guard var old = saved else { return }
            saved = nil
            tcsetattr(old.descriptor.rawValue, TCSAFLUSH, &old.mode)
        }
    }

    // SAFETY: A descriptor and a termios are plain numbers.
    private struct Saved: @unchecked Sendable {
        var descriptor: FileDescriptor
        var mode: termios
    }

    private static let saved = Mutex<Saved?>(nil)
    // SAFETY: Only `makeRaw` uses it, under the lock of `saved`.
    nonisolated(unsafe) private static var isExitHandlerSet = false
}
