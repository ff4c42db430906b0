import ConclaveCore
import ConclaveTree
import ConclaveWire

/// Splits a connection's input into requests.
enum RequestIntake {
    /// Returns the next request, its body and its frame length; `nil` if none has arrived or the turn's budget is
    /// spent. An oversized frame yields only its header.
    @inline(__always)
    static func next(
        on slot: Int, of session: SessionID, in tree: borrowing DataTree, _ connections: inout ConnectionTable
    ) -> (request: Request, body: ByteReader, bytes: Int)? {
        while let (frame, bytes) = connections.nextFrame(slot) {
            var body = ByteReader(connections[slot].decoder.buffer, in: frame)
            guard let header = try? RequestHeader(from: &body) else {
                connections.close(slot, .badRequest("a frame of \(frame.count) bytes is too short for a header"))
                return nil
            }
            if connections.hasAnswered(header, slot) {
                _ = connections.throttledMilliseconds(frameBytes: bytes, slot)
                continue
            }
            let request = request(header, on: slot, of: session, &connections)
            let cost = request.cost(frameBytes: frame.count)
            if bytes == frame.count,
                !connections.admits(request, frame: frame, cost: cost + request.costOfReply(body, in: tree))
            {
                return nil
            }
            connections.budget.spend(cost)
            connections.count(request.operation, slot)
            return (request, body, bytes)
        }
        return nil
    }

    /// The next ping or heartbeat that waits behind the held requests of a connection.
    static func nextHeldPing(on slot: Int, of session: SessionID, _ connections: inout ConnectionTable) -> Request? {
        guard let header = connections.nextHeldPing(slot) else { return nil }
        connections.count(header.operation, slot)
        return request(header, on: slot, of: session, &connections)
    }

    @inline(__always)
    private static func request(
        _ header: RequestHeader, on slot: Int, of session: SessionID, _ connections: inout ConnectionTable
    ) -> Request {
        Request(
            slot: slot, connection: connections[slot].id, session: session, xid: header.xid,
            operation: header.operation, received: connections.now)
    }
}
