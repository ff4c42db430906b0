import ConclaveCore
import ConclaveIdentity
import ConclaveSystem
import ConclaveTLS

/// The SASL credentials from the users file and the JAAS login file.
struct Passwords: Sendable {
    private(set) var clients: [Login] = []
    /// The credentials that other servers may use. `own` is what this server uses to log in to them.
    private(set) var servers: [Login] = []
    private(set) var own: Login?
    private(set) var kerberos: KerberosKeys?
    /// Whether the login file has the section for clients.
    private(set) var hasSection = false
    /// Whether the users file is blank, without even a comment.
    private(set) var isListEmpty = false
    private(set) var warnings: [String] = []

    /// Reads the files. Blocks.
    init(_ configuration: ServerConfiguration) throws {
        let (settings, peers) = (configuration.security, configuration.ensemble?.security ?? PeerSecuritySettings())
        let section = settings.loginSection ?? "Server"
        let (server, learner) = (peers.serverSection ?? "QuorumServer", peers.learnerSection ?? "QuorumLearner")
        let used = [section] + (peers.offersLogin ? [server] : []) + (peers.logsIn ? [learner] : [])
        let file = try settings.loginFile.map(LoginFile.path).map { path in
            try read(path) { try LoginFile($0, environment: Self.variables(settings), using: used) }
        }
        (clients, kerberos) = (file?.users(of: section) ?? [], file?.kerberos(of: section))
        hasSection = file?.has(section) == true
        if let path = settings.usersFile {
            let (list, isEmpty) = try read(path) { [clients] in
                (try UserList($0, after: clients), $0.allSatisfy(\.isWhitespace))
            }
            isListEmpty = isEmpty
            clients = list.logins
            warnings += list.warnings.map { "\(path): \($0)" }
        }
        if let password = settings.superPassword {
            clients = clients.filter { $0.user != "super" } + [Login(user: "super", password: password)]
        }
        clients += settings.logins
        (servers, own) = (peers.logins, peers.logins.first)
        guard peers.offersLogin, servers.isEmpty else { return }
        (servers, own) = (file?.users(of: server) ?? [], peers.logsIn ? file?.login(of: learner) : nil)
        guard !servers.isEmpty else {
            throw KeyProblem(
                "quorum.auth.enableSasl",
                "SASL between servers is DIGEST-MD5, and needs user_NAME in the section \(server) of conclave.loginFile"
            )
        }
        guard own != nil || !peers.logsIn else {
            throw KeyProblem(
                "quorum.auth.learnerRequireSasl",
                "SASL needs username and password in the section \(learner) of conclave.loginFile")
        }
    }

    /// Returns a reason to keep the `old` credentials if the reloaded files seem to have been emptied by mistake.
    func loss(against old: Passwords) -> String? {
        if isListEmpty, !old.isListEmpty { return "the file of conclave.users is empty; leave a comment in it" }
        if old.hasSection, !hasSection { return "the login file has lost its section for clients" }
        return clients.isEmpty && !old.clients.isEmpty && kerberos == nil ? "no user would be left" : nil
    }

    static func files(of settings: SecuritySettings) -> [String] {
        [settings.loginFile.map(LoginFile.path), settings.usersFile].compactMap(\.self)
    }

    /// Returns the variables that a login file can reference: common Java properties, the environment and `-D` options.
    private static func variables(_ settings: SecuritySettings) -> [String: String] {
        let (host, account) = (HostFacts.current, HostFacts.account())
        let standard = [
            "user.home": account?.home ?? host.homeDirectory, "user.name": account?.name ?? host.userName,
            "user.dir": host.workingDirectory,
            "file.separator": "/",
        ]
        return standard.merging(ProcessEnvironment.all) { $1 }.merging(settings.javaProperties) { $1 }
    }

    private func read<Content>(_ path: String, _ parse: (String) throws -> Content) throws -> Content {
        let bytes = try StoreFile.read(path)
        // In UTF-16, even the marks of comments are misread.
        guard !bytes.contains(0) else { throw SecurityError("\(path): \(TextFile.refusal)") }
        do { return try parse(TextFile.text(of: bytes)) } catch { throw SecurityError("\(path): \(error)") }
    }
}

/// Reloads the ``Passwords`` when their files change. Only one thread may use a value at a time.
struct PasswordReload: Sendable {
    enum Change: Sendable {
        case none
        /// A file has changed and may be partly written. It is loaded if the next poll finds no further change.
        case unsettled
        case reloaded(Passwords)
        case failed(String)
    }

    /// The credentials that the server currently uses.
    var current: Passwords?
    private let configuration: ServerConfiguration
    private var used: [PrivateFile.Stamp?]
    private var seen: [PrivateFile.Stamp?]

    /// Records the state of the files, blocking on file I/O. Create this value before first reading the files, so that
    /// no change is missed.
    init(_ configuration: ServerConfiguration) {
        self.configuration = configuration
        used = Passwords.files(of: configuration.security).map(PrivateFile.stamp)
        seen = used
    }

    var hasFiles: Bool { !used.isEmpty }

    /// Checks the files and reloads them once a change has settled. Blocks on file I/O.
    mutating func checkForChange() -> Change {
        let stamps = { [configuration] in Passwords.files(of: configuration.security).map(PrivateFile.stamp) }
        let before = exchange(&seen, with: stamps())
        guard seen != used else { return .none }
        guard seen == before else { return .unsettled }
        let result = Result { try Passwords(configuration) }
        guard stamps() == seen else { return .unsettled }
        used = seen
        switch result {
        case .failure(let error): return .failed("\(error)")
        case .success(let passwords):
            if let loss = current.flatMap(passwords.loss) { return .failed(loss) }
            current = passwords
            return .reloaded(passwords)
        }
    }
}
