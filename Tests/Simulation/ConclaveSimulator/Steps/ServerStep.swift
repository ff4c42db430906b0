import ConclaveCore

/// What can be seen of a server from outside: bytes on its connections, the work of its disk, and what it shows to clients.
///
/// Votes are not among it.
package enum ServerStep: Sendable {
    /// The same number at both ends.
    package typealias Connection = UInt64

    /// What a disk is asked for.
    package enum Write: Sendable {
        case acceptedEpoch(Int64)
        case currentEpoch(Int64)
        case transaction(Zxid, body: [UInt8])
        /// Drop what follows a zxid, or nothing, and read the rest again.
        case cut(behind: Zxid?)
        /// A leader's snapshot takes the place of the history.
        case snapshot(through: Zxid)
    }

    /// What a disk says when it has done the oldest writes.
    package enum Receipt: Sendable {
        case epoch
        case transactions(through: Zxid)
        case cut(last: Zxid)
        case notCut
        case snapshot
    }

    /// With what it has found on its disk.
    case started(acceptedEpoch: Int64, currentEpoch: Int64, last: Zxid)
    case crashed
    /// It neither leads nor follows any more.
    case leftRole
    case ordered(Write)
    case stored(Receipt)
    /// Clients see the state behind this zxid.
    case delivered(through: Zxid)

    /// Whole packets to another server.
    /// - Parameter dialled: the other server, if the sender has made the connection.
    case sent([UInt8], Connection, dialled: Int?)
    /// A part of a snapshot.
    case streamed([UInt8], Connection)
    case received(byteCount: Int, Connection)
    /// This end is closed.
    case closed(Connection)

    /// Bytes from a client, cut anywhere.
    case asked([UInt8], Connection)
    /// Whole frames to a client.
    case answered([UInt8], Connection)

    /// The run does something that a checker may know nothing of: it changes the ensemble, or damages a disk.
    case leftModel
}

extension Link {
    /// What both ends have in common.
    package var connection: ServerStep.Connection { rawValue >> 1 }
}
