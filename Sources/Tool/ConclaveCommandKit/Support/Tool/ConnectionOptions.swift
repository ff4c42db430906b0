import ConclaveArguments
import ConclaveClient
import ConclaveCore

/// The options of every command that talks to servers.
package enum ConnectionOptions {
    package static let server = OptionSpecification(
        "--server", short: "-s", value: "HOSTS",
        help: "servers, as HOST:PORT[,HOST:PORT…][/CHROOT] (default: $CONCLAVE_SERVER, or else \(defaultServer))")
    package static let sessionTimeout = OptionSpecification(
        "--session-timeout", value: "TIME",
        help: "requested session timeout (default: 10s); the servers may adjust it to their limits")
    package static let connectTimeout = OptionSpecification(
        "--connect-timeout", value: "TIME", help: "try to reach a server for at most this long (default: 5s)")
    package static let auth = OptionSpecification(
        "--auth", value: "SCHEME:CREDENTIAL", repeats: true,
        help: "digest:USER:PASSWORD, sasl:USER:PASSWORD or kerberos:SERVICE[:KEYTAB]; "
            + "prefer $CONCLAVE_AUTH, which other users cannot see")
    static let tlsAuthorities = OptionSpecification(
        "--tls-ca", value: "FILE", offers: .files,
        help: "use TLS and trust the CAs in FILE; \"system\" trusts the system's CAs (default: $CONCLAVE_TLS_CA)")
    static let tlsCertificate = OptionSpecification(
        "--tls-cert", value: "FILE", offers: .files,
        help: "use mutual TLS with this client certificate (default: $CONCLAVE_TLS_CERT)")
    static let tlsKey = OptionSpecification(
        "--tls-key", value: "FILE", offers: .files,
        help: "private key, if not in --tls-cert (default: $CONCLAVE_TLS_KEY); $CONCLAVE_TLS_PASSWORD decrypts it")
    static let defaultACL = OptionSpecification(
        "--default-acl", value: "LIST",
        help: "ACL of new nodes (default: $CONCLAVE_DEFAULT_ACL, or else private to the client's identity, if any)")

    package static let all = [
        server, sessionTimeout, connectTimeout, auth, tlsAuthorities, tlsCertificate, tlsKey, defaultACL,
    ]
    package static let defaultServer = "127.0.0.1:2181"
    package static let statuses: [(status: Int32, meaning: String)] = [
        (ExitCode.unreachable, "no server could be reached, or the connection was lost")
    ]

    /// The servers that the command line, the environment or the default names.
    package static func servers(_ arguments: Arguments, _ context: ToolContext) -> String {
        arguments.text(server) ?? context.environment["CONCLAVE_SERVER"] ?? defaultServer
    }

    package static func options(
        _ arguments: Arguments, _ context: ToolContext
    ) throws(UsageError) -> ZooKeeperClient.Options {
        guard !servers(arguments, context).contains("://") else {
            throw UsageError("name the servers as HOST:PORT, not as a URL; the client port is 2181 by default")
        }
        var options = ZooKeeperClient.Options()
        options.pingsOften = true
        options.sessionTimeout = try arguments.duration(sessionTimeout) ?? .seconds(10)
        options.connectTimeout = try arguments.duration(connectTimeout) ?? .seconds(5)
        let credentials =
            (context.environment["CONCLAVE_AUTH"].map { [(origin: "CONCLAVE_AUTH", text: $0)] } ?? [])
            + arguments.texts(auth).map { (origin: auth.name, text: $0) }
        for (origin, text) in credentials {
            guard let colon = text.firstIndex(of: ":") else {
                // The error does not quote the value, which may be a password that was typed without its scheme.
                throw UsageError(
                    "\(origin) must look like SCHEME:CREDENTIAL" + (text.isEmpty ? ", but it is empty" : ""))
            }
            let secret = Array(text[text.index(after: colon)...].utf8)
            options.credentials.append(Credential(scheme: String(text[..<colon]), secret: secret))
        }
        options.instruments = notices(arguments, context)
        options.tls = tls(arguments, context)
        if let list = arguments.text(defaultACL) ?? context.environment["CONCLAVE_DEFAULT_ACL"] {
            options.defaultACL = try ACLText.parse(argument: list, logins: options.credentials)
        }
        return options
    }

    /// Explains a refusal of credentials whose scheme is not a standard one, as in `--auth USER:PASSWORD`. Such
    /// credentials are sent all the same, because Apache's servers can have custom schemes.
    static func refusedScheme(_ error: any Error, _ arguments: Arguments, _ context: ToolContext) -> ToolFailure? {
        guard (error as? ZooKeeperError)?.code == .authenticationFailed else { return nil }
        let credentials = arguments.texts(auth) + (context.environment["CONCLAVE_AUTH"].map { [$0] } ?? [])
        let schemes = ["digest:", "sasl:", "kerberos:", "ip:", "x509:"]
        guard credentials.contains(where: { text in !schemes.contains { text.hasPrefix($0) } }) else { return nil }
        return ToolFailure(
            "the server refused the credentials; write them as digest:USER:PASSWORD, sasl:USER:PASSWORD or "
                + "kerberos:SERVICE[:KEYTAB]")
    }

    static func notices(_ arguments: Arguments, _ context: ToolContext) -> ClientNotices {
        ClientNotices(console: context.console, isTimeoutChosen: arguments.text(sessionTimeout) != nil)
    }

    /// Returns the TLS settings, or `nil` for plaintext. A variable that is set but empty still enables TLS and then
    /// fails, so that a mistake in a script cannot silently disable TLS.
    private static func tls(_ arguments: Arguments, _ context: ToolContext) -> ZooKeeperClient.TLS? {
        let variable = { (name: String) in context.environment["CONCLAVE_TLS_" + name] }
        let authorities = arguments.text(tlsAuthorities) ?? variable("CA")
        let certificate = arguments.text(tlsCertificate) ?? variable("CERT")
        let key = arguments.text(tlsKey) ?? variable("KEY")
        guard authorities != nil || certificate != nil || key != nil else { return nil }
        return ZooKeeperClient.TLS(
            trustFile: authorities == "system" ? nil : authorities, certificateFile: certificate, keyFile: key,
            password: variable("PASSWORD"), trustPassword: variable("CA_PASSWORD"))
    }

    /// Connects, runs `body`, and always closes the session.
    ///
    /// - Parameter limit: The command's total timeout, which also caps the connect timeout unless it is `nil` or zero.
    package static func withClient<R: Sendable>(
        _ arguments: Arguments, _ context: ToolContext, within limit: Duration? = nil,
        _ body: (ZooKeeperClient) async throws -> R
    ) async throws -> R {
        var options = try options(arguments, context)
        if let limit, limit > .zero {
            options.connectTimeout = max(min(options.connectTimeout, limit), context.leastServerTimeout)
        }
        return try await withZooKeeperClient(connectedTo: servers(arguments, context), options: options, body)
    }

    /// Runs `body`, and runs it again with a new session after each outage.
    ///
    /// - Parameters:
    ///   - retriesAtStart: Whether to retry the first connection too. If not, a mistyped address fails the command.
    ///   - body: Returns `nil` to be run again. An error ends the command, unless it reports a lost session or hold.
    static func withSessions<R: Sendable>(
        _ arguments: Arguments, _ context: ToolContext, retriesAtStart: Bool = false,
        _ body: (ZooKeeperClient) async throws -> R?
    ) async throws -> R {
        var (retries, isAway) = (retriesAtStart, false)
        let sessions = SessionLoop.own(servers: servers(arguments, context), try options(arguments, context))
        return try await sessions.run { client -> R? in
            if isAway { context.console.errorLine("\(Tool.name): connected again") }
            (retries, isAway) = (true, false)
            return try await body(client)
        } backoff: { failure in
            guard retries, let error = failure.error as? ZooKeeperError,
                error.code.isOutage || error.code == .closed || error.code == .holdLost
            else { throw failure.error }
            try Task.checkCancellation()
            if !isAway {
                context.console.errorLine("\(Tool.name): \(error.message); resuming when a server is reachable")
            }
            isAway = true
            // A short, fixed backoff is enough, because each attempt already spends several seconds trying all servers.
            return .seconds(1)
        }
    }
}
