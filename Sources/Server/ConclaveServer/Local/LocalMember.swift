import ConclaveConsensus
import ConclaveCore
import ConclaveReplica
import ConclaveSystem

/// The configuration and current state of one server of a ``LocalQuorum``.
struct LocalMember: Sendable {
    /// The server's three ports, which stay reserved while it is down.
    struct Ports: Sendable {
        let clients: ReservedPort
        let quorum: ReservedPort
        let election: ReservedPort

        init() throws(SystemError) {
            clients = try ReservedPort()
            quorum = try ReservedPort()
            election = try ReservedPort()
        }

        /// The ports to which other servers connect.
        var peers: Set<UInt16> { [quorum.number, election.number] }

        func listen() throws(SystemError) -> Sockets {
            let opened = try clients.listen()
            do throws(SystemError) {
                let first = try quorum.listen()
                do throws(SystemError) {
                    return Sockets(clients: opened, peers: [(.quorum, first), (.election, try election.listen())])
                } catch {
                    first.stopListening()
                    throw error
                }
            } catch {
                opened.stopListening()
                throw error
            }
        }
    }

    enum Phase: Sendable {
        case down
        case starting
        case running(ZooKeeperServer)
        case paused(ZooKeeperServer)
    }

    let id: ServerID
    let kind: EnsembleMember.Role
    let ports: Ports
    let directory: String
    var phase = Phase.down
    /// The role that the server last reported, or `nil` if it has terminated.
    var role: ServingRole?
    /// The value of the shared state's change counter when this server last became leader.
    var leadsSince: UInt64 = 0

    /// The server, unless it is down.
    var server: ZooKeeperServer? {
        switch phase {
        case .down, .starting: nil
        case .running(let server), .paused(let server): server
        }
    }

    /// Whether the server is up and not paused.
    var isRunning: Bool {
        if case .running = phase { true } else { false }
    }

    var serves: Bool { role?.hasQuorum ?? false }
    var leads: Bool { role == .leader }

    var connectString: String { "127.0.0.1:\(ports.clients.number)" }

    /// This server's entry in the ensemble's configuration.
    var line: EnsembleMember {
        let address = EnsembleMember.Address(
            host: ServerConfiguration.loopback, quorumPort: Int(ports.quorum.number),
            electionPort: Int(ports.election.number))
        return EnsembleMember(
            id: id, addresses: [address], role: kind, clientHost: ServerConfiguration.loopback,
            clientPort: Int(ports.clients.number))
    }
}
