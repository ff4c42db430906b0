import ConclaveCore
import ConclaveSession
import ConclaveWire
import Synchronization

extension SessionDriver {
    /// Sends a request and returns the body of its reply. Errors name the `attempted` operation and the path.
    func reply(
        to request: ClientRequest, _ attempted: String, _ path: String?, _ consistency: ReadConsistency = .sequential
    ) async throws(ZooKeeperError) -> ReplyBody {
        try body(await outcome(of: request, attempted, path, consistency), attempted, path)
    }

    @inline(__always)
    func body(_ outcome: RequestOutcome, _ attempted: String, _ path: String?) throws(ZooKeeperError) -> ReplyBody {
        if case .reply(let body) = outcome { return body }
        throw error(outcome, attempted, path)
    }

    /// Returns the `Stat` from the outcome of an exists request, or `nil` if the node does not exist.
    func existence(_ outcome: RequestOutcome, _ path: String) throws(ZooKeeperError) -> Stat? {
        switch outcome {
        case .reply(.stat(let stat)): return stat
        case .refused(.noNode): return nil
        case .reply(let body): throw unexpected(body, "exists", path)
        case .refused, .failed: throw error(outcome, "exists", path)
        }
    }

    func error(_ outcome: RequestOutcome, _ attempted: String, _ path: String?) -> ZooKeeperError {
        switch outcome {
        case .reply(let body):
            return unexpected(body, attempted, path)
        case .refused(let code):
            // Apache's servers also send `marshallingError` if they fail to build the reply to a write that they have
            // applied.
            return ZooKeeperError(code, path: path, message: "\(attempted): \(code.explanation)")
                .afterWrite(if: code == .marshallingError && !Self.isRead(attempted))
        case .failed(let failure):
            let doubt =
                failure.isTooLong ? "" : failure.wasSent ? "; the outcome is unknown" : "; it was not sent"
            return ZooKeeperError(failure.code, path: path, message: "\(attempted): \(failure.reason)\(doubt)")
                .afterWrite(if: failure.wasSent && !Self.isRead(attempted))
        }
    }

    /// Returns whether an operation is known to change no node. Any other operation counts as a write.
    private static func isRead(_ attempted: String) -> Bool {
        switch attempted {
        case "exists", "getData", "getChildren", "getACL", "read", "sync", "addWatch", "removeWatches": true
        default: false
        }
    }

    /// Returns the error to report to the client's instruments for a call, or `nil` if the call counts as successful.
    func error(
        _ outcome: RequestOutcome, _ attempted: String, _ path: String?, _ failure: (ReplyBody) -> ZooKeeperError?
    ) -> ZooKeeperError? {
        switch outcome {
        case .reply(let body): return failure(body)
        case .refused(let code) where Self.isAnswer(code, to: attempted): return nil
        case .refused, .failed: return error(outcome, attempted, path)
        }
    }

    /// Returns whether an error code is a normal result for this operation, such as `noNode` for `exists`.
    private static func isAnswer(_ code: ZooKeeperError.Code, to attempted: String) -> Bool {
        switch attempted {
        case "exists": code == .noNode
        case "ensurePath": code == .noNode || code == .nodeExists
        case "read": code == .noNode || code == .noAuth
        default: false
        }
    }

    func unexpected(_ body: ReplyBody, _ attempted: String, _ path: String?) -> ZooKeeperError {
        ZooKeeperError(.protocolViolation, path: path, message: "\(attempted): unexpected reply type")
            .afterWrite(if: !Self.isRead(attempted))
    }

    /// Returns an error that explains why the session has ended.
    func overError(attempted: String, path: String?) -> ZooKeeperError {
        guard let end = state.withLock({ $0.machine.end }) else {
            return ZooKeeperError(.closed, path: path, message: attempted + ": the session is over")
        }
        return ZooKeeperError(end.code, path: path, message: attempted + ": " + end.reason)
    }

    /// Validates a user's path and adds the chroot prefix.
    ///
    /// - Parameter sequential: whether the server will append a sequence number, in which case the path may end with a
    ///   slash.
    func fullPath(
        _ path: String, for attempted: String, sequential: Bool = false
    ) throws(ZooKeeperError) -> NodePath {
        let node = NodePath(path)
        let checked = sequential ? NodePath(utf8: node.utf8 + [UInt8(ascii: "1")]) : node
        if let violation = checked.violation {
            throw ZooKeeperError(.badArguments, path: path, message: "\(attempted): \(violation)")
        }
        return sequential ? chroot.fullSequential(node) : chroot.full(node)
    }
}
