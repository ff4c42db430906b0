import ConclaveCore
import ConclaveReplica
import ConclaveSystem
import ConclaveTLS
import ConclaveTransport
import ConclaveWire

/// The interface through which this module reads the server's state and acts on it. All members are called on the
/// server's event loop.
package protocol AdminHost: AnyObject {
    var inspector: ServerInspector { get }
    /// The time of the event loop's current iteration.
    var moment: Moment { get }
    var storageStatistics: StorageStatistics { get }
    var securityStatus: SecurityStatus { get }

    func resetServerStatistics()
    func resetConnectionStatistics()
    func requestSnapshot()
    /// Takes the next step of a restore, if storage is ready for it.
    func advance(_ restoration: inout Restoration)

    /// Submits one write request on behalf of `caller`, in a temporary session.
    func beginWrite(_ request: ClientRequest, of caller: AdminCaller) -> ConnectionID
    /// Takes over a client's session and closes it. Poll ``endWrite(_:abandoning:)`` for the result.
    func beginClose(_ session: SessionID, of caller: AdminCaller) -> ConnectionID
    /// Returns the result of a write, or `nil` if it is still in progress. With `abandoning`, stops waiting and always
    /// returns a result.
    func endWrite(_ id: ConnectionID, abandoning: Bool) -> ZooKeeperError.Code?

    /// Accepts or rejects a connection after its TLS handshake. Returns `nil` if the socket has been closed.
    func admitCaller(_ outcome: TLSHandshake.Outcome, from address: String) -> AdmittedSocket?
    /// Returns whether a caller at this address may see sessions, client addresses and settings.
    ///
    /// - Parameter isLoggedIn: whether the caller has presented a certificate or password that this server knows.
    func trusts(_ peer: SocketAddress?, isLoggedIn: Bool) -> Bool
    func record(_ event: AdminEvent)
}

/// An event for the server's log or audit log.
package enum AdminEvent {
    case loggedIn([Identity])
    case refused(AccessRefusal)
    case audited(AuditEntry)
    case logged(EventLevel, String)
}

/// Counters and timings of the storage thread.
package struct StorageStatistics: Sendable {
    package var syncs = Histogram()
    package var snapshots = Histogram()
    /// The transactions replayed at startup. Apache reports this count in the format of a duration, so each transaction
    /// is recorded as one millisecond.
    package var replayed = Histogram()
    /// The time taken to load the data at startup.
    package var loads = Histogram()
    /// The number of digest mismatches found while replaying the log at startup.
    package var digestMismatches = 0
    /// The number of disk syncs that exceeded the warning threshold.
    package var slowSyncs = 0

    package init() {}
}

/// The present state of TLS and of the audit log.
package struct SecurityStatus {
    /// Whether the secure port for clients demands a certificate.
    package var needsCertificate = false
    package var handshakes = (outstanding: 0, evicted: 0)
    /// The expiry times of the certificates and revocation lists in each TLS store.
    package var stores: [(name: String, deadlines: [TLSDeadline])] = []
    /// The number of lines that the audit log failed to write, or `nil` if there is no audit log.
    package var lostAuditLines: Int?

    package init() {}
}
