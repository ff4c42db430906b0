import ConclaveConsensus
import ConclaveCore
import ConclaveIdentity
import ConclaveTree

/// What happened around a ``ReplicaMachine``, besides bytes, which are borrowed, and what concerns clients.
package enum ReplicaEvent: Sendable {
    /// The first event.
    case start
    /// Time has passed. Wanted at ``ReplicaMachine/nextDeadline`` at the latest.
    case tick
    /// The server is to end in an orderly way: no more clients, no more promises. ``StorageRequest/close`` is the last that it asks for.
    case stop
    /// Clients have caused something, which is to go on its way.
    case turn
    /// An operator asks for one.
    case snapshotWanted

    /// Another server has connected.
    case accepted(LinkID, PeerPort)
    /// A ``LinkAction/dial(_:_:_:)`` has led to a connection.
    case dialled(PeerPort, ServerID, LinkID)
    /// It has not; the reason is for the operator.
    case dialFailed(PeerPort, ServerID, reason: String)
    /// The connection has ended, whoever ended it.
    case closed(LinkID, PeerPort)
    /// Everything that was sent on the connection has left.
    case drained(LinkID, PeerPort)

    case stored(StorageReport)
}

/// What happened to a client's connection.
package enum ConnectionEvent: Sendable {
    /// It has just been opened and uses TLS, with the id of the client's verified certificate if that has shown one.
    case secured(subject: String?)
    /// The client has closed it before its first bytes are read: it has waited in vain while this server hung.
    case abandoned
    /// Its output has been sent on.
    case drained
    /// The answer to a ``ServerAction/command(_:_:)``, which ends it.
    case answered(String)
    /// The answer to a ``ServerAction/judgeKerberos(_:_:)``.
    case judged(KerberosStep)
    /// Its identity counts no longer, for this reason.
    case revoked(String)
    /// It is gone, whoever ended it. Its session lives on until it expires.
    case closed
}

/// What concerns clients, and no single connection that the machine knows.
package enum ServiceEvent: Sendable {
    /// Other users and passwords. The connections of users who are gone end.
    case loginsChanged([Login])
    /// Somebody has proven these identities, its address first.
    case admitted([Identity], at: AccessPort)
    case refused(AccessRefusal)
    /// So many have found no place.
    case connectionsRejected(Int)
    /// A client has connected without TLS.
    case openedPlain(isLocal: Bool)
    case resetServerStatistics, resetConnectionStatistics
}

/// A backup on its way to replace the tree of a standalone server.
package enum Restoration: Sendable {
    /// Clients are turned away, and the disk finishes what it has been given.
    case draining(DataTree)
    /// The tree is written as the newest snapshot. A crash before that is over leaves the old history.
    case writing
    case done(Zxid)
}
