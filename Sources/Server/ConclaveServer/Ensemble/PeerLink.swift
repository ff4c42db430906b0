import ConclaveConsensus
import ConclaveCore
import ConclaveReplica
import ConclaveTLS
import ConclaveTransport

/// One connection to another server, as the loop knows it.
final class PeerLink: ConnectionDelegate {
    enum Stage {
        case open
        /// Accepted; the machine has not heard of it.
        case atGate(PeerGate)
        /// Turned away at the gate.
        case refused
        /// Dialled; what the machine sends waits, and so does its wish to close.
        case loggingIn(PeerLogin, closesThen: Bool)
    }

    let id: LinkID
    let port: PeerPort
    let tls: TLSEngine?
    var stage = Stage.open
    /// Whom this server has dialled.
    var server: ServerID?
    /// As whom the other one has logged in.
    var user: String?
    /// What was sent since somebody last looked whether it has left.
    var unnoticedBytes = 0
    private weak var network: PeerNetwork?
    // Set directly after the link is made, before anything can call it.
    var connection: Connection!

    init(id: LinkID, port: PeerPort, tls: TLSEngine?, network: PeerNetwork) {
        self.id = id
        self.port = port
        self.tls = tls
        self.network = network
    }

    /// How a complaint about it begins.
    var notReached: String { "cannot talk to " + (server.map { "server \($0)" } ?? "a server") }

    /// Whether the machine has heard of it.
    var isKnown: Bool {
        switch stage {
        case .open, .loggingIn: true
        case .atGate, .refused: false
        }
    }

    func connection(_ connection: Connection, received bytes: Span<UInt8>) { network?.received(bytes, self) }
    func connectionDrained(_ connection: Connection) { network?.drained(id) }

    func connectionReachedEnd(_ connection: Connection) {
        network?.fellSilent(self)
        connection.finish()
    }

    func connection(_ connection: Connection, closed reason: ConclaveTransport.CloseReason) {
        network?.closed(self, reason)
    }
}
