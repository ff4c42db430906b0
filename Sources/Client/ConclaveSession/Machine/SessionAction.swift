import ConclaveCore
import ConclaveWire

/// An action that a ``SessionMachine`` asks its driver to perform. The driver performs actions in order, and fetches
/// outgoing bytes separately with ``SessionMachine/takeOutput(into:)``.
package enum SessionAction: Equatable, Sendable {
    /// Resolve the host name off the event loop, then call the machine's `resolved` or `resolutionFailed`.
    case resolve(attempt: UInt32, HostAddress)
    /// Connect to the resolved address with this index, then call the machine's `connected` or `connectionLost`.
    case connect(link: UInt32, address: Int)
    /// Close this connection, and report no further events for it.
    case disconnect(link: UInt32)
    case complete(RequestID, RequestOutcome)
    /// Deliver an event to a watcher. The chroot prefix has already been removed from the event's path.
    case fire(WatcherID, WatchEvent)
    /// Tell a watcher that it will receive no more events, and why.
    case endWatch(WatcherID, ZooKeeperError.Code)
    case changed(SessionStatus)
    /// Announce that the ``HoldWindow`` has closed, which means that the session may have expired.
    case holdLapsed
    /// Send the four-letter word `isro` to ask whether the host has a quorum, then call the machine's `probed`.
    case probe(HostAddress)
    /// Send `isro` to see whether a server is responsive, and call the machine's `checked` only if it responds. With a
    /// host, try that host's addresses except the connected address. With `nil`, try the connected address, where
    /// closing the connection also counts as a response.
    case check(id: UInt32, HostAddress?)
    /// Run one step of the Kerberos exchange off the event loop, then call the machine's `stepped`. The token is empty
    /// in the first step.
    case kerberos(link: UInt32, host: String, token: [UInt8])
}
