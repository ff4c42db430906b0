import ConclaveArguments
import ConclaveCore
import ConclaveServer
import ConclaveSystem

/// `conclave server`: a server in the foreground.
package enum ServerTool: ToolCommand {
    static let dataDirectory = OptionSpecification(
        "--data-dir", value: "DIRECTORY", offers: .directories,
        help: "keep the data in this directory; it is created if it is missing")
    static let clientPort = OptionSpecification(
        "--client-port", value: "PORT", help: "port for clients (default: 2181); 0 picks a free one")
    static let listen = OptionSpecification(
        "--listen", value: "ADDRESS[:PORT]",
        help: "address for clients (default: 127.0.0.1); 0.0.0.0 or :: stands for all addresses")

    static let adminPort = OptionSpecification(
        "--admin-port", value: "PORT",
        help: "HTTP port for the console, metrics and admin commands (default: none); 0 picks a free one")
    static let verbose = OptionSpecification("--verbose", help: "write more details to the log")
    static let logFormat = OptionSpecification(
        "--log-format", value: "FORMAT", offers: .words(ServerOutput.Format.allCases.map(\.rawValue)),
        help: "text, or json for one object per line (default: $\(formatVariable), or text)")
    private static let formatVariable = "CONCLAVE_LOG_FORMAT"

    package static let specification = CommandSpecification(
        "server", summary: "run a server in the foreground", usage: "[CONFIG | --data-dir DIRECTORY] [OPTIONS]",
        examples: """
            conclave server --data-dir data
            conclave server /etc/conclave/zoo.cfg
            """,
        details: """
            CONFIG is a configuration file with the keys of Apache ZooKeeper's zoo.cfg. The server reports every key that has \
            no effect. The data directory may come from Apache ZooKeeper 3.8, and Apache's server can use it again later.

            If the file lists several servers (server.N), this server joins their ensemble. The file "myid" in its data \
            directory contains its number N.

            Each key is also an environment variable, which overrides the file: CONCLAVE_CFG_TICK_TIME for tickTime. \
            CONCLAVE_MY_ID sets the server's number N. If its value is "ordinal", N is the number at the end of the \
            host name plus one. If you give neither CONFIG nor --data-dir, the server also reads the ZOO_* variables \
            of ZooKeeper's official Docker image. If any of them is set, the server listens on all addresses.

            Prints "serving clients on HOST:PORT" when it is ready. SIGTERM and Ctrl-C stop it. It listens on 127.0.0.1 \
            unless clientPortAddress, the list of servers or --listen names another address.

            SIGHUP reloads certificates, passwords and some keys. The log names the changes that need a restart.

            Apache's older form works too: conclave server PORT DIRECTORY [TICK-TIME [CONNECTIONS-PER-ADDRESS]].
            """,
        options: [dataDirectory, clientPort, listen, adminPort, logFormat, verbose], arguments: 0...4, offers: .files,
        statuses: [
            (
                ExitCode.failed,
                "the configuration is wrong, the port is in use, or the data directory is corrupt, in use or not writable"
            )
        ])

    package static func prepare(_ words: [String], _ context: ToolContext) {
        let words = words.flatMap { $0.split(separator: "=", maxSplits: 1) }
        let given = zip(words, words.dropFirst()).filter { $0.0 == logFormat.name }.last.map { String($0.1) }
        // Ignore an invalid format here, because `run` reports it.
        try? output(given, own(context)).captureErrors()
    }

    package static func run(_ arguments: Arguments, _ context: ToolContext) async throws -> Int32 {
        // Handle SIGHUP before anything else, even under nohup. Skip this inside a test process, because signal
        // handling is process-wide.
        let isOwnProcess = context.executable != nil && context.executable == ProcessEnvironment.executable
        let hangUps = isOwnProcess ? try Signals.stream(of: [.hangUp]) : nil
        FreedMemory.keepSome()
        let context = own(context)
        let (loaded, source) = try load(arguments, context)
        let configuration = loaded.configuration
        var output = try output(arguments.text(logFormat), context)
        (output.server, output.level) = (configuration.ensemble?.myID, arguments.has(verbose) ? .debug : .info)
        output.captureErrors()
        if !configuration.hasPlainPort, configuration.clientPort != 0, configuration.hasSecurePort {
            throw UsageError("the file has only a secureClientPort; give it a clientPort to serve without TLS too")
        }
        let run = ServerRun(context, output)
        let server = try await run.start(loaded)
        if arguments.has(adminPort), server.adminPort == nil {
            await server.stop()
            throw ToolFailure("the port of \(adminPort.name) cannot be opened; the warning above says why")
        }
        try await run.serve(server, reloading: hangUps.map { Reloader(signals: $0, source: source, started: loaded) })
        return ExitCode.success
    }

    /// For a server started by `conclave quorum`, removes the inherited environment variables that are not meant for
    /// it.
    private static func own(_ context: ToolContext) -> ToolContext {
        guard context.environment[ServerReport.variable] != nil else { return context }
        return context.with(
            environment: context.environment.filter {
                !$0.key.hasPrefix("CONCLAVE_") && $0.key != ServiceNotifier.variable
            })
    }

    private static func output(_ given: String?, _ context: ToolContext) throws(UsageError) -> ServerOutput {
        let name = given ?? context.environment[formatVariable].flatMap { $0.isEmpty ? nil : $0 } ?? "text"
        guard let format = ServerOutput.Format(rawValue: name.lowercased()) else {
            throw UsageError("\(given == nil ? formatVariable : logFormat.name) must be text or json, not \"\(name)\"")
        }
        return ServerOutput(console: context.console, format: format)
    }

    /// Returns the configuration that the command line selects, and the source from which it can be reloaded. Prints
    /// warnings to standard error.
    package static func load(
        _ arguments: Arguments, _ context: ToolContext
    ) throws -> (loaded: LoadedConfiguration, source: ConfigurationSource?) {
        var (output, warnings) = (try output(arguments.text(logFormat), context), [String]())
        defer { warnings.forEach(output.warn) }
        let source = ConfigurationSource(
            file: arguments.positional.first, environment: context.environment, hostName: HostFacts.current.hostName)
        if let direct = try direct(arguments) {
            warnings = source.variables.map { "\($0) has no effect with a data directory on the command line" }
            return (LoadedConfiguration(try applying(arguments, to: direct)), nil)
        }
        guard !source.isEmpty else {
            throw UsageError("give a configuration file or --data-dir, or set CONCLAVE_CFG_DATA_DIR")
        }
        var disk = FileDisk()
        // Only a directory has the entry ".". Any error of this test appears again when the file is loaded.
        if let path = arguments.positional.first, !path.isEmpty, (try? disk.exists(path + "/.")) == true {
            throw ToolFailure("\(path) is a directory, not a configuration file; did you mean --data-dir \(path)?")
        }
        var loaded = try source.load(warnings: &warnings)
        output.server = loaded.configuration.ensemble?.myID
        // `--listen` overrides the file's address, so drop the warning that this address is only local.
        let moot = ServerConfiguration.onlyLocal(loaded.configuration.clientAddress)
        if arguments.has(listen) { warnings.removeAll { $0.hasSuffix(moot) } }
        loaded.configuration = try applying(arguments, to: loaded.configuration)
        return (loaded, source)
    }

    private static func applying(_ arguments: Arguments, to base: ServerConfiguration) throws -> ServerConfiguration {
        var configuration = base
        let port = try arguments.integer(clientPort, in: 0...65_535)
        if let port { configuration.clientPort = port }
        if let port = try arguments.integer(adminPort, in: 0...65_535) { configuration.adminPort = port }
        guard let text = arguments.text(listen) else { return configuration }
        let (address, portText) = split(text)
        configuration.clientAddress = address
        guard let portText else { return configuration }
        guard port == nil else {
            throw UsageError("give the port in \(listen.name) or in \(clientPort.name), not in both")
        }
        guard let number = Int(portText), 0...65_535 ~= number else {
            throw UsageError("the port in \(listen.name) must be a number from 0 to 65535, not \"\(portText)\"")
        }
        configuration.clientPort = number
        return configuration
    }

    /// Splits `HOST:PORT` or `[IPv6]:PORT`. An unbracketed text with several colons is an IPv6 address without a port.
    private static func split(_ text: String) -> (address: String, port: String?) {
        if text.hasPrefix("["), let end = text.lastIndex(of: "]") {
            let rest = text[text.index(after: end)...]
            return (String(text[..<end].dropFirst()), rest.hasPrefix(":") ? String(rest.dropFirst()) : nil)
        }
        let parts = text.split(separator: ":", omittingEmptySubsequences: false)
        return parts.count == 2 ? (String(parts[0]), String(parts[1])) : (text, nil)
    }

    /// Returns the configuration for a command line that names the data directory directly, and `nil` for any other.
    private static func direct(_ arguments: Arguments) throws -> ServerConfiguration? {
        if let directory = arguments.text(dataDirectory) {
            guard arguments.positional.isEmpty else {
                throw UsageError("give a configuration file or --data-dir, not both")
            }
            return ServerConfiguration(dataDirectory: directory)
        }
        return arguments.positional.count > 1 ? try ServerConfiguration.parse(arguments: arguments.positional) : nil
    }
}
