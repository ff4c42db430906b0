import ConclaveConsensus
import ConclaveCore
import ConclaveReplica

/// A server's ensemble settings: the members, this server's id, and the limits.
///
/// Each property names the key of Apache ZooKeeper's configuration file that sets it, followed by its default.
package struct EnsembleSettings: Sendable {
    private static let defaults = EnsembleOptions(myID: ServerID(rawValue: 0))

    // MARK: Members

    /// The ensemble as the files list it; a newer one may be in the data. Keys `server.N`, `group.N`, `weight.N`.
    package var configuration: EnsembleConfiguration
    /// A configuration that was proposed, and perhaps committed, before the server last stopped. It comes from
    /// `<file>.dynamic.next`, and is always newer than ``configuration``.
    package var pending: EnsembleConfiguration?
    /// Which of the members this server is; `nil` until ``ServerConfiguration/identify(as:)``. File `myid`.
    package var myID: ServerID?
    /// How the members prove who they are. Keys `sslQuorum`, `quorum.auth.…` and others.
    var security = PeerSecuritySettings()
    /// The role that the file declares for this server. The server list takes precedence. Key `peerType`, none.
    package var expectedRole: EnsembleMember.Role?
    /// Whether this server has a client port. Both the server list and `clientPort` may omit it.
    package var servesClients = true
    /// Whether a single voter runs as a standalone server. Key `standaloneEnabled`, `true`.
    package var standaloneEnabled = true
    /// Whether the ensemble can be changed while it runs. Key `reconfigEnabled`, `false`.
    package var reconfigEnabled = defaults.reconfigEnabled
    /// Whether this server serves clients itself while it leads. Key `leaderServes`, `yes`.
    package var leaderServesClients = ServerOptions().leaderServesClients
    /// Whether sessions are local to the client's server. Local sessions cost no transaction, own no ephemeral nodes,
    /// and end when the client moves to another server. All servers should use the same value. Key
    /// `localSessionsEnabled`, `false`.
    package var localSessionsEnabled = ServerOptions().localSessions
    /// Whether a local session becomes global when it creates an ephemeral node. Key `localSessionsUpgradingEnabled`,
    /// `false`.
    package var localSessionsUpgradingEnabled = ServerOptions().upgradesLocalSessions
    /// Whether a server serves read-only clients after two seconds without a leader, or after a tick if that is longer.
    /// The four-letter word `isro` is then always answered. Key `readonlymode.enabled`, `false`; Apache's servers
    /// accept it only as a JVM property.
    package var readOnlyModeEnabled = ServerOptions().readOnlyMode

    // MARK: Limits

    /// The number of ticks that learners have to connect to the leader and catch up. Key `initLimit`, required.
    package var initLimitTicks = 0
    /// Ticks without a sign of life before a connection counts as dead. Key `syncLimit`, required.
    package var syncLimitTicks = 0
    /// Ticks that a learner tries to reach its leader; `nil` for ``initLimitTicks``. Key `connectToLearnerMasterLimit`.
    package var connectToLeaderLimitTicks: Int?
    /// By how many bytes a packet between servers may exceed the largest client frame; `nil` allows twice that frame's
    /// size in total. Key `jute.maxbuffer.extrasize`.
    package var extraPacketBytes: Int?

    // MARK: Connections between servers

    /// The port on which followers serve observers, which try it before the leader; `nil` disables that. Key
    /// `observerMasterPort`, 0 for `nil`.
    package var observerPort: Int?
    /// Whether the ports for other servers are opened on all addresses instead of the listed ones. Key
    /// `quorumListenOnAllIPs`, `false`.
    package var listensOnAllAddresses = false
    /// How many times, a second apart, the server tries to bind its own address while that is unresolvable or not
    /// local; 0 means forever. Key `electionPortBindRetry`, 30 (Apache: 3).
    package var addressTries = 30
    /// How long the handshake of an election connection may take; `nil` for ``syncLimitTicks``. Key
    /// `quorumCnxnTimeoutMs`.
    package var handshakeTimeoutMilliseconds: Int?
    /// Whether the system probes idle connections. Key `tcpKeepAlive`, `false`.
    package var keepsConnectionsAlive = false
    /// Whether servers have several addresses. Key `multiAddress.enabled`, `false`.
    package var multipleAddressesEnabled = false

    // MARK: Consensus

    /// The options that keys set directly: heartbeats, leases, election timing and catching up. Only
    /// ``options(as:tickMilliseconds:maximumFrameBytes:)`` returns the complete set, with the id, the tick and limits.
    package var consensus = defaults

    // MARK: Origin

    /// The files from which these settings were read. If this is `nil`, reconfigurations are not written to any file.
    package var files: ConfigurationFiles? {
        get { if case .files(let files) = source { files } else { nil } }
        set { source = newValue.map(Source.files) }
    }
    /// What only the server of an embedded ensemble has.
    var embedded: EmbeddedMember? {
        get { if case .roster(let member) = source { member } else { nil } }
        set { source = newValue.map(Source.roster) }
    }
    private var source: Source?
    /// The location of each key as `file:line`, for error messages.
    var places: [String: String] = [:]
    /// The member whose `server.N` line has already been applied to the rest of the server's configuration.
    var settledID: ServerID?
    /// Whether the client port and address were set explicitly, in which case the server list must not contradict them.
    var isChosen = (clientPort: true, clientAddress: false)

    /// Where the server list has come from, and where changes of it are stored.
    private enum Source {
        case files(ConfigurationFiles)
        case roster(EmbeddedMember)
    }

    package init(configuration: EnsembleConfiguration, myID: ServerID? = nil) {
        self.configuration = configuration
        self.myID = myID
    }

    /// Returns the prefix `file:line: ` for a message about a key, or an empty string if the location is unknown.
    func place(of key: String) -> String { places[key].map { $0 + ": " } ?? "" }
}

