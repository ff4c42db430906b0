import ConclaveConsensus
import ConclaveCore
import ConclaveIdentity
import ConclaveKerberos
import ConclaveReplica
import ConclaveSystem
import ConclaveTLS
import ConclaveTree

/// The keys and passwords of a server, read from the files that its configuration names.
struct ServerSecurity: Sendable {
    private(set) var gatekeeper = Gatekeeper()
    private(set) var passwordReload: PasswordReload
    private(set) var kerberos: (service: KerberosService, worker: KerberosWorker)?
    private(set) var access = AccessOptions()
    private(set) var peers = PeerSecurity()
    private(set) var warnings: [String] = []

    /// The TLS stores for clients, or `nil` if no client port uses TLS.
    var clients: TLSSource? { gatekeeper.clients }
    /// Whether a client that uses TLS must present a certificate.
    var needsCertificate: Bool { clients?.context.settings.clientAuthentication == .need }

    /// Loads the stores and password files. Blocks on file I/O.
    /// - Throws: `.badConfiguration` if a configured protection cannot be provided.
    init(_ configuration: ServerConfiguration) throws(ZooKeeperError) {
        passwordReload = PasswordReload(configuration)
        do {
            let (settings, passwords) = (configuration.security, try Passwords(configuration))
            passwordReload.current = passwords
            for path in Passwords.files(of: settings) { checkMode(of: path) }
            (gatekeeper.identityName, gatekeeper.superSubject) = (settings.identityName, settings.superSubject)
            if settings.servesTLS {
                let keys = settings.clientKeys
                gatekeeper.clients = try load("client", keys.settings(), reloads: keys.reloads)
                gatekeeper.verifiesClientHosts = try keys.verifiesDialler()
            }
            try takeLogins(settings, passwords)
            setAccess(settings)
            if let ensemble = configuration.ensemble {
                try loadPeers(ensemble, settings.quorumKeys, passwords)
                peers.admission.unlisted = ruleForUnlisted(ensemble, hasPlainPort: configuration.hasPlainPort)
            }
        } catch {
            throw ZooKeeperError(.badConfiguration, message: "\(error)")
        }
    }

    /// Adds the admin port's TLS stores, if it has any.
    mutating func complete(admin: TLSSource?, _ settings: SecuritySettings) {
        if let admin { add("admin", admin, reloads: settings.quorumKeys.reloads) }
    }

    private mutating func setAccess(_ settings: SecuritySettings) {
        access.schemes += settings.schemes + (clients == nil ? [] : [.x509])
        access.requiredSchemes = settings.requiredSchemes
        access.superSubject = settings.superSubject
        access.hasSecurePort = settings.securePort != nil
        access.superUsers = settings.superUsers
        access.keepsFailedClients = settings.keepsFailedClients
        access.secret = SystemRandom.bytes(32)
        access.openNodes = settings.openNodes
        access.audits = settings.audits
    }

    private mutating func takeLogins(_ settings: SecuritySettings, _ passwords: Passwords) throws {
        let section = settings.loginSection ?? "Server"
        access.logins = passwords.clients
        warnings += passwords.warnings
        if let keys = passwords.kerberos { try loadKerberos(keys, settings) }
        // Enable SASL even if the files list no users yet, because a reload may add some.
        if !access.logins.isEmpty || kerberos != nil || settings.usersFile != nil || passwords.hasSection {
            access.schemes.append(.sasl)
        }
        guard access.logins.isEmpty, kerberos == nil else { return }
        let reason = "neither conclave.users nor the section \(section) of conclave.loginFile names a user"
        if settings.requiredSchemes.contains(.sasl) { throw SecurityError("SASL is required, but \(reason)") }
        if passwords.hasSection || settings.schemes.contains(.sasl) || !settings.superUsers.isEmpty {
            warnings.append("no client can log in with SASL: \(reason)")
        }
    }

    private mutating func loadKerberos(_ keys: KerberosKeys, _ settings: SecuritySettings) throws {
        let names: KerberosNames
        do {
            names = try KerberosNames(
                rules: settings.principals.rules ?? "DEFAULT", removesHost: settings.principals.removesHost,
                removesRealm: settings.principals.removesRealm)
        } catch {
            throw KeyProblem("security.auth_to_local", error.description)
        }
        if let keytab = keys.keytab { checkMode(of: keytab) }
        kerberos = (try KerberosService(keys, names), KerberosWorker(limit: Limits.kerberosLogins.value))
        access.acceptsKerberos = true
        if let problem = KerberosService.replayCacheProblem(in: ProcessEnvironment.all) { warnings.append(problem) }
    }

