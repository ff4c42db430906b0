import ConclaveConsensus
import ConclaveCore
import ConclaveSystem
import ConclaveTransport

/// A server's listening sockets. A host name gets one socket for each address that it resolves to.
struct Sockets: Sendable {
    /// The sockets of the plaintext client port. Empty if the server has no such port.
    private(set) var clients: [Socket]
    /// The sockets of the TLS-only client port. Empty if the server has no such port.
    private(set) var secureClients: [Socket] = []
    private(set) var peers: [(port: PeerPort, socket: Socket)] = []
    private(set) var http = HTTPListeners()
    /// Warnings about optional ports, such as one that could not be opened.
    private(set) var warnings: [String] = []

    /// Takes ownership of sockets that already listen on the configured addresses.
    init(clients: Socket, peers: [(port: PeerPort, socket: Socket)]) {
        self.clients = [clients]
        self.peers = peers
    }

    /// Opens all configured ports. Blocks while names are resolved.
    ///
    /// - Throws: `.badConfiguration`, naming the port. No socket is left open then.
    init(_ configuration: ServerConfiguration) throws(ZooKeeperError) {
        clients = []
        try listenForClientsAndServers(configuration)
        let missing = http.open(configuration)
        warnings += missing
    }

    private mutating func listenForClientsAndServers(_ configuration: ServerConfiguration) throws(ZooKeeperError) {
        do throws(ZooKeeperError) {
            if configuration.hasPlainPort {
                clients = try Self.listen(
                    configuration.clientAddress, configuration.clientPort, as: "clientPort",
                    backlog: configuration.listenBacklog)
            }
            if let port = configuration.security.securePort {
                secureClients = try Self.listen(
                    configuration.secureAddress, port, as: "secureClientPort", backlog: configuration.listenBacklog)
            }
            guard let ensemble = configuration.ensemble else { return }
            for address in ensemble.listeningAddresses {
                let line = "server.\(ensemble.myID.map { "\($0)" } ?? "?")"
                for (port, number) in [(PeerPort.quorum, address.quorumPort), (.election, address.electionPort)] {
                    peers += try Self.listen(address.host, number, as: line, besides: peerAddresses).map { (port, $0) }
                }
            }
            listenForObservers(ensemble)
        } catch {
            close()
            throw error
        }
    }

    /// Opens `observerMasterPort`. A failure is only a warning, because observers can use another server.
    private mutating func listenForObservers(_ ensemble: EnsembleSettings) {
        guard let port = ensemble.observerPort, ensemble.me?.role == .participant else { return }
        for host in Set(ensemble.listeningAddresses.map(\.host)).sorted() {
            do throws(ZooKeeperError) {
                peers += try Self.listen(host, port, as: "observerMasterPort", besides: peerAddresses).map {
                    (.observers, $0)
                }
            } catch {
                warnings.append("observers cannot follow this server: \(error)")
            }
        }
    }

    /// The addresses on which this server listens for other servers.
    var peerAddresses: [SocketAddress] { peers.compactMap(\.socket.localAddress) }

    var all: [Socket] { clients + secureClients + peers.map(\.socket) + http.sockets }

    func close() {
        for socket in all { socket.stopListening() }
    }

    /// Listens on every address that `host` resolves to, skipping addresses that do not belong to this machine.
    ///
    /// - Parameter others: addresses that are already open. They are skipped, since two names may resolve to one
    ///   address.
    static func listen(
        _ host: String, _ port: Int, as key: String, backlog: Int? = nil, besides others: [SocketAddress] = []
    ) throws(ZooKeeperError) -> [Socket] {
        guard let number = UInt16(exactly: port) else {
            throw ZooKeeperError(.badConfiguration, message: "\(key): \(port) is not a valid port")
        }
        let addresses: [SocketAddress]
        do throws(Resolver.Failure) {
            addresses = try Resolver.resolve(host: host, port: number)
        } catch {
            throw ZooKeeperError(.badConfiguration, message: "\(key): cannot listen on \(host)", underlying: error)
        }
        let isOpen = { (address: SocketAddress) in
            others.contains { $0 == address || $0.isAny && $0.port == address.port }
        }
        var sockets: [Socket] = []
        var missing = SystemError("bind", errno: .addressNotAvailable)
        for address in addresses where !isOpen(address) {
            do throws(SystemError) {
                // If the system chose the port for the first address, use the same port for the others.
                let port = sockets.first?.localAddress?.port ?? number
                sockets.append(
                    try listen(
                        on: address.with(port: port), backlog: Int32(clamping: backlog ?? 1024),
                        isOnly: addresses.count == 1))
            } catch {
                missing = error
                if error.errno.isAddressMissing { continue }
                for socket in sockets { socket.stopListening() }
                throw failure(error, key, host, port)
            }
        }
        guard !sockets.isEmpty || addresses.contains(where: isOpen) else { throw failure(missing, key, host, port) }
        return sockets
    }

    /// Listens on one address. Like `::`, `0.0.0.0` means all addresses of the machine, including any IPv6 addresses.
    ///
    /// - Parameter isOnly: whether this is the only address that the host resolved to.
    private static func listen(on address: SocketAddress, backlog: Int32, isOnly: Bool) throws(SystemError) -> Socket {
        guard address.isAny, address.family == .ipv4, isOnly else {
            return try Socket.listen(on: address, backlog: backlog, onlyIPv6: !isOnly)
        }
        do throws(SystemError) {
            return try Socket.listen(on: .any6(port: address.port), backlog: backlog)
        } catch {
            guard error.errno.isAddressMissing else { throw error }
            return try Socket.listen(on: address, backlog: backlog)
        }
    }

    private static func failure(_ error: SystemError, _ key: String, _ host: String, _ port: Int) -> ZooKeeperError {
        if error.errno.isAddressMissing, key.hasPrefix("server.") {
            let text =
                "\(host) resolves to no address of this machine; quorumListenOnAllIPs=true listens on all of its addresses"
            return ZooKeeperError(.badConfiguration, message: "\(key): \(text)", underlying: error)
        }
        guard error.errno == .addressInUse else {
            return ZooKeeperError(
                .badConfiguration, message: "\(key): cannot listen on \(host):\(port)", underlying: error)
        }
        return ZooKeeperError(
            .badConfiguration,
            message: "\(host):\(port) is in use: stop the process that listens there, or choose another port with "
                + "\(key) or with the command-line option or embedded member list that sets it", underlying: error)
    }
}

extension ZooKeeperError {
    /// Whether listening failed because another socket has the port.
    package var isPortInUse: Bool { (underlying as? SystemError)?.errno == .addressInUse }

    /// Whether listening failed because the host name does not resolve, or not to this machine. This can be temporary,
    /// because cluster DNS publishes a name shortly after its server has started.
    var isAddressMissing: Bool {
        underlying is Resolver.Failure || (underlying as? SystemError)?.errno.isAddressMissing == true
    }
}
