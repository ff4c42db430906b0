import ConclaveClient
import ConclaveCore

/// The state that the shell keeps between commands: its connection, watches and history.
package actor ShellSession {
    /// The result of a shell command.
    package enum Outcome: Equatable, Sendable {
        case status(Int32)
        /// The user has asked to exit the shell.
        case quit
    }

    package nonisolated let console: Console
    private(set) var server: String
    private let options: ZooKeeperClient.Options
    /// The ACL for a node that is created without one. Credentials from the options make it private, as for every other
    /// command. Those from `addauth` do not, because scripts for `zkCli.sh` expect open nodes.
    var unnamedACL: [ACL] {
        let isKnown = options.tls != nil || options.credentials.contains { $0.scheme != "ip" }
        return isKnown || options.defaultACL != nil ? .clientDefault : .open
    }
    /// The credentials that were given with `addauth`.
    var addedCredentials: Set<Credential> = []
    var logins: [Credential] { options.credentials + addedCredentials }
    private(set) var client: ZooKeeperClient?
    /// The state of the latest session, named as in `zkCli.sh`.
    package private(set) var state = "CLOSED"
    var printsWatches = true
    /// Every command so far, with the numbers that `history` shows and `redo` takes.
    private(set) var entered: [String] = []
    /// Tasks that wait for watches and for the state of the session.
    private var listeners: [Task<Void, Never>] = []
    /// Prints asynchronous output, such as watch events.
    private let report: @Sendable (String) -> Void
    private let stateChanged: @Sendable () -> Void

    /// The maximum number of commands kept for `history` and `redo`.
    private static let historyLimit = 10_000

    /// - Parameters:
    ///   - report: Prints watch events and session state changes, which can arrive at any time.
    ///   - stateChanged: Called after ``state`` has changed.
    package init(
        server: String, options: ZooKeeperClient.Options, console: Console,
        report: @escaping @Sendable (String) -> Void, stateChanged: @escaping @Sendable () -> Void = {}
    ) {
        self.server = server
        self.options = options
        self.console = console
        self.report = report
        self.stateChanged = stateChanged
    }

    // MARK: Connection

    /// Opens a new session, after closing the current one if there is one.
    package func connect(to newServer: String? = nil) async throws(ZooKeeperError) {
        await close()
        if let newServer { server = newServer }
        change(state: "CONNECTING")
        do {
            let client = try await ZooKeeperClient.connect(to: server, options: options)
            self.client = client
            change(state: "CONNECTED")
            listeners.append(Task { [weak self] in await self?.follow(client) })
        } catch {
            change(state: error.code == .authenticationFailed ? "AUTH_FAILED" : "CLOSED")
            throw error
        }
    }

    package func close() async {
        for listener in listeners { listener.cancel() }
        listeners = []
        guard let client else { return }
        self.client = nil
        await client.close()
        change(state: "CLOSED")
    }

    /// The prompt in the format of `zkCli.sh`, with the host, the session state and the number of the next command.
    package var prompt: String { "[zk: \(server)(\(state)) \(entered.count)] " }

    private func follow(_ client: ZooKeeperClient) async {
        var isFirst = true
        for await next in client.states {
            defer { isFirst = false }
            guard self.client === client else { return }
            change(state: Self.name(next))
            if !isFirst, printsWatches { report(Self.event(state: Self.eventName(next), type: "None", path: nil)) }
        }
    }

    private func change(state new: String) {
        state = new
        stateChanged()
    }

    private static func name(_ state: SessionState) -> String {
        switch state {
        case .connecting, .suspended: "CONNECTING"
        case .connected, .reconnected: "CONNECTED"
        case .readOnly: "CONNECTEDREADONLY"
        case .expired, .closed: "CLOSED"
        case .authenticationFailed: "AUTH_FAILED"
        }
    }

    private static func eventName(_ state: SessionState) -> String {
        switch state {
        case .connecting, .suspended: "Disconnected"
        case .connected, .reconnected: "SyncConnected"
        case .readOnly: "ConnectedReadOnly"
        case .expired: "Expired"
        case .closed: "Closed"
        case .authenticationFailed: "AuthFailed"
        }
    }

    // MARK: Watches

    /// Formats an event as `zkCli.sh` prints it.
    static func event(state: String, type: String, path: String?) -> String {
        "\nWATCHER::\n\nWatchedEvent state:\(state) type:\(type) path:\(path ?? "null")"
    }

    /// Waits in the background for a watch to fire, and shows it.
    func listen(for watch: Watch) {
        listeners.append(
            Task { [weak self] in
                // The watch fails when the session ends, which `follow(_:)` already reports.
                guard let event = try? await watch.fired() else { return }
                await self?.show(event)
            })
    }

    /// Shows the events of a persistent watch as they come.
    func listen(for watch: PersistentWatch) {
        listeners.append(
            Task { [weak self] in
                do {
                    for try await event in watch { await self?.show(event) }
                } catch {
                    // The watch fails when the session ends, which `follow(_:)` already reports.
                }
            })
    }

    private func show(_ event: WatchEvent) {
        guard printsWatches else { return }
        let type =
            switch event.kind {
            case .created: "NodeCreated"
            case .deleted: "NodeDeleted"
            case .dataChanged: "NodeDataChanged"
            case .childrenChanged: "NodeChildrenChanged"
            }
        report(Self.event(state: "SyncConnected", type: type, path: event.path))
    }

    // MARK: Commands

    /// Runs a line as the user typed it.
    package func execute(line: String) async -> Outcome {
        if ShellLine.isBlankOrComment(line) { return .status(ExitCode.success) }
        let words: [String]
        do {
            words = try ShellLine.split(line)
        } catch {
            console.errorLine("the quotation mark \(error.mark) is not closed")
            return .status(ExitCode.failed)
        }
        remember(line)
        return await execute(words)
    }

    /// Runs a command that is already split into words, each encoded as ``ByteText``.
    package func execute(_ words: [String]) async -> Outcome {
        guard let name = words.first else { return .status(ExitCode.success) }
        guard let command = ShellCommand.find(name) else {
            let hint = ShellCommand.suggestion(for: name).map { "; did you mean \($0)?" } ?? ""
            console.errorLine("Command not found: \(name)\(hint)")
            if hint.isEmpty { console.errorLine("'help' lists the commands.") }
            return .status(ExitCode.commandNotFound)
        }
        do {
            let arguments = try command.parse(words.dropFirst())
            if name == "quit" || name == "exit" {
                await close()
                return .quit
            }
            if name == "redo" { return try await redo(arguments) }
            try await run(command, arguments)
            return .status(ExitCode.success)
        } catch let error as ShellError {
            console.errorLine(error.message)
            return .status(error.status)
        } catch let error as ZooKeeperError {
            let path = command.takesPath ? words.dropFirst().first { $0.hasPrefix("/") } : nil
            console.errorLine(ShellErrorText.sentence(for: error, path: path))
            switch error.code {
            case .unreachable: return .status(ExitCode.unreachable)
            case .cancelled: return .status(ExitCode.signal(2))
            default: return .status(ExitCode.failed)
            }
        } catch is CancellationError {
            console.errorLine("interrupted")
            return .status(ExitCode.signal(2))
        } catch {
            console.errorLine("\(error)")
            return .status(ExitCode.failed)
        }
    }

    private func remember(_ line: String) {
        guard entered.count < Self.historyLimit else { return }
        entered.append(line)
    }

    private func redo(_ arguments: ShellArguments) async throws -> Outcome {
        guard let number = Int(arguments.positional[0]), entered.indices.contains(number),
            // A redo that redoes itself would never end.
            !entered[number].hasPrefix("redo")
        else { throw ShellError("Command index out of range") }
        return await execute(line: entered[number])
    }

    /// Returns the client, or throws the same error as `zkCli.sh` if the shell is not connected.
    func connected() throws(ShellError) -> ZooKeeperClient {
        guard let client else { throw ShellError("Not connected") }
        return client
    }

    /// Returns the names of a node's children for Tab completion, or an empty list if they cannot be read.
    package func childNames(of path: String) async -> [String] {
        guard let client, ShellErrorText.sentence(forPath: path) == nil else { return [] }
        // Ignore errors, because Tab completion should not print messages.
        return (try? await client.children(of: path).names) ?? []
    }
}
