import ConclaveCore
import ConclaveStorage

/// What the election links ask of the driver.
package enum ElectionLinkAction: Equatable, Sendable {
    /// Connect to a server, trying the addresses in order and resolving host names each time. An empty list fails. The
    /// driver answers with exactly one of ``ElectionLinks/dialled(_:to:now:)`` and
    /// ``ElectionLinks/dialFailed(_:reason:now:)``.
    case dial(ServerID, [PeerAddress])
    case send(LinkID, [UInt8])
    /// Close a connection after flushing its output. No further events are expected for it.
    case close(LinkID)
    case message(ElectionNotification, from: ServerID)
    case repair(RepairMessage, from: ServerID)
    /// The question of a ``MemberPoll`` has arrived, and awaits its answer on the same connection.
    case polled(MemberReport, on: LinkID)
    /// A server has sent a pulse (a heartbeat on the election port), which shows that it is running.
    case pulse(from: ServerID)
    /// Reports whether a server is reachable. It is emitted on every change, and when the first dial fails.
    case reachable(ServerID, Bool)
    case log(ServerEvent)
}
