import ConclaveServer
import ConclaveSystem

/// Which servers `conclave quorum` starts: ports, folders and the configuration file of each.
package struct QuorumPlan: Equatable, Sendable {
    package struct Member: Equatable, Sendable {
        /// The server id, starting at 1.
        package let id: Int
        package let isObserver: Bool
        package let clientPort: Int
        package let quorumPort: Int
        package let electionPort: Int
        /// The directory that holds the server's data, configuration and log.
        package let directory: String

        package var address: String { "\(ServerConfiguration.loopback):\(clientPort)" }
        package var configurationPath: String { directory + "/zoo.cfg" }
        package var numberPath: String { directory + "/myid" }
        package var logPath: String { directory + "/server.log" }
        /// The server's ports, each with its purpose.
        package var ports: [(number: Int, use: String)] {
            [(clientPort, "clients"), (quorumPort, "followers"), (electionPort, "votes")]
        }
    }

    /// The offsets from a server's client port to its quorum and election ports. They yield the conventional 2181, 2888
    /// and 3888.
    package static let quorumOffset = 707
    package static let electionOffset = 1707
    package static let maximumServers = 99
    package static let maximumBasePort = 65_535 - electionOffset - maximumServers

    package let members: [Member]
    /// The folder with the certificates; `nil` for servers without TLS.
    package var certificates: String?
    /// The admin ports, keyed by server id. It is empty if the servers have no admin ports.
    package var adminPorts: [Int: Int] = [:]

    /// Plans an ensemble in which the voting servers get the lowest ids.
    ///
    /// - Parameter port: Returns the port to use, given the server id, the port derived from `basePort`, and the port's
    ///   purpose.
    package init<Failure: Error>(
        servers: Int, observers: Int, basePort: Int, directory: String,
        port: (_ server: Int, _ number: Int, _ use: String) throws(Failure) -> Int
    ) throws(Failure) {
        var members: [Member] = []
        for id in 1...max(1, servers + observers) {
            let first = basePort + id - 1
            members.append(
                Member(
                    id: id, isObserver: id > servers, clientPort: try port(id, first, "clients"),
                    quorumPort: try port(id, first + Self.quorumOffset, "followers"),
                    electionPort: try port(id, first + Self.electionOffset, "votes"), directory: "\(directory)/\(id)"))
        }
        self.members = members
    }

    /// The comma-separated client addresses of all servers.
    package var connectString: String { members.map(\.address).joined(separator: ",") }

    /// The configuration file of a server.
    package func configuration(of member: Member) -> String {
        var lines = [
            "# Written by 'conclave quorum' whenever it starts.", "dataDir=" + Self.escaped(member.directory),
            "\(certificates == nil ? "clientPort" : "secureClientPort")=\(member.clientPort)",
            "clientPortAddress=\(ServerConfiguration.loopback)", "maxClientCnxns=0",
            "# Two seconds of silence, and a server counts as dead.", "tickTime=500", "initLimit=20", "syncLimit=4",
            "minSessionTimeout=1000", "maxSessionTimeout=60000", "leader.maxTimeToWaitForEpoch=1000",
            "4lw.commands.whitelist=*",
        ]
        if let folder = certificates.map(Self.escaped) {
            lines.append("sslQuorum=true")
            for prefix in ["ssl", "ssl.quorum"] {
                lines.append("\(prefix).keyStore.location=" + CertificateFolder.file(ofServer: "localhost", in: folder))
                lines.append("\(prefix).trustStore.location=" + CertificateFolder.trustFile(in: folder))
            }
        }
        if let port = adminPorts[member.id] {
            lines.append("admin.serverPort=\(port)")
            if certificates != nil { lines.append("admin.needClientAuth=true") }
        }
        for other in members {
            let role = other.isObserver ? "observer" : "participant"
            let address = "\(ServerConfiguration.loopback):\(other.quorumPort):\(other.electionPort)"
            // Include the client address, because each server's console polls the other servers on their client ports.
            let client = adminPorts.isEmpty || certificates != nil ? "" : ";" + other.address
            lines.append("server.\(other.id)=\(address):\(role)\(client)")
        }
        return lines.joined(separator: "\n") + "\n"
    }

    /// Doubles backslashes, which are escape characters in configuration files.
    private static func escaped(_ text: String) -> String {
        text.split(separator: "\\", omittingEmptySubsequences: false).joined(separator: "\\\\")
    }
}
