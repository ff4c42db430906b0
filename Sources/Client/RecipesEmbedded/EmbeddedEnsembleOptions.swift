public import ConclaveClient
public import ConclaveConsensus
import ConclaveCore

/// The optional settings of `withEmbeddedEnsemble`.
public struct EmbeddedEnsembleOptions: Sendable {
    /// The part that one replica plays in the ensemble.
    ///
    /// A member that the list no longer names keeps its server until the others have removed it, and is then a client.
    public enum Role: Hashable, Sendable {
        /// The replica is the member that has this machine's host name, so the host `shop-1` is the member
        /// `shop-1.shop`. If the members are numbered consecutively and the host name has a higher number, the replica
        /// is a ``client``. Any other host name is an error.
        case automatic
        /// The replica is the member with this entry in the list. An unlisted name is an error, unless the replica has
        /// been a member.
        case member(String)
        /// The replica runs no server, and connects to the members.
        case client
        /// The replica runs a single durable server, for development. The member list holds that server's address, or
        /// is empty for `127.0.0.1:2181`. Several standalone replicas would each elect a leader of their own.
        case standalone
    }

    /// The part that this replica plays. The default is ``Role/automatic``.
    public var role: Role
    /// A second secret that this replica accepts but never presents. Set it while you change the secret.
    public var alternateSecret: String?
    /// The options of the client that the body gets. A credential for the ensemble's secret is added to them, and
    /// `sessionFile` defaults to a file in the data directory. If `tls` is set, the server's port for clients speaks
    /// only TLS. If you change `connectTimeout` from its default, it also limits the wait for the first quorum.
    public var client: ZooKeeperClient.Options
    /// Keys and values of the server's configuration file, such as `["admin.serverPort": "8080"]`; see
    /// `docs/reference/ConfigurationKeys.md`. Unknown keys are refused, and so are keys that the members, the data
    /// directory and the secret already determine.
    public var serverSettings: [String: String]
    /// Receives the server's events and the warnings and errors of the client and its recipes, one at a time and in
    /// order. Log them, because they say why a replica is waiting and whether its disk has failed. The `instruments` in
    /// ``client`` get all events of the client. If neither is set, problems go to standard error.
    public var onEvent: (@Sendable (ServerEvent) -> Void)?
    /// How long the replica waits for the files and ports of its previous process. Only tests change it.
    var predecessorLimit = PredecessorWait.defaultLimit

    /// Creates options. Each parameter sets the property of the same name.
    public init(
        role: Role = .automatic, alternateSecret: String? = nil, client: ZooKeeperClient.Options = .init(),
        serverSettings: [String: String] = [:], onEvent: (@Sendable (ServerEvent) -> Void)? = nil
    ) {
        self.role = role
        self.alternateSecret = alternateSecret
        self.client = client
        self.serverSettings = serverSettings
        self.onEvent = onEvent
    }
}

extension EmbeddedEnsembleOptions: CustomReflectable {
    /// A mirror that shows only the role, so that printing the options reveals no secret or password.
    public var customMirror: Mirror { Mirror(self, children: ["role": role], displayStyle: .struct) }
}
