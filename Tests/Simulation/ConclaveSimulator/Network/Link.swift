import ConclaveCore

/// The handle by which a process refers to its end of a simulated connection. A handle is never reused.
///
/// ```
/// 63            24 23       1   0
/// │ generation    │ line     │ side │       side 0 dialled, side 1 accepted
/// ```
package struct Link: Hashable, Sendable {
    package let rawValue: UInt64

    init(line: Int, side: Int, generation: UInt32) {
        rawValue = UInt64(generation) << 24 | UInt64(line) << 1 | UInt64(side)
    }

    /// The index of this end in the array of the ends of all lines.
    var end: Int { Int(rawValue & 0xFF_FFFF) }
    var generation: UInt32 { UInt32(truncatingIfNeeded: rawValue >> 24) }
}

extension Link: CustomStringConvertible {
    package var description: String { "\(end >> 1).\(generation)\(end & 1 == 0 ? "→" : "←")" }
}

/// The ports on which a server listens.
package enum Port: UInt8, Sendable, CaseIterable {
    case client, election, quorum, observers
}

/// A connection, called a line in the simulator. It has two ends, one of which dialled.
struct Line: Sendable {
    var generation: UInt32 = 0
    var port = Port.client
    /// The time at which the dialler gives up.
    var dialDeadline: Int64 = 0
}

/// The state of one end of a connection, with the data in flight to it.
struct ConnectionEnd: Sendable {
    enum State: UInt8, Sendable { case unused, dialling, open, closed }

    /// Bytes that arrive together. A chunk without bytes marks the end of the connection.
    struct Chunk: Sendable {
        var arrival: Int64
        var bytes: [UInt8]
        var isEnd: Bool
    }

    var state = State.unused
    var process: Int32 = 0
    /// The chunks in flight to this end, in order.
    var incoming = RingBuffer<Chunk>()
    var incomingBytes = 0
    /// The arrival time of the latest chunk. Data that is sent later cannot arrive earlier.
    var lastArrival: Int64 = 0
    /// Whether a delivery is in the queue of events.
    var isPlanned = false
    /// Whether a cut is holding back data that is due.
    var isBlocked = false
    /// Whether the process at this end has paused reading.
    var isPaused = false
    /// Nothing arrives before this time.
    var stalledUntil: Int64 = 0
    /// Whether the other side filled the socket and waits for room.
    var senderWaits = false

    /// Discards the data in flight.
    mutating func discard() {
        incoming.removeAll()
        incomingBytes = 0
    }
}
