import ConclaveCore
import ConclaveSystem
import Synchronization

/// The tool's standard output and standard error, which tests replace with memory buffers.
///
/// This class enforces two rules for all commands:
/// - Control characters are neutralised in text for a terminal or for standard error, except for the sequences of
///   ``style``.
/// - The first write error on standard output becomes the command's ``failure``, and nothing more is written there.
package final class Console: Sendable {
    /// The destination of one output stream.
    package protocol Sink: Sendable {
        func write(_ text: String) throws(SystemError)
        /// Writes bytes that need not be valid UTF-8.
        func write(_ bytes: [UInt8]) throws(SystemError)
        /// Throws if an earlier write has failed with a delayed error.
        func check() throws(SystemError)
    }

    /// This is no tuple, because a `Mutex` wraps a tuple's closure in another closure at every access, and so grows.
    private struct ErrorForm {
        var style: Style
        var format: (@Sendable (String) -> String)?
    }

    /// The text style for standard output. ``errorStyle`` is the style for standard error.
    package let style: Style
    package var errorStyle: Style { errorForm.withLock { $0.style } }
    /// Whether standard output is a terminal. ``errorsAreTerminal`` says the same of standard error.
    package let isTerminal: Bool
    package let errorsAreTerminal: Bool
    /// Whether a write to standard output may wait for a reader, as it does for a pipe or a terminal.
    let mayStall: Bool
    /// The terminal's width in columns, or 100 if there is no terminal.
    package let width: Int
    /// The first error that occurred while writing to standard output.
    let failure = OneShot<Errno>()

    private let output: any Sink
    private let errors: any Sink
    private let readerLeft: @Sendable () -> Void
    private let errorForm: Mutex<ErrorForm>
    private let lostReport = OneShot<Void>()
    private let writes = Mutex((begun: 0, ended: 0))

    /// - Parameter readerLeft: Called when a write finds the pipe broken, as in `conclave … | head`. It may exit the
    ///   process.
    package init(
        output: any Sink, errors: any Sink, isTerminal: Bool = false, errorsAreTerminal: Bool = false,
        colours: Bool = false, width: Int = 100, mayStall: Bool = false,
        readerLeft: @escaping @Sendable () -> Void = {}
    ) {
        self.output = output
        self.errors = errors
        self.isTerminal = isTerminal
        self.errorsAreTerminal = errorsAreTerminal
        style = Style(isOn: isTerminal && colours, isSealed: true)
        errorForm = Mutex(ErrorForm(style: Style(isOn: errorsAreTerminal && colours, isSealed: true)))
        self.width = width
        self.mayStall = mayStall
        self.readerLeft = readerLeft
    }

    // MARK: The standard output

    /// Writes a line.
    package func line(_ text: String = "") { write(text + "\n") }

    package func write(_ text: String) { print(Array(shown(text).utf8)) }

    /// Writes a user's stored value. Files and pipes get the exact bytes, and a terminal gets a line of text.
    ///
    /// - Parameter isLine: Whether to append a newline, which separates several values.
    package func value(_ bytes: [UInt8], isLine: Bool = false) { print(shown(bytes, isLine: isLine)) }

    /// Writes a value like ``value(_:isLine:)``, but throws unless all of it was written. Use this before removing or
    /// acknowledging the value.
    package func deliver(_ bytes: [UInt8], isLine: Bool) throws(ToolFailure) {
        if failure.value == nil, let errno = send(shown(bytes, isLine: isLine), isChecked: true) { failure.fire(errno) }
        if let errno = failure.value { throw ToolFailure(Self.sentence(errno)) }
    }

    /// Writes a status line for a long-running command. A failed write is reported once and does not stop the command.
    package func report(_ text: String) {
        guard let errno = send(Array(shown(text + "\n").utf8)), lostReport.fire(()) else { return }
        errorLine("\(Tool.name): \(Self.sentence(errno)); going on")
    }

    /// Writes raw terminal escape sequences. Any untrusted text in them must first go through ``shown(_:)``.
    package func draw(_ sequences: String) { print(Array(sequences.utf8)) }

    /// Returns `text` as it would be written to standard output, which means sanitised if that is a terminal.
    package func shown(_ text: String) -> String { isTerminal ? Style.unsealed(text) : text }

    /// Returns whether all output was written successfully. Call this when the command has finished.
    func isComplete() -> Bool {
        if failure.value == nil, lostReport.value == nil, writes.withLock({ $0.begun > 0 }),
            let errno = send([], isChecked: true)
        {
            failure.fire(errno)
        }
        return failure.value == nil && lostReport.value == nil
    }

    /// A number that identifies the write in progress and stays the same while that write is blocked. It is `nil` if no
    /// write is in progress.
    var blockedWrite: Int? { writes.withLock { $0.begun > $0.ended ? $0.ended : nil } }

    static func sentence(_ errno: Errno) -> String { "cannot write to the standard output: \(errno)" }

    // MARK: The error output

    package func errorLine(_ text: String) { formattedErrorLine(errorForm.withLock { $0.format }?(text) ?? text) }

    /// Makes standard error machine-readable. Every later line goes through `format` and has no colours.
    func formatErrors(_ format: @escaping @Sendable (String) -> String) {
        errorForm.withLock { $0 = ErrorForm(style: Style(isOn: false, isSealed: true), format: format) }
    }

    /// Writes a line to standard error without applying the format set by ``formatErrors(_:)``.
    func formattedErrorLine(_ text: String) { tell(Style.unsealed(text) + "\n") }

    /// Replaces the last line on a terminal, to show progress; erases it with an empty text.
    package func statusLine(_ text: String) {
        tell("\r\u{1B}[K" + Style.unsealed(text, keepsLines: false))
    }

    /// Writes to standard error. Failures are ignored, because there is nowhere left to report them.
    private func tell(_ text: String) { try? errors.write(text) }

    // MARK: Writing

    private func shown(_ bytes: [UInt8], isLine: Bool) -> [UInt8] {
        if isTerminal { return Array((DataText.text(bytes, forTerminal: true) + "\n").utf8) }
        return isLine ? bytes + [UInt8(ascii: "\n")] : bytes
    }

    private func print(_ bytes: [UInt8]) {
        guard failure.value == nil, let errno = send(bytes) else { return }
        if errno == .brokenPipe { readerLeft() }
        failure.fire(errno)
    }

    private func send(_ bytes: [UInt8], isChecked: Bool = false) -> Errno? {
        writes.withLock { $0.begun += 1 }
        defer { writes.withLock { $0.ended += 1 } }
        do {
            try output.write(bytes)
            if isChecked { try output.check() }
            return nil
        } catch {
            return error.errno
        }
    }
}

extension Console.Sink {
    package func write(_ bytes: [UInt8]) throws(SystemError) { try write(String(decoding: bytes, as: UTF8.self)) }

    package func check() {}
}
