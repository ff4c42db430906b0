import ConclaveCore
import ConclaveStorage
import ConclaveTree
import ConclaveWire

/// A client's write that waits for its transaction. In every role the reply is made from that transaction, once it is
/// applied.
struct PendingWrite: Sendable {
    let request: Request
    /// The size of the request's body.
    let bytes: Int
    /// Set if the transaction would have been too long.
    var oversize: SizeRefusal?
    /// The indices of the creates in a multi whose replies include a stat. The transaction does not record this.
    var createsWithStat: [Int]?

    /// - Parameter stats: the stat of each changed node directly after its change.
    func reply(with proposal: Proposal, stats: [Stat?], _ connections: inout ConnectionTable) {
        switch proposal.operation {
        case .setData, .setACL:
            let start = connections.beginReply(to: request)
            if let stat = stats[0] { connections[output: request].writeStat(stat) }
            connections.endReply(to: request, start)
        case .delete, .deleteContainer, .check, .createSession, .closeSession: connections.reply(to: request)
        case .error: connections.fail(request, proposal.failure ?? .systemError, oversize)
        case .multi: connections.reply(to: request) { writeParts(of: proposal, stats, into: &$0) }
        default:
            connections.reply(to: request) { output in
                proposal.forEachRecord { record, _ in
                    let range = record.operation == .reconfig ? record.data ?? 0..<0 : record.path
                    output.writeBuffer(proposal.buffer.span.extracting(range))
                }
                if request.operation != .create, let stat = stats[0] { output.writeStat(stat) }
            }
        }
    }

    private func writeParts(of proposal: Proposal, _ stats: [Stat?], into output: inout ByteWriter) {
        var (index, withStat) = (0, (createsWithStat ?? [])[...])
        proposal.forEachRecord { record, _ in
            defer { index += 1 }
            // Without stats the multi has failed. Its transaction may still contain the operations that the leader
            // prepared before the error.
            guard !stats.isEmpty else {
                return output.writeMultiFailure(record.operation == .error ? .init(rawValue: record.number) : .ok)
            }
            var (type, stat) = (OperationCode.check, stats[index])
            switch record.operation {
            case .setData, .setACL: if stat != nil { type = .setData }
            case .delete, .deleteContainer: type = .delete
            case .check: break
            default:
                if withStat.first == index { withStat.removeFirst() } else { stat = nil }
                type = stat == nil ? .create : .create2
            }
            MultiHeader(type: type, isDone: false, error: .ok).encode(into: &output)
            if type == .create || type == .create2 { output.writeBuffer(proposal.buffer.span.extracting(record.path)) }
            if let stat { output.writeStat(stat) }
        }
        output.writeMultiEnd()
    }
}

/// The facts about a write request that can be found by parsing it, without consulting the tree.
struct WriteOutline {
    private(set) var parts = 0
    /// See ``PendingWrite/createsWithStat``.
    private(set) var createsWithStat: [Int]?
    /// The index of the first operation that creates an ephemeral node.
    private(set) var firstEphemeral: Int?

    /// `nil` if the write is malformed.
    init?(_ operation: OperationCode, _ body: ByteReader) {
        do throws(DecodingError) {
            guard operation != .closeSession, operation != .reconfig else {
                var body = body
                _ = try ClientRequest.decode(operation, from: &body)
                return
            }
            try WriteRequest.forEach(in: operation, body) { part in
                if operation == .multi, part.acl != nil, part.operation != .create {
                    if createsWithStat == nil { createsWithStat = [] }
                    createsWithStat?.append(parts)
                }
                if part.createsEphemeral, firstEphemeral == nil { firstEphemeral = parts }
                parts += 1
            }
        } catch {
            return nil
        }
    }
}

extension Proposal {
    /// Why the request was refused, if this is an error transaction.
    var failure: ZooKeeperError.Code? {
        guard operation == .error, case .error(let code) = transaction.change else { return nil }
        return ZooKeeperError.Code(rawValue: code)
    }
}
