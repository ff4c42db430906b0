import ConclaveConsensus
import ConclaveCore
import ConclaveIdentity
import ConclaveStorage
import ConclaveTree

/// An input to ``ReplicaMachine``. Received bytes, which are borrowed, and client events have separate entry points.
package enum ReplicaEvent: Sendable {
    /// Starts the server. This must be the first event.
    case start
    /// Time has passed. The driver must send this no later than ``ReplicaMachine/nextDeadline``.
    case tick
    /// Begins an orderly shutdown, after which the server takes no new role. Its last storage request is
    /// ``StorageRequest/close``.
    case stop
    /// Processes the work that client input has queued, such as writes to propose or forward.
    case turn
    /// An operator has requested a snapshot.
    case snapshotWanted

    /// Another server has connected.
    case accepted(LinkID, PeerPort)
    /// A ``LinkAction/dial(_:_:_:)`` has led to a connection.
    case dialled(PeerPort, ServerID, LinkID)
    /// A dial has failed. The reason is meant for the log.
    case dialFailed(PeerPort, ServerID, reason: String)
    /// Either side has closed the connection.
    case closed(LinkID, PeerPort)
    /// The connection's output buffer has drained.
    case drained(LinkID, PeerPort)

    case stored(StorageReport)
}

/// What happened to a client's connection.
package enum ConnectionEvent: Sendable {
    /// The new connection uses TLS. `subject` identifies the client's verified certificate, if it presented one.
    case secured(subject: String?)
    /// The client closed the connection before its first bytes were read, because it gave up while this server was
    /// stalled.
    case abandoned
    /// The client will send nothing more, but may still read.
    case inputEnded
    /// The connection's output buffer has drained.
    case drained
    /// The reply to a four-letter word from ``ServerAction/command(_:_:)``. The connection closes after it.
    case answered(String)
    /// The answer to a ``ServerAction/judgeKerberos(_:_:)``.
    case judged(KerberosStep)
    /// The client's identity has been revoked for the given reason.
    case revoked(String)
    /// Either side has closed the connection. Its session lives on until it expires.
    case closed
}

/// An event about clients that is not tied to one of the machine's connections.
package enum ServiceEvent: Sendable {
    /// The users and passwords have been reloaded. The connections of removed users are closed.
    case loginsChanged([Login])
    /// A caller has authenticated on a port. Its first identity is its IP address.
    case admitted([Identity], at: AccessPort)
    case refused(AccessRefusal)
    /// The driver has rejected this many connections because of a connection limit.
    case connectionsRejected(Int)
    /// A client has connected without TLS.
    case openedPlain(isLocal: Bool)
    case resetServerStatistics, resetConnectionStatistics
}

/// The progress of restoring a backup into a running standalone server.
package enum Restoration: Sendable {
    /// The server rejects clients and waits for pending disk work to finish.
    case draining(DataTree)
    /// The tree is written as the newest snapshot. A crash before that is over leaves the old history.
    case writing
    case done(Zxid)
}
