import ConclaveConsensus
import ConclaveCore
import ConclaveReplica
import ConclaveStorage
import ConclaveSystem
import ConclaveWire

/// What the start of a server of an ensemble needs beyond that of a standalone server.
enum EnsembleStarter {
    /// Starts a server. A member of an ensemble whose own address is not there yet waits for it.
    ///
    /// - Parameter isGivenUp: asked while it waits; the result is then the error that it waits for.
    static func start(
        _ configuration: ServerConfiguration, _ seams: Starter.Seams, isGivenUp: () -> Bool
    ) -> Result<Starter.Started, ZooKeeperError> {
        var tries = 0
        while true {
            let result = Starter.start(configuration, seams)
            guard case .failure(let error) = result, waits(for: error, configuration, tries) else { return result }
            if tries % 10 == 0 { seams.log.record(ServerEvent(.warning, "\(error); tried again every second")) }
            tries += 1
            for _ in 0..<10 {
                guard !isGivenUp() else { return result }
                ThreadHandle.pause(milliseconds: 100)
            }
        }
    }

    /// Whether a start that failed is tried again.
    static func waits(for error: ZooKeeperError, _ configuration: ServerConfiguration, _ tries: Int) -> Bool {
        guard error.isAddressMissing, let limit = configuration.ensemble?.addressTries else { return false }
        return limit == 0 || tries < limit
    }

    /// Finds out which member of its ensemble a server is.
    /// - Returns: sentences about what is odd but can be used.
    static func identify(_ configuration: inout ServerConfiguration) throws(ZooKeeperError) -> [String] {
        guard configuration.ensemble != nil else { return [] }
        return try configuration.identify()
    }

    /// What is odd about the addresses at which a server listens for others.
    ///
    /// Many systems have their own name lead to 127.0.1.1, where nobody else finds them.
    static func warnings(_ configuration: ServerConfiguration, listeningAt addresses: [SocketAddress]) -> [String] {
        guard let settings = configuration.ensemble, let me = settings.me, settings.configuration.members.count > 1,
            let name = me.addresses.map(\.host).first(where: { !HostText.isLoopback($0) }),
            let address = addresses.first, addresses.allSatisfy(\.isLoopback)
        else { return [] }
        let text = "\(name) resolves to \(address.host), where servers of other machines cannot connect"
        return ["\(settings.place(of: "server.\(me.id)"))server.\(me.id): \(text); quorumListenOnAllIPs=true lets them"]
    }

    /// The machine of a server of an ensemble.
    static func replica(
        _ configuration: ServerConfiguration, _ ensemble: EnsembleSettings, as id: ServerID, _ server: ServerMachine,
        _ data: OpenedData
    ) -> ReplicaMachine {
        let epochs = data.found.epochs
        var options = ensemble.options(
            as: id, tickMilliseconds: configuration.tickTimeMilliseconds,
            maximumFrameBytes: configuration.maximumFrameBytes)
        let peers = ensemble.security
        options.handshakeRoundTrips = (peers.dialsWithTLS ? 2 : 0) + (peers.offersLogin ? 2 : 0)
        options.settings = MemberSettings(options, server.options)
        return ReplicaMachine(
            options: options, configuration: ensemble.configuration, pending: ensemble.pending,
            role: ensemble.me?.role ?? ensemble.expectedRole ?? .participant,
            standaloneEnabled: ensemble.standaloneEnabled, server: server, rules: configuration.storageRules,
            replayed: data.recovered.replayed, acceptedEpoch: epochs.accepted, currentEpoch: epochs.current,
            hasDatabase: !data.recovered.isBlank, history: data.recent.map { Proposal($0) }, now: SystemClock.now())
    }
}
