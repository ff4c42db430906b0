import ConclaveCore
import ConclaveReplica
import ConclaveSystem
import ConclaveTLS
import ConclaveTransport
import ConclaveWire

/// The server as this module sees it: what it may read, and the few things that it may do. Called on the server's loop.
package protocol AdminHost: AnyObject {
    var inspector: ServerInspector { get }
    /// Of this turn of the loop.
    var moment: Moment { get }
    var storageStatistics: StorageStatistics { get }
    var securityStatus: SecurityStatus { get }

    func resetServerStatistics()
    func resetConnectionStatistics()
    func requestSnapshot()
    /// Takes the next step of a restore, if storage is ready for it.
    func advance(_ restoration: inout Restoration)

    /// Sends one request in a session of its own.
    func beginWrite(_ request: ClientRequest, of caller: AdminCaller) -> ConnectionID
    /// Takes a session over and closes it. It ends as a write does.
    func beginClose(_ session: SessionID, of caller: AdminCaller) -> ConnectionID
    /// - Returns: the outcome; `nil` while the write is under way, unless it is abandoned.
    func endWrite(_ id: ConnectionID, abandoning: Bool) -> ZooKeeperError.Code?

    /// Decides what becomes of a handshake; `nil` if its socket is closed.
    func admitCaller(_ outcome: TLSHandshake.Outcome, from address: String) -> AdmittedSocket?
    /// Whether an address is told sessions, other addresses and settings.
    func trusts(_ peer: SocketAddress?) -> Bool
    func record(_ event: AdminEvent)
}

/// What goes into the server's log or audit log.
package enum AdminEvent {
    case loggedIn([Identity])
    case refused(AccessRefusal)
    case audited(AuditEntry)
    case logged(EventLevel, String)
}

/// What the storage thread has done.
package struct StorageStatistics: Sendable {
    package var syncs = Histogram()
    package var snapshots = Histogram()
    /// Transactions replayed at the start. Apache's metric has the form of a duration, so each counts as a millisecond.
    package var replayed = Histogram()
    /// How long reading the data took at the start.
    package var loads = Histogram()
    /// Found while the log was replayed at the start.
    package var digestMismatches = 0
    /// Syncs that were worth a warning.
    package var slowSyncs = 0

    package init() {}
}

/// The present state of TLS and of the audit log.
package struct SecurityStatus {
    /// Whether the secure port for clients demands a certificate.
    package var needsCertificate = false
    package var handshakes = (outstanding: 0, evicted: 0)
    /// For each set of keys: when its parts expire.
    package var stores: [(name: String, deadlines: [TLSDeadline])] = []
    /// `nil` without an audit log.
    package var lostAuditLines: Int?

    package init() {}
}
