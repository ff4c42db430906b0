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

    package static let specification = CommandSpecification(
        "server", summary: "run a server in the foreground", usage: "CONFIG | --data-dir DIRECTORY [OPTIONS]",
        details: """
            CONFIG is a configuration file with the keys of Apache ZooKeeper's zoo.cfg. The server reports every key that has \
            no effect. The data directory may come from Apache ZooKeeper 3.8, and Apache's server can go on with it later.

            If the file lists several servers (server.N), this server joins their ensemble. The file "myid" in its data \
            directory contains its number N.

            Prints "serving clients on HOST:PORT" when it is ready. SIGTERM and Ctrl-C stop it. It listens on 127.0.0.1 \
            unless clientPortAddress, the list of servers or --listen names another address.

            Apache's older form works too: conclave server PORT DIRECTORY [TICK-TIME [CONNECTIONS-PER-ADDRESS]].
            """,
        options: [dataDirectory, clientPort, listen, adminPort, verbose], arguments: 0...4, offers: .files,
        statuses: [
            (
                ExitCode.failed,
                "the configuration is wrong, the port is in use, or the data directory is corrupt, in use or not writable"
            )
        ])

    package static func run(_ arguments: Arguments, _ context: ToolContext) async throws -> Int32 {
        FreedMemory.keepSome()
        var configuration = try configuration(arguments, context)
        if !configuration.hasPlainPort, configuration.clientPort != 0, configuration.hasSecurePort {
            throw UsageError("the file has only a secureClientPort; give it a clientPort to serve without TLS too")
        }
        let sink = ConsoleEventSink(console: context.console, level: arguments.has(verbose) ? .debug : .info)
        let supervisor = context.environment[ServerReport.variable] == nil ? nil : context.console
        configuration.onEvent = { event in
            sink.record(event)
            if event.kind != .other { supervisor?.errorLine(ServerReport.event(event).line) }
        }
        let server = try await ZooKeeperServer.start(configuration)
        if arguments.has(adminPort), server.adminPort == nil {
            await server.stop()
            throw ToolFailure("the port of \(adminPort.name) cannot be opened; the warning above says why")
        }
        let announcement = Task {
            await server.untilServing()
            guard server.isServing else { return }
            context.console.report("serving clients on \(server.listeningAddress)")
            if let address = server.secureAddress { context.console.report("serving clients with TLS on \(address)") }
            supervisor?.errorLine(ServerReport.ready(address: "\(server.listeningAddress)").line)
        }
        defer { announcement.cancel() }
        // A server is meant to be stopped by a signal: that is its regular end, and no failure.
        try await context.interrupts.handled(by: { _ in Task { await server.stop() } }) {
            try await server.untilStopped()
        }
        return ExitCode.success
    }

    /// The configuration that the command line asks for; warnings go to the error output.
    package static func configuration(
        _ arguments: Arguments, _ context: ToolContext
    ) throws -> ServerConfiguration {
        var configuration = try base(arguments, context)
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

    /// Takes an address apart: `HOST:PORT` and `[V6]:PORT` have a port, an address with several colons is one of IPv6.
    private static func split(_ text: String) -> (address: String, port: String?) {
        if text.hasPrefix("["), let end = text.lastIndex(of: "]") {
            let rest = text[text.index(after: end)...]
            return (String(text[..<end].dropFirst()), rest.hasPrefix(":") ? String(rest.dropFirst()) : nil)
        }
        let parts = text.split(separator: ":", omittingEmptySubsequences: false)
        return parts.count == 2 ? (String(parts[0]), String(parts[1])) : (text, nil)
    }

    private static func base(_ arguments: Arguments, _ context: ToolContext) throws -> ServerConfiguration {
        if let directory = arguments.text(dataDirectory) {
            guard arguments.positional.isEmpty else {
                throw UsageError("give a configuration file or --data-dir, not both")
            }
            return ServerConfiguration(dataDirectory: directory)
        }
        guard let file = arguments.positional.first else {
            throw UsageError("give a configuration file or --data-dir")
        }
        if arguments.positional.count > 1 { return try ServerConfiguration.parse(arguments: arguments.positional) }
        let (configuration, warnings) = try ServerConfiguration.load(
            file: file, javaOptions: JavaOptions(environment: context.environment))
        // With --listen the address of the file does not matter.
        let moot = arguments.text(listen) == nil ? nil : ServerConfiguration.onlyLocal(configuration.clientAddress)
        for warning in warnings where moot.map(warning.hasSuffix) != true {
            context.console.errorLine(context.console.errorStyle.yellow("warning: ") + warning)
        }
        return configuration
    }
}
