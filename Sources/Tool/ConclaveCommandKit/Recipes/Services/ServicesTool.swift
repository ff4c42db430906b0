import ConclaveArguments
import ConclaveClient
import ConclaveCore
import Recipes

/// `conclave services`: registers instances of services and finds them.
package enum ServicesTool: ToolCommand {
    static let base = OptionSpecification(
        "--path", value: "PATH", help: "node that contains the services (default: /services)")
    static let id = OptionSpecification(
        "--id", value: "ID", for: ["register": "name of the instance (default: a new UUID)"])
    static let meta = OptionSpecification(
        "--meta", value: "KEY=VALUE", repeats: true, for: ["register": "add metadata to the instance"])
    static let json = OptionSpecification("--json", help: "print one JSON object per line")
    static let count = OptionSpecification("--count", value: "NUMBER", for: ["watch": "exit after this many lists"])
    static let timeout = OptionSpecification(
        "--timeout", value: "TIME",
        for: ["register": "try at most this long (default: no limit)", "pick": "try at most this long (default: 5s)"])

    package static let specification = CommandSpecification(
        "services", summary: "service discovery: register instances and find them", usage: "ACTION … [OPTIONS]",
        actions: [
            .init(
                "register", "SERVICE ADDRESS[:PORT]", arguments: 2...2,
                help: "register an instance until this process exits"),
            .init(
                "list", "[SERVICE]", arguments: 0...1,
                help: "print the names of all services, or the instances of SERVICE"
            ),
            .init("watch", "SERVICE", arguments: 1...1, help: "print the instances, and again after each change"),
            .init("pick", "SERVICE", arguments: 1...1, help: "print the address of any enabled instance"),
        ],
        examples: """
            conclave services register orders 10.0.0.7:8080 --meta zone=b &
            curl "http://$(conclave services pick orders)/health"
            """,
        details: """
            If the register action loses its session, it registers again with a new one. It exits with status 1 once \
            another client has registered the same id. Put an IPv6 address with a port in brackets: [2001:db8::1]:8080.

            The registry is compatible with Curator's ServiceDiscovery.
            """,
        options: [base, id, meta, json, count, timeout] + ConnectionOptions.all,
        statuses: ConnectionOptions.statuses + [(ExitCode.notAcquired, "pick: there is no enabled instance")])

    typealias Directory = Services<[String: String]>
    typealias Instance = ServiceInstance<[String: String]>

    package static func run(_ arguments: Arguments, _ context: ToolContext) async throws -> Int32 {
        let action = arguments.action
        if action == "register" { return try await register(try instance(arguments), arguments, context) }
        let limit = try arguments.integer(count, in: 1...Int.max)
        let waitLimit = try arguments.duration(timeout) ?? .seconds(5)
        if action == "watch" {
            var shown = 0
            return try await ConnectionOptions.withSessions(arguments, context) { client in
                let services = Directory(client, at: arguments.text(base) ?? "/services")
                try await watch(services.directory(of: arguments.positional[1]), &shown, limit, arguments, context)
                return ExitCode.success
            }
        }
        return try await ConnectionOptions.withClient(arguments, context) { client in
            let services = Directory(client, at: arguments.text(base) ?? "/services")
            switch action {
            case "list" where arguments.positional.count == 1:
                for name in try await services.names() { context.console.line(name) }
            case "list":
                show(try await services.instances(of: arguments.positional[1]), arguments, context)
            default:
                return try await pick(services.directory(of: arguments.positional[1]), waitLimit, arguments, context)
            }
            return ExitCode.success
        }
    }

    // MARK: - Registering

    private static func instance(_ arguments: Arguments) throws(UsageError) -> Instance {
        let place = try place(arguments.positional[2])
        var metadata: [String: String] = [:]
        for pair in arguments.texts(meta) {
            guard let mark = pair.firstIndex(of: "=") else { throw UsageError("\(meta.name) must look like KEY=VALUE") }
            metadata[String(pair[..<mark])] = String(pair[pair.index(after: mark)...])
        }
        return Instance(
            service: arguments.positional[1], id: arguments.text(id), address: place.address, port: place.port,
            metadata: metadata.isEmpty ? nil : metadata)
    }

    /// Takes `host`, `host:port`, `[address]:port` or a bare IPv6 address apart.
    package static func place(_ text: String) throws(UsageError) -> (address: String, port: Int?) {
        let refusal = UsageError("\"\(text)\" is not an ADDRESS or ADDRESS:PORT")
        if text.hasPrefix("[") {
            guard let end = text.firstIndex(of: "]") else { throw refusal }
            let address = String(text[text.index(after: text.startIndex)..<end])
            let rest = text[text.index(after: end)...]
            if rest.isEmpty { return (address, nil) }
            guard rest.first == ":", let port = UInt16(rest.dropFirst()) else { throw refusal }
            return (address, Int(port))
        }
        let parts = text.split(separator: ":", omittingEmptySubsequences: false)
        if parts.count > 2 { return (text, nil) }
        guard let host = parts.first, !host.isEmpty else { throw refusal }
        guard parts.count == 2 else { return (text, nil) }
        guard let port = UInt16(parts[1]) else { throw refusal }
        return (String(host), Int(port))
    }

    /// Keeps the instance registered until the process is interrupted, registering again after each lost session.
    private static func register(
        _ instance: Instance, _ arguments: Arguments, _ context: ToolContext
    ) async throws -> Int32 {
        var waitLimit = try arguments.duration(timeout)
        let replaced = ToolFailure("another client has registered the same id, \(instance.id)")
        // The sessions of this process that may still own the node, or `nil` before the first registration.
        var ownSessions: Set<SessionID>?
        return try await ConnectionOptions.withSessions(arguments, context) { client in
            ownSessions?.insert(client.sessionID)
            let timeout = waitLimit
            // The timeout applies only to the first registration. After an outage, keep trying without a limit.
            waitLimit = nil
            var services = Directory(client, at: arguments.text(base) ?? "/services")
            // A registration that another client has made during the outage is newer, and stays.
            services.replaceableSessions = ownSessions
            let ending: ServiceRegistration<[String: String]>.Ending
            do {
                ending = try await services.withRegistration(instance, timeout: timeout) { registration in
                    ownSessions = [client.sessionID]
                    context.console.report(
                        arguments.has(json) ? json(registration.instance).text : "registered \(registration.path)")
                    return try await registration.ended()
                }
            } catch let error as ZooKeeperError where error.code == .nodeExists && ownSessions != nil {
                throw replaced
            }
            switch ending {
            case .released: return ExitCode.success
            case .replaced: throw replaced
            case .failed(let error): throw error
            }
        }
    }

    // MARK: - Finding

    private static func watch(
        _ directory: Services<[String: String]>.Directory, _ shown: inout Int, _ limit: Int?, _ arguments: Arguments,
        _ context: ToolContext
    ) async throws {
        for try await instances in directory.updates {
            if !arguments.has(json) {
                context.console.line(context.console.style.dim("\(instances.count) registered"))
            }
            show(instances, arguments, context)
            shown += 1
            if shown == limit { return }
        }
    }

    private static func pick(
        _ directory: Services<[String: String]>.Directory, _ waitLimit: Duration, _ arguments: Arguments,
        _ context: ToolContext
    ) async throws -> Int32 {
        try await directory.ready(timeout: waitLimit)
        guard let instance = ServicePicker(directory, .random).pick() else {
            context.console.errorLine("conclave services: there is no enabled instance of \(arguments.positional[1])")
            return ExitCode.notAcquired
        }
        context.console.line(arguments.has(json) ? json(instance).text : place(of: instance))
        return ExitCode.success
    }

    private static func show(_ instances: [Instance], _ arguments: Arguments, _ context: ToolContext) {
        if arguments.has(json) {
            for instance in instances { context.console.line(json(instance).text) }
            return
        }
        let rows = instances.map { instance in
            let metadata = (instance.metadata ?? [:]).sorted { $0.key < $1.key }.map { "\($0.key)=\($0.value)" }
            return [instance.id, place(of: instance), instance.isEnabled ? "" : "disabled"] + metadata
        }
        for line in Columns.table(rows) { context.console.line(line) }
    }

    private static func place(of instance: Instance) -> String {
        guard let port = instance.port ?? instance.tlsPort else { return instance.address }
        return instance.address.contains(":") ? "[\(instance.address)]:\(port)" : "\(instance.address):\(port)"
    }

    private static func json(_ instance: Instance) -> JSON {
        let metadata = (instance.metadata ?? [:]).sorted { $0.key < $1.key }.map { ($0.key, JSON.string($0.value)) }
        return .object([
            ("service", .string(instance.service)), ("id", .string(instance.id)),
            ("address", .string(instance.address)),
            ("port", instance.port.map { .integer(Int64($0)) } ?? .null),
            ("tlsPort", instance.tlsPort.map { .integer(Int64($0)) } ?? .null), ("enabled", .bool(instance.isEnabled)),
            ("registered", .integer(instance.registeredMilliseconds)), ("metadata", .object(metadata)),
        ])
    }
}
