import ConclaveConsensus
import ConclaveCore
import ConclaveReplica
import ConclaveTLS
import ConclaveTransport

/// One connection to another server. It forwards the connection's events to the ``PeerNetwork``.
final class PeerLink: ConnectionDelegate {
    enum Stage {
        case open
        /// An incoming connection that is being authenticated. The replica's state machine does not know of it yet.
        case atGate(PeerGate)
        /// An incoming connection that has logged in, with the bytes that it has sent since; see ``PeerInstances``.
        case awaitingProbe([UInt8])
        /// An outgoing connection that only finds out which process answers at a member's address.
        case probing(ServerID, received: [UInt8])
        /// A connection whose input is ignored, because it failed authentication or admission, or its probe is over.
        case refused
        /// An outgoing connection in its SASL login. Output, and a request to close, are deferred until the login ends.
        case loggingIn(PeerLogin, closesThen: Bool)
    }

    let id: LinkID
    let port: PeerPort
    let tls: TLSEngine?
    var stage = Stage.open
    /// The server at the other end, if it was dialled or has passed a gate.
    var server: ServerID?
    /// The SASL user name with which the peer has logged in.
    var user: String?
    /// The bytes queued since the last check of whether the connection has drained.
    var bytesSinceDrainCheck = 0
    private weak var network: PeerNetwork?
    // Set immediately after initialisation, before any delegate method can be called.
    var connection: Connection!

    init(id: LinkID, port: PeerPort, tls: TLSEngine?, network: PeerNetwork) {
        self.id = id
        self.port = port
        self.tls = tls
        self.network = network
    }

    /// The start of a log message about a failure of this connection.
    var notReached: String { "cannot talk to " + (server.map { "server \($0)" } ?? "a server") }

    /// Whether the replica's state machine has been told about this connection.
    var isKnown: Bool {
        switch stage {
        case .open, .loggingIn: true
        case .atGate, .awaitingProbe, .probing, .refused: false
        }
    }

    func connection(_ connection: Connection, received bytes: Span<UInt8>) { network?.received(bytes, self) }
    func connectionDrained(_ connection: Connection) { network?.drained(id) }

    func connectionReachedEnd(_ connection: Connection) {
        network?.stopWaitingForLogin(self)
        connection.finish()
    }

    func connection(_ connection: Connection, closed reason: ConclaveTransport.CloseReason) {
        network?.closed(self, reason)
    }
}
