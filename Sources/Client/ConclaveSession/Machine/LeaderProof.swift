import ConclaveCore
import ConclaveWire

/// Decides whether the answer to a write proves that the write has passed through the leader.
///
/// A server that is cut off from its leader can still refuse writes by itself: for their size or their ACL, or because
/// it is throttling. Such an answer must not extend the ``HoldWindow``. The outcomes that do are therefore listed, and
/// every other code, including any future one, proves nothing.
///
/// Source: Conclave's `Preparer` and Apache's `PrepRequestProcessor` run only on the leader. No other part of either
/// server gives these outcomes to a write.
enum LeaderProof {
    @inline(__always)
    static func isGiven(by header: ReplyHeader, _ body: borrowing ByteReader, to operation: OperationCode) -> Bool {
        isDecidedByLeader(operation == .multi && header.error == .ok ? outcome(ofMulti: copy body) : header.error)
    }

    @inline(__always)
    private static func isDecidedByLeader(_ code: ZooKeeperError.Code) -> Bool {
        code == .ok || code == .noNode || code == .nodeExists || code == .badVersion || code == .notEmpty
    }

    /// Returns the error that made a multi fail, or `ok`. The header of a failed multi still says `ok`, so the error
    /// must be read from the results, which then all have the type `error`.
    private static func outcome(ofMulti body: ByteReader) -> ZooKeeperError.Code {
        var (head, whole) = (body, body)
        do {
            guard try head.readInt32() == OperationCode.error.rawValue else { return .ok }
            for case .failed(let code) in try whole.readMultiResults() where code != .ok { return code }
            return .ok
        } catch {
            return .marshallingError
        }
    }
}

extension OperationCode {
    /// Whether a reply to this operation can extend the ``HoldWindow``.
    var reachesLeader: Bool {
        switch self {
        case .create, .create2, .createContainer, .createTTL, .delete, .setData, .setACL, .multi, .reconfig, .ping,
            .closeSession:
            true
        default: false
        }
    }
}
