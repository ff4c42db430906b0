import ConclaveCore

/// An externally visible step of a server: bytes on its connections, the work of its disk, or the state that it shows
/// to clients.
///
/// Votes are not included.
package enum ServerStep: Sendable {
    /// Identifies a connection by a number that is the same at both ends.
    package typealias Connection = UInt64

    /// An operation that the server requests from its disk.
    package enum Write: Sendable {
        case acceptedEpoch(Int64)
        case currentEpoch(Int64)
        case transaction(Zxid, body: [UInt8])
        /// Truncates the log after a zxid, or not at all if it is `nil`, and reads the remaining log again.
        case cut(behind: Zxid?)
        /// A leader's snapshot takes the place of the history.
        case snapshot(through: Zxid)
    }

    /// The confirmation that the disk has completed the oldest pending writes.
    package enum Receipt: Sendable {
        case epoch
        case transactions(through: Zxid)
        case cut(last: Zxid)
        case notCut
        case snapshot
    }

    /// The server has started, and found these epochs and this last zxid on its disk.
    case started(acceptedEpoch: Int64, currentEpoch: Int64, last: Zxid)
    case crashed
    /// The server neither leads nor follows any more.
    case leftRole
    case ordered(Write)
    case stored(Receipt)
    /// Clients now see the state after this zxid.
    case delivered(through: Zxid)

    /// The server has sent whole packets to another server.
    /// - Parameter dialled: the other server, if the sender opened the connection.
    case sent([UInt8], Connection, dialled: Int?)
    /// The server has sent a part of a snapshot.
    case streamed([UInt8], Connection)
    case received(byteCount: Int, Connection)
    /// The server's end of the connection is closed.
    case closed(Connection)

    /// The server has received bytes from a client. They need not end at a frame boundary.
    case asked([UInt8], Connection)
    /// The server has sent whole frames to a client.
    case answered([UInt8], Connection)

    /// The run does something that a checker may not model: it changes the ensemble, or damages a disk.
    case leftModel
}

extension Link {
    /// The identifier that both ends of the connection share.
    package var connection: ServerStep.Connection { rawValue >> 1 }
}
