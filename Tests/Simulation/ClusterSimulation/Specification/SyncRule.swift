import ConclaveCore
import ConclaveSimulator
import ConclaveWire

/// An addition to the model, which has no reads. A server may answer a client's sync only after it has delivered
/// everything that any server had delivered when the sync arrived.
struct SyncRule: Sendable {
    private struct Client: Sendable {
        var requests = FrameDecoder()
        var hasConnected = false
        /// For each unanswered sync, by xid, the number of transactions that had been delivered when it arrived.
        var syncs: [Int32: Int] = [:]

        mutating func read(_ bytes: [UInt8], delivered: Int) {
            requests.append(bytes.span)
            // A frame that cannot be decoded is not a sync, so errors are ignored.
            while let frame = try? requests.nextFrame() {
                var reader = ByteReader(requests.buffer, in: frame)
                if hasConnected, let header = try? RequestHeader(from: &reader), header.operation == .sync {
                    syncs[header.xid] = delivered
                }
                hasConnected = true
            }
        }
    }

    private var clients: [ServerStep.Connection: Client] = [:]

    /// - Parameter delivered: the highest number of transactions that any server has delivered.
    mutating func asked(_ bytes: [UInt8], on connection: ServerStep.Connection, delivered: Int) {
        clients[connection, default: Client()].read(bytes, delivered: delivered)
    }

    /// - Parameter delivered: how many transactions the server that answers has delivered.
    mutating func answered(_ bytes: [UInt8], on connection: ServerStep.Connection, delivered: Int) throws(Rejection) {
        guard clients[connection]?.syncs.isEmpty == false else { return }
        var replies = FrameDecoder()
        replies.append(bytes.span)
        // A frame that cannot be decoded is not an answer, so errors are ignored.
        while let frame = try? replies.nextFrame() {
            var reader = ByteReader(replies.buffer, in: frame)
            guard let header = try? ReplyHeader(from: &reader),
                let due = clients[connection]?.syncs.removeValue(forKey: header.xid), header.error == .ok
            else { continue }
            try require(delivered >= due, "FreshSync", "answers a sync with \(delivered) of \(due) transactions")
        }
    }
}
