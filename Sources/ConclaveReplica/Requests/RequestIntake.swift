import ConclaveCore
import ConclaveTree
import ConclaveWire

/// Cuts a connection's next request from its input, unless the turn or the server's memory has no room for it.
///
/// Only a connection that has used its own share waits for memory. The others must be read: the pings that keep their sessions are
/// behind their writes.
struct RequestIntake: Sendable {
    private let outstandingBytes: Int
    private let shareBytes: Int

    init(_ options: ServerOptions) {
        outstandingBytes = options.backPressure.outstandingBytes
        shareBytes = options.backPressure.outstandingBytes / 32
    }

    /// - Parameter bytesInProgress: of the writes of all connections that wait for a commit.
    /// - Returns: the request, its body and the length of its frame. Of a frame that is too long only the header is there.
    @inline(__always)
    func next(
        on slot: Int, of session: SessionID, in tree: borrowing DataTree, bytesInProgress: Int,
        _ connections: inout ConnectionTable
    ) -> (request: Request, body: ByteReader, bytes: Int)? {
        guard let (frame, bytes) = connections.nextFrame(slot) else { return nil }
        var body = ByteReader(connections[slot].decoder.buffer, in: frame)
        guard let header = try? RequestHeader(from: &body) else {
            connections.close(slot, .badRequest("a frame of \(frame.count) bytes is too short for a header"))
            return nil
        }
        let request = Request(
            slot: slot, connection: connections[slot].id, session: session, xid: header.xid,
            operation: header.operation, received: connections.now)
        let cost = request.cost(frameBytes: frame.count)
        if bytes == frame.count {
            if bytesInProgress >= outstandingBytes, connections[slot].order.writeBytes > shareBytes,
                request.operation.isWrite
            {
                connections.putBack(frame, .untilWritten, slot)
                return nil
            }
            guard connections.admits(request, frame: frame, cost: cost + request.costOfReply(body, in: tree)) else {
                return nil
            }
        }
        connections.budget.spend(cost)
        connections.count(request.operation, slot)
        return (request, body, bytes)
    }
}
