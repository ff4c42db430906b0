import ConclaveArguments
import ConclaveClient
import ConclaveCore
import ConclaveIdentity
import ConclaveMirror
import ConclaveSession
import ConclaveSystem
import Synchronization

/// Implements `conclave mirror`, which replicates subtrees of another ensemble or shows how far behind a copy is.
package enum MirrorTool: ToolCommand {
    static let from = OptionSpecification("--from", value: "HOSTS", help: "servers of the source")
    static let once = OptionSpecification("--once", help: "bring the copy up to date and exit")
    static let adopt = OptionSpecification(
        "--adopt",
        help:
            "replace the copy if INTO mirrors other paths or another source, or has nodes that new credentials cannot read"
    )
    static let compareEvery = OptionSpecification(
        "--compare-every", value: "TIME",
        help: "interval between full comparisons, which detect changed ACLs (default: 1m)")
    static let maximumSize = OptionSpecification(
        "--max-size", value: "MIB",
        help: "exit if the subtrees exceed this size; they are kept in memory (default: 256)")
    static let status = OptionSpecification("--status", help: "only print how far behind the copy at INTO is")
    static let maximumLag = OptionSpecification(
        "--max-lag", value: "TIME", help: "with --status: fail if the copy lags by more than this")

    /// The `--from-…` options for the source's credentials. The target's credentials are never sent to the source.
    private static let sourceOptions = [
        ConnectionOptions.auth, ConnectionOptions.tlsAuthorities, ConnectionOptions.tlsCertificate,
        ConnectionOptions.tlsKey,
    ].map { plain in
        let own = OptionSpecification(
            "--from" + plain.name.dropFirst(), value: plain.value, repeats: plain.repeats, offers: plain.offers,
            help: "as \(plain.name), for the source")
        return (own: own, plain: plain)
    }

    package static let specification = CommandSpecification(
        "mirror", summary: "replicate subtrees of another ensemble, asynchronously", usage: "INTO [PATH…] [OPTIONS]",
        examples: "conclave mirror /mirrors/east /config --from east:2181 --server west:2181",
        details: """
            Copies each PATH from the source ensemble (--from) to INTO/copy/PATH in the target ensemble (--server). \
            The mirror then keeps the copy up to date, and resumes after an outage. INTO must be a new path or an \
            existing mirror. The data of the node INTO tells readers how far behind the copy is. A second mirror with \
            the same INTO waits as a standby.

            With --auth or --tls-cert, only the mirror can write the copy, and clients that may read a source node can \
            read its copy. Without these options, a node is copied only if its ACL grants all permissions to \
            everybody. Environment variables for the source begin with CONCLAVE_FROM_, such as $CONCLAVE_FROM_AUTH.
            """,
        options: [from, once, adopt, compareEvery, maximumSize, status, maximumLag, ServiceClient.quiet]
            + sourceOptions.map(\.own) + ConnectionOptions.all,
        arguments: 1...101,
        statuses: ConnectionOptions.statuses + [(ExitCode.notAcquired, "with --once: another mirror is active")])

    private static let reportEvery = Duration.seconds(10)

    package static func run(_ arguments: Arguments, _ context: ToolContext) async throws -> Int32 {
        let into = try arguments.path(at: 0)
        if arguments.has(status) { return try await show(into, arguments, context) }
        guard let hosts = arguments.text(from), arguments.positional.count > 1 else {
            throw UsageError("expected INTO PATH --from HOSTS, or INTO --status")
        }
        guard !arguments.has(maximumLag) else { throw UsageError("--max-lag is for --status") }
        let roots = try arguments.positional.indices.dropFirst().map {
            NodePath(try arguments.path(at: $0, allowsRoot: true))
        }
        let servers = ConnectionOptions.servers(arguments, context)
        for (paths, side) in [(roots, hosts), ([NodePath(into)], servers)] where try ConnectString(side).chroot == .none
        {
            for path in paths where sequence(first: path, next: \.parent).contains("/zookeeper") {
                throw UsageError("\(path) belongs to the servers")
            }
        }
        let options = try ConnectionOptions.options(arguments, context)
        let access = MirrorAccess(hasIdentity: !options.credentials.isEmpty || options.tls?.certificateFile != nil)
        var settings = MirrorSettings(into: into, roots: roots, access: access)
        settings.adopts = arguments.has(adopt)
        if let size = try arguments.integer(maximumSize, in: 1...1_000_000) { settings.limitBytes = size << 20 }
        if let time = try arguments.duration(compareEvery) { settings.compareEvery = time }
        let reading = try optionsOfSource(arguments, context)
        // An unreadable certificate is ignored here, because the client reports that error itself.
        let certificate = reading.tls?.certificateFile.flatMap { try? PrivateFile.read($0, limitBytes: 1 << 20) }
        settings.fingerprint = fingerprint(reading.credentials, certificate: certificate ?? [], into: into)
        try await checkAboveChroot(of: servers, into, options)

        let source = try EnsembleClient(connectingTo: hosts, options: reading)
        let target = try EnsembleClient(connectingTo: servers, options: options)
        let reporter = Reporter(
            context.console, isQuiet: arguments.has(ServiceClient.quiet), serves: !arguments.has(once))
        var mirror = SubtreeMirror(from: source, to: target, settings) { reporter.warn($0) }
        var failure: (any Error)?
        do {
            try await target.ready()
            if arguments.has(once) {
                try await copy(&mirror, into, reporter)
            } else {
                try await follow(&mirror, reporter)
            }
        } catch let interruption as SubtreeMirror.Interruption {
            failure = explained(interruption)
        } catch {
            failure = error
        }
        await target.close()
        await source.close()
        if let failure { throw failure }
        return ExitCode.success
    }

    /// Returns a three-byte hash of the credentials: enough to notice a change, but too short to identify a password.
    private static func fingerprint(_ credentials: [Credential], certificate: [UInt8], into: String) -> [UInt8] {
        let parts = credentials.map { SHA2.hash256(Array("\($0.scheme):".utf8) + $0.secret) }
        let sorted = parts.sorted { $0.lexicographicallyPrecedes($1) }.flatMap { $0 }
        return Array(SHA2.hash256(Array(into.utf8) + sorted + certificate).prefix(3))
    }

    /// Throws if the target's chroot lies inside another mirror. The check connects without the chroot, which would
    /// hide that mirror's top node.
    private static func checkAboveChroot(of servers: String, _ into: String, _ options: ZooKeeperClient.Options)
        async throws
    {
        let hosts = String(servers.prefix { $0 != "/" })
        let chroot = String(servers.dropFirst(hosts.count))
        guard chroot.split(separator: "/").contains(where: { MirrorTarget.ownNames.contains(String($0)) }) else {
            return
        }
        try await withZooKeeperClient(connectedTo: hosts, options: options) {
            try await MirrorTarget.checkIsOutsideOtherMirrors(NodePath(chroot + into), $0)
        }
    }

    private static func copy(_ mirror: inout SubtreeMirror, _ into: String, _ reporter: Reporter) async throws {
        guard let status = try await mirror.round() else {
            throw ToolFailure("another mirror is on duty at \(into)", status: ExitCode.notAcquired)
        }
        reporter.say(status.line(at: SystemClock.wallTime()))
    }

    private static func explained(_ interruption: SubtreeMirror.Interruption) -> ToolFailure {
        let failure = Tool.failure(interruption.cause)
        let hint =
            interruption.side == .target && interruption.cause.code == .noAuth
            ? "; only the identity that made a copy may write it (--auth)" : ""
        return ToolFailure("\(interruption.side): \(failure.message)\(hint)", status: failure.status)
    }

    private static func follow(_ mirror: inout SubtreeMirror, _ reporter: Reporter) async throws {
        // Report from a separate task, because the rounds block while a connection is down.
        let reporting = Task {
            while true {
                try await Task.sleep(for: reportEvery)
                reporter.report()
            }
        }
        defer { reporting.cancel() }
        enum Phase: Equatable { case starting, copying, standingBy, interrupted(SubtreeMirror.Side) }
        var phase = Phase.starting
        try await mirror.follow { outcome in
            let before = phase
            switch outcome {
            case .success(let status):
                reporter.status.withLock { $0 = status }
                phase = status == nil ? .standingBy : .copying
                if phase != before {
                    reporter.say(status?.line(at: SystemClock.wallTime()) ?? "stands by: another mirror is on duty")
                }
            case .failure(let interruption):
                phase = .interrupted(interruption.side)
                if phase != before { reporter.warn("\(explained(interruption).message); retrying") }
            }
        }
    }

    private static func show(_ into: String, _ arguments: Arguments, _ context: ToolContext) async throws -> Int32 {
        guard arguments.positional.count == 1, !arguments.has(from) else {
            throw UsageError("--status takes INTO alone")
        }
        let limit = try arguments.duration(maximumLag)
        let node = try await ConnectionOptions.withClient(arguments, context) { try await $0.data(at: into) }
        guard let status = MirrorStatus(node.bytes) else { throw ToolFailure("\(into) is not a mirror") }
        let now = SystemClock.wallTime()
        context.console.line(status.line(at: now))
        if let limit, status.lag(at: now).map({ $0 > limit }) ?? true {
            throw ToolFailure("\(into) may be more than \(DurationText.format(limit)) behind")
        }
        return ExitCode.success
    }

    private static func optionsOfSource(_ arguments: Arguments, _ context: ToolContext) throws
        -> ZooKeeperClient.Options
    {
        let shared = [ConnectionOptions.sessionTimeout, ConnectionOptions.connectTimeout].map { (own: $0, plain: $0) }
        let words = (sourceOptions + shared).flatMap { own, plain in arguments.texts(own).map { "\(plain.name)=\($0)" }
        }
        let prefix = "CONCLAVE_FROM_"
        var environment: [String: String] = [:]
        for (name, value) in context.environment where name.hasPrefix(prefix) {
            environment["CONCLAVE_" + name.dropFirst(prefix.count)] = value
        }
        do {
            return try ConnectionOptions.options(
                ArgumentParser(specification).parse(words + arguments.positional),
                ToolContext(console: context.console, environment: environment))
        } catch {
            throw UsageError("for the source, \(error.message)")
        }
    }

    private final class Reporter: Sendable {
        let status = Mutex<MirrorStatus?>(nil)
        private let console: Console
        private let isQuiet: Bool
        /// Whether the mirror runs as a service, which continues even if its output can no longer be written.
        private let serves: Bool

        init(_ console: Console, isQuiet: Bool, serves: Bool) {
            (self.console, self.isQuiet, self.serves) = (console, isQuiet, serves)
        }

        func say(_ text: String) {
            guard !isQuiet else { return }
            if serves { console.report(text) } else { console.line(text) }
        }

        func warn(_ text: String) { console.errorLine("\(Tool.name) mirror: \(text.visible())") }
        func report() { if let status = status.withLock({ $0 }) { say(status.line(at: SystemClock.wallTime())) } }
    }
}

extension MirrorStatus {
    func lag(at now: WallTime) -> Duration? { time.map { .milliseconds(max(0, now.milliseconds - $0)) } }

    func line(at now: WallTime) -> String {
        guard let through, let lag = lag(at: now) else { return "the first copy is not complete" }
        return "at most \(DurationText.format(lag)) behind, through \(through.visible()); nodes: \(nodes.grouped)"
            + (leftOut > 0 ? ", left out: \(leftOut.grouped)" : "")
    }
}
