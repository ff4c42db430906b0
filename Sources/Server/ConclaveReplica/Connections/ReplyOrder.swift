import ConclaveCore
import ConclaveWire

/// Keeps a connection's replies in request order. Reads and errors wait for the writes that precede them.
struct ReplyOrder: Sendable {
    enum Deferred: Sendable {
        case read(Request, body: [UInt8])
        case failure(Request, ZooKeeperError.Code, SizeRefusal?)
    }

    /// How many writes and syncs have begun and have been answered. They are only counted, not queued here.
    private var began = 0
    private var answered = 0
    private var deferred = RingBuffer<(after: Int, request: Deferred)>()

    /// The number of unanswered requests.
    var outstanding: Int { began &- answered &+ deferred.count }
    var hasDeferred: Bool { !deferred.isEmpty }

    mutating func beganWrite() { began &+= 1 }

    mutating func answeredWrite() { answered &+= 1 }

    mutating func append(_ request: Deferred) { deferred.append((began, request)) }

    /// Removes the pings that have waited for so long, and keeps the order of the other requests.
    ///
    /// - Parameter nextDeadline: is lowered to the moment at which one of the remaining pings is late.
    mutating func takePings(afterMilliseconds limit: Int64, now: Instant, nextDeadline: inout Instant) -> [Request] {
        var pings: [Request] = []
        for entry in exchange(&deferred, with: RingBuffer()) {
            if case .read(let request, _) = entry.request, request.operation == .ping, request.xid == ReservedXid.ping {
                let deadline = request.received.advanced(byMilliseconds: limit)
                guard now < deadline else {
                    pings.append(request)
                    continue
                }
                nextDeadline = min(nextDeadline, deadline)
            }
            deferred.append(entry)
        }
        return pings
    }

    /// Removes and returns the next deferred request if all writes before it have been answered.
    mutating func next() -> Deferred? {
        deferred.popFirst(where: { [answered] in $0.after <= answered })?.request
    }
}
