import ConclaveCore
import ConclaveWire

/// Keeps the replies of one connection in the order of its requests: what needs no transaction waits for the writes before it.
struct ReplyOrder: Sendable {
    enum Deferred: Sendable {
        case read(Request, body: [UInt8])
        case failure(Request, ZooKeeperError.Code, SizeRefusal?)
    }

    /// Writes and syncs, which are only counted.
    private var began = 0
    private var answered = 0
    private var deferred = RingBuffer<(after: Int, request: Deferred)>()

    /// Requests that are not answered yet.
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

    /// The next request that waits for no write any more.
    mutating func next() -> Deferred? {
        deferred.popFirst(where: { [answered] in $0.after <= answered })?.request
    }
}
