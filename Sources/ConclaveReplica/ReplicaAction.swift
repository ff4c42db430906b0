import ConclaveConsensus
import ConclaveCore

/// What happened around a ``ReplicaMachine``, besides bytes, which are borrowed, and what concerns clients.
package enum ReplicaEvent: Sendable {
    /// The first event.
    case start
    /// Time has passed. Wanted at ``ReplicaMachine/nextDeadline`` at the latest.
    case tick
    /// The server is to end in an orderly way: no more clients, no more promises. ``StorageOrder/close`` is the last that it asks for.
    case stop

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

/// What is to be done for a ``ReplicaMachine``, in order.
///
/// What storage is to do is asked for with ``ReplicaMachine/nextOrder()``; what concerns clients with ``ServerMachine/takeActions()`` and
/// ``ServerMachine/takeFlushable()``.
package enum ReplicaAction: Sendable {
    case link(LinkAction)
    /// Another configuration holds: write it down.
    case adopt(EnsembleConfiguration)
    /// A configuration that will hold if its transaction is committed; the one in force if a change has come to nothing.
    case announced(EnsembleConfiguration)
    /// The role has changed, for whoever watches the server.
    case roleChanged(ServingRole)
    case note(ServerEvent)
}
