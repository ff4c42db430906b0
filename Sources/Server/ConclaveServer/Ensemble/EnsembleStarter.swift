import ConclaveConsensus
import ConclaveCore
import ConclaveReplica
import ConclaveStorage
import ConclaveSystem

/// The startup steps that only an ensemble member needs.
enum EnsembleStarter {
    /// Starts a server. If an ensemble member's own address is not available yet, it retries every second.
    ///
    /// - Parameter isCancelled: polled between attempts. If it returns `true`, the last attempt's error is returned.
    static func start(
        _ configuration: ServerConfiguration, _ hooks: Starter.Hooks, isCancelled: () -> Bool
    ) -> Result<Starter.Started, ZooKeeperError> {
        var tries = 0
        while true {
            let result = Starter.start(configuration, hooks)
            guard case .failure(let error) = result, waits(for: error, configuration, tries) else { return result }
            if tries % 10 == 0 { hooks.log.record(ServerEvent(.warning, "\(error); retrying every second")) }
            tries += 1
            for _ in 0..<10 {
                guard !isCancelled() else { return result }
                ThreadHandle.pause(milliseconds: 100)
            }
        }
    }

    /// Whether a start that failed is tried again.
    static func waits(for error: ZooKeeperError, _ configuration: ServerConfiguration, _ tries: Int) -> Bool {
        guard error.isAddressMissing, let limit = configuration.ensemble?.addressTries else { return false }
        return limit == 0 || tries < limit
    }

    /// Determines an ensemble member's id, and returns warnings about suspicious settings.
    static func identify(_ configuration: inout ServerConfiguration) throws(ZooKeeperError) -> [String] {
        guard configuration.ensemble != nil else { return [] }
        return try configuration.identify()
    }

    /// Warns if the server's host name resolves only to loopback addresses, which other machines cannot reach. Many
    /// systems map their own name to 127.0.1.1.
    static func warnings(_ configuration: ServerConfiguration, listeningAt addresses: [SocketAddress]) -> [String] {
        guard let settings = configuration.ensemble, let me = settings.me, settings.configuration.members.count > 1,
            let name = me.addresses.map(\.host).first(where: { !HostText.isLoopback($0) }),
            let address = addresses.first, addresses.allSatisfy(\.isLoopback)
        else { return [] }
        let text = "\(name) resolves to \(address.host), where servers of other machines cannot connect"
        return ["\(settings.place(of: "server.\(me.id)"))server.\(me.id): \(text); quorumListenOnAllIPs=true lets them"]
    }

    /// Creates the state machine of an ensemble member from its settings and recovered data.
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
            hasDatabase: !data.recovered.isBlank, history: data.recent, now: SystemClock.now())
    }
}
