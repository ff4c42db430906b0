import ConclaveCore
import ConclaveStorage

/// The ports on which servers connect to each other.
package enum PeerPort: Equatable, Sendable {
    /// The port on which servers exchange votes.
    case election
    /// The port on which a leader serves its learners.
    case quorum
    /// The port on which a follower serves observers.
    case observers
}

/// An action on the connections between servers. The driver performs actions in order.
package enum LinkAction: Equatable, Sendable {
    /// Connect to the first of these addresses that answers, resolving host names each time. An empty list fails. The
    /// driver reports exactly one result, unless this server shuts down.
    case dial(PeerPort, ServerID, [PeerAddress])
    /// Send bytes, after everything sent before.
    case send(LinkID, [UInt8])
    /// Like `send`, but the bytes are not urgent and may be delayed by some milliseconds for batching.
    case sendLater(LinkID, [UInt8])
    /// Send raw snapshot bytes, which are not framed as a packet. The driver reports when they have drained, however
    /// few they are. After other bytes it need do so only if they fill a burst; see
    /// ``EnsembleOptions/learnerBurstBytes``.
    case stream(LinkID, [UInt8])
    /// Close the connection after flushing its output. The text gives the reason.
    case close(LinkID, String)
    /// Pause (`false`) or resume (`true`) reading. While reading is paused, data wait in the kernel and at the sender.
    case setReading(LinkID, Bool)
}
