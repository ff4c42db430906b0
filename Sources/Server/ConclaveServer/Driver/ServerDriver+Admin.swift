import ConclaveAdmin
import ConclaveConsensus
import ConclaveCore
import ConclaveReplica
import ConclaveSystem
import ConclaveTLS
import ConclaveTransport
import ConclaveWire

/// Everything that admin commands, console and metrics get from the server.
extension ServerDriver: AdminHost {
    /// The settings for the admin module. The port numbers are valid only once the client ports are open.
    var adminConfiguration: AdminConfiguration {
        let (http, ensemble) = (configuration.http, configuration.ensemble)
        var admin = AdminConfiguration(
            dataDirectory: configuration.dataDirectory, logDirectory: configuration.logDirectory)
        (admin.http, admin.port, admin.securePort) = (http, port, securePort)
        admin.words = WordCommands.words.filter(configuration.fourLetterWords.allows)
        // Clients of a read-only server use `isro` to find a server that has a quorum, so it must be allowed.
        if ensemble?.readOnlyModeEnabled == true { admin.words.insert("isro") }
        admin.hostNames = TLSKeys.list(http.hosts) + [http.adminAddress, http.metricsAddress].compactMap(\.self)
        admin.hostNames += ensemble?.me?.addresses.map(\.host) ?? []
        admin.listenBacklog = configuration.listenBacklog
        admin.maximumConnectionsPerAddress = configuration.maximumConnectionsPerAddress
        admin.tickTimeMilliseconds = configuration.tickTimeMilliseconds
        admin.sessionTimeoutMilliseconds = configuration.sessionTimeoutMilliseconds
        let reserve = DescriptorReserve.current
        admin.reservedDescriptors = reserve.storage
        admin.scarcity = (reserve.storageAndServers, reserve.connectionsPerHTTPPort)
        admin.snapshotShortage = SnapshotSpaceCheck(directory: admin.snapshotFolder).shortage
        return admin
    }

    var inspector: ServerInspector { replica.inspector }

    var securityStatus: SecurityStatus {
        var status = SecurityStatus()
        status.needsCertificate = security.needsCertificate
        status.handshakes = (handshakes.count, handshakes.evictions)
        status.stores = securityReloader.certificates.map { ($0.store.name, $0.deadlines) }
        status.lostAuditLines = audit?.lostLines
        return status
    }

    func resetServerStatistics() { replica.handle(.resetServerStatistics, at: moment) }
    func resetConnectionStatistics() { replica.handle(.resetConnectionStatistics, at: moment) }
    func requestSnapshot() { replica.handle(.snapshotWanted, at: moment) }
    func advance(_ restoration: inout Restoration) { replica.advance(&restoration, at: moment) }

    func beginWrite(_ request: ClientRequest, of caller: AdminCaller) -> ConnectionID {
        ConsoleWrite.begin(request, of: caller, at: moment, &replica)
    }

    func beginClose(_ session: SessionID, of caller: AdminCaller) -> ConnectionID {
        ConsoleWrite.begin(nil, in: session, of: caller, at: moment, &replica)
    }

    func endWrite(_ id: ConnectionID, abandoning: Bool) -> ZooKeeperError.Code? {
        ConsoleWrite.end(id, abandoning: abandoning, at: moment, &replica)
    }

    func admitCaller(_ outcome: TLSHandshake.Outcome, from address: String) -> AdmittedSocket? {
        admit(outcome, at: .admin, from: address).map { ($0.socket, $0.tls, $0.identity) }
    }

    func record(_ event: AdminEvent) {
        switch event {
        case .loggedIn(let identities): replica.handle(.admitted(identities, at: .admin), at: moment)
        case .refused(let refusal): refused(refusal)
        case .audited(let entry): writeAudit(entry)
        case .logged(let level, let message): log.record(ServerEvent(level, message))
        }
    }
}
