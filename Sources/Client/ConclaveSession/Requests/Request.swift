import ConclaveCore
import ConclaveWire

/// Identifies a request from submission to completion. Later requests have higher ids.
package struct RequestID: Hashable, Comparable, Sendable {
    package let rawValue: UInt64

    @inlinable
    package init(rawValue: UInt64) { self.rawValue = rawValue }

    @inlinable
    package static func < (left: RequestID, right: RequestID) -> Bool { left.rawValue < right.rawValue }
}

/// How a request ended.
package enum RequestOutcome: Equatable, Sendable {
    /// The server executed the request and returned this result.
    case reply(ReplyBody)
    /// The server rejected the request with this error.
    case refused(ZooKeeperError.Code)
    /// The request has no usable reply, because of a failure in the client or the network.
    case failed(RequestFailure)
}

/// The reason why a request has no usable reply.
package struct RequestFailure: Error, Equatable, Sendable {
    package let code: ZooKeeperError.Code
    /// Whether the request may have reached a server, so that its outcome is unknown.
    package let wasSent: Bool
    /// A human-readable explanation.
    package let reason: String
    /// Whether the request or its reply exceeded a size limit of the client or the server. The request then had no
    /// effect. Retrying it would fail again, but a smaller request may succeed.
    package let isTooLong: Bool

    package init(_ code: ZooKeeperError.Code, wasSent: Bool, reason: String) {
        self.code = code
        self.wasSent = wasSent
        self.reason = reason
        isTooLong = false
    }

    /// Creates the failure for a request or reply that exceeded a size limit.
    init(tooLong reason: String, _ code: ZooKeeperError.Code = .badArguments) {
        self.code = code
        wasSent = false
        self.reason = reason
        isTooLong = true
    }
}

/// A request that has been sent and awaits its reply. Replies arrive in request order.
struct SentRequest: Sendable, SequenceNumbered {
    /// Determines what the session does with the reply.
    enum Purpose: Equatable, Sendable {
        /// The reply goes to the waiting caller.
        case caller
        /// The reply is discarded, because the caller has cancelled or the session sent the request internally.
        case discard
        /// This is the sync that precedes a linearizable read. If the sync fails, that read must fail too.
        case nextRead
        /// This is the close request, whose reply ends the session.
        case close
        /// The reply goes to the caller and, on success, ends the watchers that were removed from this path.
        case removal(NodePath, WatchRemoval)
    }

    let number: UInt64
    let xid: Int32
    let operation: OperationCode
    /// The size of the encoded request, without its length prefix.
    let bytes: Int
    var sentAt: Instant
    var purpose: Purpose
    /// The watcher to register when the reply arrives.
    var interest: WatchInterest?

    var waiter: RequestID? {
        switch purpose {
        case .caller, .removal: RequestID(rawValue: number)
        case .discard, .nextRead, .close: nil
        }
    }

    /// Decodes the reply, and returns the action that delivers the result to the caller.
    func completion(_ header: ReplyHeader, _ reader: inout ByteReader) -> SessionAction {
        let id = RequestID(rawValue: number)
        guard header.error == .ok else { return .complete(id, .refused(header.error)) }
        do throws(DecodingError) {
            return .complete(id, .reply(try ReplyBody.decode(for: operation, from: &reader)))
        } catch {
            // The framing is intact, so later replies can still be read and only this request fails.
            let reason = "the answer cannot be read: \(error)"
            return .complete(id, .failed(RequestFailure(.marshallingError, wasSent: true, reason: reason)))
        }
    }
}

/// A request that waits for a connection.
struct QueuedRequest: Sendable, SequenceNumbered {
    let number: UInt64
    let operation: OperationCode
    let queuedAt: Instant
    var purpose: SentRequest.Purpose
    var interest: WatchInterest?
    /// Whether a sync must be sent directly before this request.
    let isLatest: Bool
    /// The encoded request: length prefix, header with a placeholder xid, and body. It is `nil` after cancellation.
    var frame: [UInt8]?
}

/// Generates the xids of ordinary requests, from 1 to 2^31 - 2 and then from 1 again.
///
/// Source: Apache ZooKeeper's client skips 2^31 - 1 (ClientProtocol.md, section 3).
struct XidCounter: Equatable, Sendable {
    private var next: Int32

    init(next: Int32 = 1) { self.next = next }

    mutating func take() -> Int32 {
        defer { next = next >= Int32.max - 1 ? 1 : next + 1 }
        return next
    }
}
