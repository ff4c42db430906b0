import ConclaveConsensus
import ConclaveCore
import ConclaveStorage

/// Flow control for the requests that a learner forwards, so that large writes on a slow link do not delay all other
/// traffic.
///
/// A write is in flight until its transaction comes back from the leader. Session revalidations overtake queued writes,
/// with two exceptions. A reconnecting client's revalidation must follow that client's earlier requests. The
/// revalidations of one session keep their order, because replies are matched by order.
struct ForwardQueue: Sendable {
    private struct Sent: Sendable {
        let session: SessionID
        let cxid: Int32
        let bytes: Int
    }

    private var window: SendWindow
    private var sent = RingBuffer<Sent>()
    private var waiting = RingBuffer<LeaderCall>()
    private var waitingOf: [SessionID: (calls: Int, questions: Int)] = [:]

    init(window: SendWindow) { self.window = window }

    /// - Parameter calls: the new requests for the leader.
    /// - Returns: the requests to send now, in order.
    mutating func pass(_ calls: [LeaderCall], now: Instant) -> [LeaderCall] {
        var passed = waiting.isEmpty ? [] : takeAdmitted(now: now)
        var index = 0
        while waiting.isEmpty, index < calls.count, admits(calls[index], now: now) { index += 1 }
        if index == calls.count, passed.isEmpty { return calls }
        passed += calls[..<index]
        for call in calls[index...] {
            if mayOvertake(call) {
                passed.append(call)
            } else {
                waiting.append(call.detached)
                count(call, by: 1)
            }
        }
        return passed
    }

    private mutating func takeAdmitted(now: Instant) -> [LeaderCall] {
        var admitted: [LeaderCall] = []
        while let first = waiting.first, admits(first, now: now) {
            _ = waiting.popFirst()
            count(first, by: -1)
            admitted.append(first)
        }
        return admitted
    }

    /// Frees window space when a forwarded write's transaction arrives. The leader turns every write into a transaction
    /// in order, even a refused one.
    mutating func cameBack(_ header: TransactionHeader, now: Instant) {
        guard let write = sent.popFirst(where: { $0.session == header.session && $0.cxid == header.cxid }) else {
            return
        }
        window.arrived(write.bytes, now: now)
    }

    private mutating func admits(_ call: LeaderCall, now: Instant) -> Bool {
        // Syncs, revalidations and session requests bypass the window, because they are short and may produce no
        // transaction.
        guard case .request(let request, _) = call, request.operation != .sync, request.operation != .createSession,
            request.operation != .closeSession
        else { return true }
        guard window.admits(request.body.count, now: now) else { return false }
        sent.append(Sent(session: request.session, cxid: request.cxid, bytes: request.body.count))
        return true
    }

    private func mayOvertake(_ call: LeaderCall) -> Bool {
        guard case .revalidate(let session, _, let purpose) = call else { return false }
        guard let ahead = waitingOf[session] else { return true }
        return purpose != .reconnect && ahead.questions == 0
    }

    private mutating func count(_ call: LeaderCall, by change: Int) {
        let (session, isQuestion) =
            switch call {
            // Count createSession like a revalidation, so that a ping cannot overtake the creation of its session.
            case .request(let request, _): (request.session, request.operation == .createSession)
            case .revalidate(let session, _, _): (session, true)
            case .touch(let touch): (touch.session, false)
            }
        let (calls, questions) = waitingOf[session] ?? (0, 0)
        waitingOf[session] = calls + change == 0 ? nil : (calls + change, questions + (isQuestion ? change : 0))
    }
}
