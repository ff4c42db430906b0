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

    /// The next request that waits for no write any more.
    mutating func next() -> Deferred? {
        deferred.popFirst(where: { [answered] in $0.after <= answered })?.request
    }
}
