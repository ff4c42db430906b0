import ConclaveCore
import ConclaveSystem
import Synchronization

/// Where the tool writes to: the two outputs of the process, or memory in tests.
///
/// No command has to remember two rules, because they are kept here:
/// - Text for a terminal or for the error output loses its control characters, except for those of ``style``.
/// - The first error of the standard output becomes the ``failure`` of the command. Nothing is written after it.
package final class Console: Sendable {
    /// Takes text for one of the outputs.
    package protocol Sink: Sendable {
        func write(_ text: String) throws(SystemError)
        /// Takes bytes that need not be text.
        func write(_ bytes: [UInt8]) throws(SystemError)
        /// Throws if what was written has turned out not to be stored.
        func check() throws(SystemError)
    }

    /// How to emphasise on the standard output and on the error output.
    package let style: Style
    package var errorStyle: Style { errorForm.withLock { $0.style } }
    /// Whether a person reads the standard output, and the error output.
    package let isTerminal: Bool
    package let errorsAreTerminal: Bool
    /// Columns of the terminal; 100 where there is none.
    package let width: Int
    /// Why the standard output is incomplete.
    let failure = OneShot<Errno>()

    private let output: any Sink
    private let errors: any Sink
    private let readerLeft: @Sendable () -> Void
    private let errorForm: Mutex<(style: Style, format: (@Sendable (String) -> String)?)>
    private let lostReport = OneShot<Void>()
    private let writes = Mutex((begun: 0, ended: 0))

    /// - Parameter readerLeft: may end the process, when a line finds the pipe broken: `conclave … | head`.
    package init(
        output: any Sink, errors: any Sink, isTerminal: Bool = false, errorsAreTerminal: Bool = false,
        colours: Bool = false, width: Int = 100, readerLeft: @escaping @Sendable () -> Void = {}
    ) {
        self.output = output
        self.errors = errors
        self.isTerminal = isTerminal
        self.errorsAreTerminal = errorsAreTerminal
        style = Style(isOn: isTerminal && colours, isSealed: true)
        errorForm = Mutex((Style(isOn: errorsAreTerminal && colours, isSealed: true), nil))
        self.width = width
        self.readerLeft = readerLeft
    }

    // MARK: The standard output

    /// Writes a line.
    package func line(_ text: String = "") { write(text + "\n") }

    package func write(_ text: String) { print(Array(shown(text).utf8)) }

    /// Writes a value that users have stored: byte by byte, so that files and commands get what was put in. On a
    /// terminal as a line.
    /// - Parameter isLine: whether it is one of several, each of which ends with a newline.
    package func value(_ bytes: [UInt8], isLine: Bool = false) { print(shown(bytes, isLine: isLine)) }

    /// The same for a value that is removed or acknowledged afterwards: returns only if all of it has been taken.
    package func deliver(_ bytes: [UInt8], isLine: Bool) throws(ToolFailure) {
        if failure.value == nil, let errno = send(shown(bytes, isLine: isLine), isChecked: true) { failure.fire(errno) }
        if let errno = failure.value { throw ToolFailure(Self.sentence(errno)) }
    }

    /// Writes a line of a command that serves, and that goes on serving if nobody gets the line.
    package func report(_ text: String) {
        guard let errno = send(Array(shown(text + "\n").utf8)), lostReport.fire(()) else { return }
        errorLine("\(Tool.name): \(Self.sentence(errno)); going on")
    }

    /// Writes sequences that move the cursor. Text of others in them must have passed ``shown(_:)``.
    package func draw(_ sequences: String) { print(Array(sequences.utf8)) }

    /// Text as the standard output gets it.
    package func shown(_ text: String) -> String { isTerminal ? Style.unsealed(text) : text }

    /// At the end: whether everything was written.
    func isComplete() -> Bool {
        if failure.value == nil, lostReport.value == nil, writes.withLock({ $0.begun > 0 }),
            let errno = send([], isChecked: true)
        {
            failure.fire(errno)
        }
        return failure.value == nil && lostReport.value == nil
    }

    /// Stays the same number for as long as a write waits for its reader; `nil` if none does.
    var blockedWrite: Int? { writes.withLock { $0.begun > $0.ended ? $0.ended : nil } }

    static func sentence(_ errno: Errno) -> String { "cannot write to the standard output: \(errno)" }

    // MARK: The error output

    package func errorLine(_ text: String) { formattedErrorLine(errorForm.withLock { $0.format }?(text) ?? text) }

    /// From now on a program reads the error output: each line goes through `format`, and has no colours.
    func formatErrors(_ format: @escaping @Sendable (String) -> String) {
        errorForm.withLock { $0 = (Style(isOn: false, isSealed: true), format) }
    }

    /// Writes a line that has that format already.
    func formattedErrorLine(_ text: String) { tell(Style.unsealed(text) + "\n") }

    /// Replaces the last line on a terminal, to show progress; erases it with an empty text.
    package func statusLine(_ text: String) {
        tell("\r\u{1B}[K" + Style.unsealed(text, keepsLines: false))
    }

    /// Nothing can be told about its failures, for this is the way to tell them.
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
