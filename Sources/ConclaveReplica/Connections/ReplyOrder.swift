import ConclaveCore
import ConclaveWire

/// Keeps the replies of one connection in the order of its requests: what needs no transaction waits for the writes before it.
struct ReplyOrder: Sendable {
    enum Deferred: Sendable {
        case read(Request, body: [UInt8])
        case failure(Request, ZooKeeperError.Code, SizeRefusal?)
    }

    /// A standalone server answers pings in order, as Apache's does, but lets none wait longer than this for a slow disk.
    static func pingDeadline(now: Instant) -> Instant { now.advanced(byMilliseconds: 250) }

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

    /// Removes the pings that wait, and keeps the order of the other requests.
    mutating func takePings() -> [Request] {
        var pings: [Request] = []
        for entry in exchange(&deferred, with: RingBuffer()) {
            if case .read(let request, _) = entry.request, request.operation == .ping, request.xid == ReservedXid.ping {
                pings.append(request)
            } else {
                deferred.append(entry)
            }
        }
        return pings
    }

    /// The next request that waits for no write any more.
    mutating func next() -> Deferred? {
        deferred.popFirst(where: { [answered] in $0.after <= answered })?.request
    }
}
