import ConclaveClient
import ConclaveCore
import ConclaveLibC
import ConclaveSystem

/// The shell on a terminal. A single loop owns the screen and handles keys, events and finished commands one at a time.
package struct InteractiveShell {
    /// The events that the shell's loop handles.
    private enum Input: Sendable {
        case bytes([UInt8]?)
        /// A message that arrives independently of any command, such as a watch event.
        case report(String)
        case stateChanged
        case finished(ShellSession.Outcome)
        case candidates([String], typed: String, range: Range<Int>, line: String)
        case interrupted
        /// The terminal was resized, or the process was resumed after being stopped.
        case terminalChanged
    }

    private let console: Console
    private let session: ShellSession
    private let inputs: AsyncStream<Input>
    private let send: AsyncStream<Input>.Continuation
    private let historyFile: HistoryFile?
    private var editor: LineEditor
    private var decoder = KeyDecoder()
    /// Keys pressed while a command runs.
    private var waitingKeys: [Key] = []
    private var running: Task<Void, Never>?
    private var prompt = LineEditor.Prompt("")

    package init(server: String, options: ZooKeeperClient.Options, context: ToolContext) {
        console = context.console
        let (inputs, send) = AsyncStream.makeStream(of: Input.self)
        self.inputs = inputs
        self.send = send
        session = ShellSession(
            server: server, options: options, console: context.console,
            report: { send.yield(.report($0)) }, stateChanged: { send.yield(.stateChanged) })
        historyFile = HistoryFile(environment: context.environment)
        editor = LineEditor(history: LineHistory(historyFile?.load() ?? []))
    }

    /// Runs the shell until the user quits, and returns the exit status.
    package mutating func run(_ context: ToolContext) async throws -> Int32 {
        do { try TerminalMode.makeRaw() } catch { throw ToolFailure("the terminal cannot be set up: \(error)") }
        defer { TerminalMode.restore() }
        let send = send
        let keyboard = Task {
            // A read error means that the terminal has hung up, so treat it as the end of input.
            while let bytes = try? await StandardInput.next() { send.yield(.bytes(bytes)) }
            send.yield(.bytes(nil))
        }
        defer { keyboard.cancel() }
        // If these handlers cannot be installed, the line is still redrawn at the next key press.
        try? Signals.handle([.windowChanged, .resume]) { _ in send.yield(.terminalChanged) }
        defer { Signals.restoreDefault([.windowChanged, .resume]) }
        return await context.interrupts.handled(by: { _ in send.yield(.interrupted) }) { await loop() }
    }

    private mutating func loop() async -> Int32 {
        let session = session
        console.line("Connecting to \(await session.server)")
        start { [console] in
            do {
                try await session.connect()
                console.line("Welcome! 'help' lists the commands, Tab completes, 'quit' or Ctrl-D ends.")
                return .status(ExitCode.success)
            } catch {
                let sentence = Tool.failure(error).message
                console.errorLine(sentence + "; 'connect HOST:PORT' tries again")
                return .status(ExitCode.unreachable)
            }
        }
        var status = ExitCode.success
        for await input in inputs {
            switch input {
            case .bytes(let bytes?):
                guard await take(decoder.decode(bytes)) else { return await end(status) }
            case .bytes(nil):
                return await end(status)
            case .report(let text):
                erase()
                console.line(text)
                await redraw()
            case .stateChanged:
                await redraw()
            case .finished(.status(let number)):
                status = number
                running = nil
                let keys = waitingKeys
                waitingKeys = []
                await redraw()
                guard await take(keys) else { return await end(status) }
            case .finished(.quit):
                running = nil
                return await end(ExitCode.success)
            case .candidates(let candidates, let typed, let range, let line):
                // Discard the completions if the user has edited the line or started a command since requesting them.
                guard line == editor.line, running == nil else { continue }
                await complete(candidates, typed: typed, range: range)
            case .interrupted:
                return await end(ExitCode.signal(SIGTERM))
            case .terminalChanged:
                // The user's shell may have changed the terminal's mode while this process was stopped.
                TerminalMode.restore()
                try? TerminalMode.makeRaw()
                await redraw()
            }
        }
        return status
    }

    private mutating func end(_ status: Int32) async -> Int32 {
        running?.cancel()
        await session.close()
        return status
    }

    /// Runs a command in a separate task, so that the loop can keep receiving keys.
    private mutating func start(_ body: @escaping @Sendable () async -> ShellSession.Outcome) {
        let send = send
        running = Task { send.yield(.finished(await body())) }
    }

    // MARK: Keys

    /// Handles keys, or buffers them while a command runs. Returns `false` if the shell should exit.
    private mutating func take(_ keys: [Key]) async -> Bool {
        for (index, key) in keys.enumerated() {
            if let running {
                if key == .control("c") {
                    waitingKeys = []
                    running.cancel()
                } else if waitingKeys.count < 1000 {
                    waitingKeys.append(contentsOf: keys[index...index])
                }
                continue
            }
            guard await take(key) else { return false }
        }
        return true
    }

    private mutating func take(_ key: Key) async -> Bool {
        if key == .control("z") {
            await suspend()
            return true
        }
        switch editor.handle(key) {
        case .none: break
        case .redraw: await redraw()
        case .bell: console.draw("\u{07}")
        case .submit(let line): await submit(line)
        case .complete: await requestCompletion()
        case .interrupt:
            console.draw("^C\r\n")
            await redraw()
        case .clearScreen:
            console.draw("\u{1B}[H\u{1B}[2J")
            await redraw()
        case .endOfInput:
            console.draw("\r\n")
            return false
        }
        return true
    }

    private mutating func submit(_ line: String) async {
        // The line stays on the screen as it was typed.
        console.draw(editorDrawing(of: line) + "\r\n")
        if editor.history.add(line), HistoryFile.isSafe(line) { historyFile?.append(line) }
        let session = session
        start { await session.execute(line: line) }
    }

    private func editorDrawing(of line: String) -> String {
        "\r" + prompt.text + DataText.text(Array(line.utf8), forTerminal: true) + "\u{1B}[K"
    }

    /// Handles Ctrl-Z: restores the terminal and stops this process until the user's shell resumes it.
    private mutating func suspend() async {
        erase()
        TerminalMode.restore()
        JobControl.stop()
        // SIGCONT arrives as the input `terminalChanged`, which turns raw mode on again.
    }

    // MARK: Completion

    private mutating func requestCompletion() async {
        let line = editor.line
        switch ShellCompletion.request(line: editor.characters, cursor: editor.cursor) {
        case .nothing:
            console.draw("\u{07}")
        case .words(let words, let range):
            await complete(words, typed: String(editor.characters[range.clamped(to: 0..<editor.cursor)]), range: range)
        case .children(let parent, let prefix, let range):
            let typed = NodePath.text(of: prefix, below: parent)
            let (session, send) = (session, send)
            // The reply arrives as an input to the loop, so the editor stays usable while a slow server responds.
            Task {
                let names = await session.childNames(of: parent)
                let paths = ShellCompletion.paths(names, of: parent, prefix: prefix)
                send.yield(.candidates(paths, typed: typed, range: range, line: line))
            }
        }
    }

    private mutating func complete(_ candidates: [String], typed: String, range: Range<Int>) async {
        let (text, choices) = ShellCompletion.outcome(candidates, typed: typed)
        if let text, text != String(editor.characters[range.clamped(to: 0..<editor.characters.count)]) {
            editor.replace(range, with: text)
        } else if choices.isEmpty {
            console.draw("\u{07}")
        } else {
            show(choices)
        }
        await redraw()
    }

    private static let shownChoices = 200

    private func show(_ choices: [String]) {
        erase()
        let width = TerminalMode.windowSize()?.columns ?? 80
        for row in Columns.layout(Array(choices.prefix(Self.shownChoices)), width: width - 1) { console.line(row) }
        if choices.count > Self.shownChoices { console.line("… and \(choices.count - Self.shownChoices) more") }
    }

    // MARK: Screen

    private func erase() {
        if running == nil { console.draw("\r\u{1B}[K") }
    }

    private mutating func redraw() async {
        guard running == nil else { return }
        let text = await session.prompt
        prompt = LineEditor.Prompt(console.shown(console.style.dim(text)), columns: TextWidth.columns(text))
        console.draw(editor.drawing(prompt: prompt, width: TerminalMode.windowSize()?.columns ?? 80))
    }
}
