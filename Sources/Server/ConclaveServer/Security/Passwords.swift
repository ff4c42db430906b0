import ConclaveCore
import ConclaveIdentity
import ConclaveSystem
import ConclaveTLS

/// Who logs in with which password, as the file of users and the login file say.
struct Passwords: Sendable {
    private(set) var clients: [Login] = []
    /// Who may log in as a server, and as whom this server does elsewhere.
    private(set) var servers: [Login] = []
    private(set) var own: Login?
    private(set) var kerberos: KerberosKeys?
    /// Whether the login file has the section for clients.
    private(set) var hasSection = false
    /// Whether the file of users has nothing in it, not even a comment.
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
        guard peers.offersLogin else { return }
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

    /// Why these look like a mistake, in place of others that are in use.
    func loss(against old: Passwords) -> String? {
        if isListEmpty, !old.isListEmpty { return "the file of conclave.users is empty; leave a comment in it" }
        if old.hasSection, !hasSection { return "the login file has lost its section for clients" }
        return clients.isEmpty && !old.clients.isEmpty && kerberos == nil ? "no user would be left" : nil
    }

    static func files(of settings: SecuritySettings) -> [String] {
        [settings.loginFile.map(LoginFile.path), settings.usersFile].compactMap(\.self)
    }

    /// The environment, and those of Java's properties that login files use.
    private static func variables(_ settings: SecuritySettings) -> [String: String] {
        let (host, account) = (HostFacts.current, HostFacts.account())
        let standard = [
            "user.home": account?.home ?? host.homeDirectory, "user.name": account?.name ?? host.userName,
            "user.dir": host.workingDirectory,
            "file.separator": "/",
        ]
        return standard.merging(ProcessEnvironment.all) { $1 }.merging(settings.javaProperties) { $1 }
    }

    private mutating func read<Content>(_ path: String, _ parse: (String) throws -> Content) throws -> Content {
        let bytes = try StoreFile.read(path)
        let text = Properties.text(of: bytes)
        if String(validating: Properties.singleBytes(bytes), as: UTF8.self) == nil {
            warnings.append("\(path) is not UTF-8, and is read as ISO 8859-1")
        }
        do { return try parse(text) } catch { throw SecurityError("\(path): \(error)") }
    }
}

/// Reads the ``Passwords`` again when their files change. For one thread at a time.
struct PasswordReload: Sendable {
    enum Change: Sendable {
        case none
        /// A file has changed, and may be half written: it counts if the next look finds it the same.
        case unsettled
        case reloaded(Passwords)
        case failed(String)
    }

    /// What is in use.
    var current: Passwords?
    private let configuration: ServerConfiguration
    private var used: [PrivateFile.Stamp?]
    private var seen: [PrivateFile.Stamp?]

    /// To be made before the files are read for the first time. Blocks.
    init(_ configuration: ServerConfiguration) {
        self.configuration = configuration
        used = Passwords.files(of: configuration.security).map(PrivateFile.stamp)
        seen = used
    }

    var hasFiles: Bool { !used.isEmpty }

    /// Blocks.
    mutating func look() -> Change {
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