    private mutating func loadPeers(_ ensemble: EnsembleSettings, _ keys: TLSKeys, _ passwords: Passwords) throws {
        let settings = ensemble.security
        peers.settings = settings
        if settings.servesTLS {
            let (accepting, dialling) = try keys.settings(ofServerAt: ensemble.me?.addresses.map(\.host) ?? [])
            peers.tls = try load("quorum", accepting, reloads: keys.reloads)
            peers.diallingTLS = try dialling.map { try load("dialling", $0, reloads: keys.reloads) } ?? peers.tls
            peers.admission.checksCertificate = try keys.verifiesDialler()
        }
        if settings.offersLogin { peers.secret = SystemRandom.bytes(32) }
        (peers.logins, peers.own) = (passwords.servers, passwords.own)
    }

    /// Decides about servers that are not listed. Any admitted server gets all data, so an ensemble that demands a
    /// login from its clients does not give it to a stranger that has proved nothing.
    private func ruleForUnlisted(_ ensemble: EnsembleSettings, hasPlainPort: Bool) -> PeerAdmission.Unlisted {
        if let refuses = ensemble.security.refusesUnlisted { return refuses ? .refused : .admitted }
        if peers.isClosed { return ensemble.reconfigEnabled ? .admitted : .refused }
        guard !access.requiredSchemes.isEmpty || needsCertificate && !hasPlainPort else { return .admitted }
        return ensemble.reconfigEnabled ? .admittedBySingleVoter : .refused
    }

    private mutating func load(_ name: String, _ settings: TLSSettings, reloads: Bool) throws -> TLSSource {
        let source = try TLSSource(settings)
        add(name, source, reloads: reloads)
        return source
    }

    private mutating func add(_ name: String, _ source: TLSSource, reloads: Bool) {
        let context = source.context
        gatekeeper.stores.append(Gatekeeper.Store(name: name, source: source, reloads: reloads))
        for case let path? in [context.settings.keyStore?.path, context.settings.keyStore?.passwordPath] {
            checkMode(of: path)
        }
        // Expired certificates are left out here, because `CertificateWatch` logs them every day.
        for flaw in TLSProblem.all(in: context, at: CalendarTime(SystemClock.wallTime()))
        where flaw.kind != .expired && !warnings.contains(flaw.description) { warnings.append(flaw.description) }
    }

    private mutating func checkMode(of path: String) {
        let warning = "\(path) holds a secret, and every user of this machine may read it; restrict it with chmod o-r"
        if PrivateFile.stamp(path)?.isPublic == true, !warnings.contains(warning) { warnings.append(warning) }
    }
}

extension ServerSecurity {
    /// Returns one warning that lists the ports on which other machines can connect without authentication, or no
    /// warning if there is no such port.
    func exposure(plain: [SocketAddress], secure: [SocketAddress], peers addresses: [SocketAddress]) -> [String] {
        let isEnforced =
            !access.requiredSchemes.isEmpty && access.requiredSchemes.allSatisfy { $0 == .x509 || $0 == .sasl }
        let doors: [(addresses: [SocketAddress], isClosed: Bool, text: String)] = [
            (plain, isEnforced, "as a client, without TLS (secureClientPort, enforce.auth.enabled)"),
            (secure, isEnforced || needsCertificate, "as a client (ssl.clientAuth=need, enforce.auth.enabled)"),
            (addresses, peers.isClosed, "as a server, and read and change everything (sslQuorum)"),
        ]
        let open = doors.filter { !$0.isClosed }.compactMap { door -> String? in
            let ports = Set(door.addresses.filter { !$0.isLoopback }.map(\.port)).sorted().map { String($0) }
            return ports.isEmpty ? nil : "at port \(ports.joined(separator: " or ")) \(door.text)"
        }
        return open.isEmpty ? [] : ["anybody on the network may connect " + open.joined(separator: "; ")]
    }
}

/// How servers authenticate to each other. By default they do not.
struct PeerSecurity: Sendable {
    var settings = PeerSecuritySettings()
    var tls: TLSSource?
    /// The TLS stores for outgoing connections. They equal `tls` unless a separate client key store is configured.
    var diallingTLS: TLSSource?
    var admission = PeerAdmission()
    /// The credentials that other servers may use. `own` is what this server uses to log in to them.
    var logins: [Login] = []
    var own: Login?
    /// The random bytes from which SASL nonces are derived.
    var secret: [UInt8] = []

    /// Whether every peer must present a certificate or a password.
    var isClosed: Bool {
        settings.requiresLogin || !settings.unifiesPorts && tls?.context.settings.clientAuthentication == .need
    }

    /// Whether an incoming connection must pass a ``PeerGate`` before the state machine learns of it.
    var hasGate: Bool { settings.offersLogin || admission.unlisted != .admitted || admission.checksCertificate }
}
