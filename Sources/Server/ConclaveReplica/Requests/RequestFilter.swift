import ConclaveConsensus
import ConclaveCore
import ConclaveWire

/// Deals with the requests whose body need not be read: those of unauthenticated clients, heartbeats, late and
/// oversized ones, and writes to a read-only server.
struct RequestFilter: Sendable {
    private let sizes: SizeLimits
    private let longestWaitMilliseconds: Int64
    private let dropsLateRequests: Bool
    /// Rate-limits warnings about oversized requests, which a client may retry endlessly.
    private var oversizeLines = LogRateLimiter(1)

    init(_ options: ServerOptions) {
        sizes = options.sizes
        longestWaitMilliseconds = options.backPressure.longestWaitMilliseconds
        dropsLateRequests = options.backPressure.dropsLateRequests
    }

    /// - Parameter bytes: the length of the request's frame.
    /// - Returns: `false` if the filter has already answered or refused the request.
    @inline(__always)
    mutating func passes(
        _ request: Request, bytes: Int, as role: ServingRole, _ connections: inout ConnectionTable,
        _ authenticator: inout Authenticator
    ) -> Bool {
        let operation = request.operation
        let waited = connections.throttledMilliseconds(frameBytes: bytes, request.slot)
        let isHeartbeat = request.xid == ReservedXid.heartbeat && operation == .exists
        if !isHeartbeat, request.xid != ReservedXid.ping { connections.noteXid(of: request) }
        let limit = operation == .setWatches || operation == .setWatches2 ? sizes.frameBytes : sizes.requestBytes
        if !connections[request.slot].credentials.isAdmitted, operation != .auth, operation != .sasl {
            authenticator.refuseUnauthenticated(request, &connections)
        } else if isHeartbeat {
            connections.fail(request, .noNode)
        } else if waited > 0, refusesLate(request, waited, &connections) {
            return false
        } else if bytes > limit {
            refuse(request, SizeRefusal(bytes: bytes, limit: limit), &connections, &authenticator)
        } else if role == .readOnly, operation.needsQuorum {
            connections.fail(request, .notReadOnly)
        } else {
            return true
        }
        return false
    }

    mutating func logOversize(
        _ size: SizeRefusal, _ what: String = "transaction", of peer: String, _ connections: inout ConnectionTable
    ) {
        guard oversizeLines.allows(now: connections.now) else { return }
        let text = "refused \(peer): a \(what) of \(size.bytes) bytes, \(size.limit) are allowed (jute.maxbuffer)"
        connections.log(.warning, text, .requestRefused)
    }

    /// Refuses a request that the throttle has held for so long that executing it would only delay others. Returns
    /// whether it did.
    private func refusesLate(_ request: Request, _ waited: Int64, _ connections: inout ConnectionTable) -> Bool {
        guard request.operation != .closeSession, request.operation != .ping else { return false }
        if dropsLateRequests, waited > Int64(connections[request.slot].sessionTimeoutMilliseconds) {
            connections.close(request.slot, .late(milliseconds: waited))
            return true
        }
        guard longestWaitMilliseconds > 0, waited > longestWaitMilliseconds else { return false }
        switch request.operation {
        // Never refuse these as late: clients would report bad credentials, and the Java client would silently lose its
        // watches.
        case .auth, .sasl, .setWatches, .setWatches2: return false
        default:
            connections.refuse(request, .throttled)
            return true
        }
    }

    /// Refuses an oversized request. Most operations get an error with the size and the limit, and the connection stays
    /// open.
    private mutating func refuse(
        _ request: Request, _ size: SizeRefusal, _ connections: inout ConnectionTable,
        _ authenticator: inout Authenticator
    ) {
        logOversize(size, "request", of: connections[request.slot].peer, &connections)
        switch request.operation {
        case .auth, .sasl: authenticator.refuse(request, "its credential is too long", &connections)
        // Close the connection, because the Java client ignores this reply and would continue without its watches.
        case .setWatches, .setWatches2:
            connections.close(request.slot, .badRequest("a list of watches of \(size.bytes) bytes"))
        default: connections.refuse(request, .badArguments, size)
        }
    }
}