extension EnsembleSettings {
    /// This server's entry in the server list. An embedded server may listen elsewhere, or not be listed yet.
    package var me: EnsembleMember? { embedded?.listener ?? myID.flatMap(configuration.member) }

    /// The addresses on which this server listens for other servers, with IPv6 hosts unbracketed. The list is empty
    /// until the server's id is known.
    package var listeningAddresses: [EnsembleMember.Address] {
        guard let me else { return [] }
        guard listensOnAllAddresses else { return me.addresses }
        // Listen only once for each pair of ports, which several addresses may share.
        var all: [EnsembleMember.Address] = []
        for address in me.addresses {
            let host = address.host.utf8.contains(UInt8(ascii: ":")) ? "::" : "0.0.0.0"
            let any = EnsembleMember.Address(
                host: host, quorumPort: address.quorumPort, electionPort: address.electionPort)
            if !all.contains(any) { all.append(any) }
        }
        return all
    }

    /// Returns the options for the consensus machines.
    ///
    /// - Parameter maximumFrameBytes: the longest frame of a client, which packets between servers must be able to
    ///   carry.
    package func options(as id: ServerID, tickMilliseconds: Int, maximumFrameBytes: Int) -> EnsembleOptions {
        var options = consensus
        options.myID = id
        options.tickMilliseconds = Int64(tickMilliseconds)
        options.initLimit = Int64(initLimitTicks)
        options.syncLimit = Int64(syncLimitTicks)
        options.connectToLeaderLimit = connectToLeaderLimitTicks.map { Int64($0) }
        options.membership = embedded != nil ? .embedded : reconfigEnabled ? .dynamic : .fixed
        options.observerPort = observerPort
        options.handshakeTimeoutMilliseconds = handshakeTimeoutMilliseconds.map { Int64($0) }
        let sizes = SizeLimits(requestBytes: maximumFrameBytes, extraBytes: extraPacketBytes)
        options.maximumPacketBytes = sizes.packetBytes
        // A learner's queue must hold the largest transaction, with room for the transactions ahead of it.
        options.learnerQueueBytes = max(options.learnerQueueBytes, 4 * sizes.transactionBytes)
        return options
    }
}
