import ConclaveArguments
import ConclaveCore
import ConclaveSystem

/// `conclave quorum`: an ensemble of real processes on this machine.
package enum QuorumTool: ToolCommand {
    static let servers = OptionSpecification(
        "--servers", value: "COUNT", help: "number of servers that vote (default: 3)")
    static let observers = OptionSpecification(
        "--observers", value: "COUNT", help: "number of servers that do not vote (default: 0)")
    static let basePort = OptionSpecification(
        "--base-port", value: "PORT", help: "client port of the first server (default: 2181); 0 picks free ports")
    static let adminPort = OptionSpecification(
        "--admin-port", value: "PORT",
        help: "HTTP port of the first server for the console and metrics (default: none); 0 picks free ports")
    static let dataDirectory = OptionSpecification(
        "--data-dir", value: "DIRECTORY", offers: .directories,
        help: "keep the data in this directory (default: a temporary one, which is removed at the end)")
    static let tls = OptionSpecification(
        "--tls", value: "DIRECTORY", offers: .directories,
        help: "require mutual TLS at every port, with the files of 'conclave certificates DIRECTORY'")
    static let restart = OptionSpecification("--restart", help: "restart servers that have died")
    static let verbose = OptionSpecification("--verbose", help: "show the logs of the servers")

    package static let specification = CommandSpecification(
        "quorum", summary: "run an ensemble of server processes on this machine", usage: "[OPTIONS]",
        examples: "conclave quorum --restart",
        details: """
            Starts several server processes on 127.0.0.1. When all are ready, prints "serving clients on \
            HOST:PORT,HOST:PORT,…" with the addresses for clients. Ctrl-C or SIGTERM stops the servers in order, and a \
            second Ctrl-C kills them immediately. No server outlives this command.

            The directory DIRECTORY/N contains the data of server N, its configuration (zoo.cfg) and its log (server.log). \
            'conclave server DIRECTORY/N/zoo.cfg' starts this server by hand.

            The client port of server N is the base port plus N - 1. Each server needs two more ports, \
            \(QuorumPlan.quorumOffset) and \(QuorumPlan.electionOffset) above its client port.

            To see a server die and come back, pass --restart and kill one of the processes that the output lists.
            """,
        options: [servers, observers, basePort, adminPort, dataDirectory, tls, restart, verbose],
        statuses: [(ExitCode.failed, "a port is in use, a server cannot start, or all servers have died")])

    package static func run(_ arguments: Arguments, _ context: ToolContext) async throws -> Int32 {
        let limit = QuorumPlan.maximumServers
        let voters = try arguments.integer(servers, in: 1...limit) ?? 3
        let others = try arguments.integer(observers, in: 0...limit) ?? 0
        guard voters + others <= limit else {
            throw UsageError("--servers and --observers may total at most \(limit), not \(voters + others)")
        }
        let base = try arguments.integer(basePort, in: 0...QuorumPlan.maximumBasePort) ?? 2181
        let certificates = try arguments.text(tls).map(certificates(in:))

        let temporary = arguments.has(dataDirectory) ? nil : try TemporaryDirectory(prefix: "conclave-quorum")
        defer { temporary?.remove() }
        // The empty fallback is never used, because a temporary directory exists whenever `--data-dir` is absent.
        let directory = FileDisk.absolute(arguments.text(dataDirectory) ?? temporary?.path ?? "")
        var reserved: [ReservedPort] = []
        var plan = try QuorumPlan(servers: voters, observers: others, basePort: base, directory: directory) {
            (server, number, use) throws(ToolFailure) in
            let port = try reserve(base == 0 ? 0 : number, for: "\(use) of server \(server)")
            reserved.append(port)
            return Int(port.number)
        }
        plan.certificates = certificates
        if let first = try arguments.integer(adminPort, in: 0...(65_535 - limit)) {
            for member in plan.members {
                let port = try reserve(
                    first == 0 ? 0 : first + member.id - 1, for: "the console of server \(member.id)", adminPort)
                reserved.append(port)
                plan.adminPorts[member.id] = Int(port.number)
            }
        }
        try QuorumFiles.write(plan)
        for port in reserved { port.lend() }
        context.console.errorLine("data in \(directory)" + (temporary == nil ? "" : ", removed at the end"))
        for (id, port) in plan.adminPorts.sorted(by: <) {
            context.console.errorLine(
                "console of server \(id) at \(certificates == nil ? "http" : "https")://127.0.0.1:\(port)/console")
        }
        try await QuorumRunner(
            plan, context, restarts: arguments.has(restart), isVerbose: arguments.has(verbose)
        ).run()
        withExtendedLifetime(reserved) {}
        return ExitCode.success
    }

    private static func certificates(in folder: String) throws(ToolFailure) -> String {
        for file in [
            CertificateFolder.trustFile(in: folder), CertificateFolder.file(ofServer: "localhost", in: folder),
        ]
        where PrivateFile.stamp(file) == nil {
            throw ToolFailure("\(file) is missing; 'conclave certificates \(folder)' makes it")
        }
        return FileDisk.absolute(folder)
    }

    /// Reserves a port, which detects a conflict before any server starts and stops other programs from taking the
    /// port.
    private static func reserve(_ number: Int, for use: String, _ option: OptionSpecification = basePort)
        throws(ToolFailure) -> ReservedPort
    {
        do throws(SystemError) {
            return try ReservedPort(UInt16(clamping: number))
        } catch {
            switch error.errno {
            case .addressInUse:
                throw ToolFailure("port \(number), for \(use), is in use; choose others with \(option.name)")
            case .accessDenied:
                throw ToolFailure(
                    "port \(number), for \(use), is reserved for privileged processes; choose others with \(option.name)"
                )
            default: throw ToolFailure("port \(number), for \(use), cannot be used: \(error)")
            }
        }
    }
}
