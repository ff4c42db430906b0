import ConclaveAdmin
import ConclaveCore
import ConclaveSystem
import ConclaveTLS

extension HTTPListener {
    fileprivate init(_ host: String, _ port: Int, key: String, tls: TLSSource? = nil, allowsPlain: Bool = true) throws {
        self.init(try Sockets.listen(ConfigurationParser.host(host), port, as: key), tls: tls, allowsPlain: allowsPlain)
    }
}

/// The admin port and the metrics port. If either cannot be opened, the server starts without it, because serving
/// clients matters more.
struct HTTPListeners: Sendable {
    private(set) var admin: HTTPListener?
    private(set) var metrics: HTTPListener?

    var ports: (admin: Int?, metrics: Int?) { (admin?.port, metrics?.port) }

    /// Opens the configured ports and returns warnings. Blocks while it resolves names and reads TLS keys.
    mutating func open(_ configuration: ServerConfiguration) -> [String] {
        let settings = configuration.http
        var warnings: [String] = []
        do {
            admin = try configuration.adminPort.map {
                try HTTPListener(
                    settings.adminAddress ?? "", $0, key: "admin.serverPort", tls: Self.keys(configuration),
                    allowsPlain: !settings.demandsTLS)
            }
        } catch {
            warnings.append("there is no admin port: \((error as? ZooKeeperError)?.message ?? "\(error)")")
        }
        do {
            metrics = try configuration.metricsPort.map {
                try HTTPListener(settings.metricsAddress ?? "", $0, key: "metricsProvider.httpPort")
            }
        } catch {
            warnings.append("there is no port for Prometheus: \((error as? ZooKeeperError)?.message ?? "\(error)")")
        }
        if let admin, !admin.isOnLoopback, !settings.needsCertificate {
            warnings.append(
                "any host on the network can query the admin port (admin.serverAddress, admin.needClientAuth)")
        }
        return warnings
    }

    var sockets: [Socket] { (admin?.sockets ?? []) + (metrics?.sockets ?? []) }

    private static func keys(_ configuration: ServerConfiguration) throws -> TLSSource? {
        guard configuration.http.demandsTLS || configuration.http.unifiesPort else { return nil }
        let keys = configuration.security.quorumKeys
        guard keys.keyStore.location != nil else { throw KeyProblem("ssl.quorum.keyStore.location", "HTTPS needs it") }
        var settings = try keys.settings()
        settings.clientAuthentication = configuration.http.needsCertificate ? .need : .want
        return try TLSSource(settings)
    }
}
