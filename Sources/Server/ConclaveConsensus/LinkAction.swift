import ConclaveCore
import ConclaveWire

/// The ports at which servers find each other.
package enum PeerPort: Equatable, Sendable {
    /// Votes.
    case election
    /// A leader and its learners.
    case quorum
    /// A follower and observers that learn from it.
    case observers
}

/// What is wanted of the connections between servers, in order.
package enum LinkAction: Equatable, Sendable {
    /// Connect to a server's port, at the first of these addresses that answers; none leads nowhere. Names are resolved anew each
    /// time. There is exactly one answer, unless the server ends.
    case dial(PeerPort, ServerID, [PeerAddress])
    /// Bytes that go out behind everything sent before.
    case send(LinkID, [UInt8])
    /// The same for bytes that nobody waits for: they may be held back for some milliseconds, to go out with what follows.
    case sendLater(LinkID, [UInt8])
    /// A part of a snapshot, which is no packet.
    case stream(LinkID, [UInt8])
    /// Close the connection once what was sent before is out; the text says why.
    case close(LinkID, String)
    /// Read nothing from it, so that what comes waits with the system and with whoever sends it, or go on.
    case setReading(LinkID, Bool)
}
