import ConclaveConsensus
import ConclaveCore
import ConclaveStorage

/// A request from a learner to its leader. A leader also uses it internally to revalidate its own clients' sessions.
package enum LeaderCall: Equatable, Sendable {
    case request(ForwardedRequest, [Identity])
    /// Asks the leader to restart a session's timeout, and to say whether it has.
    case revalidate(SessionID, timeoutMilliseconds: Int32, purpose: RevalidationRequest.Purpose = .reconnect)
    /// Reports a session as active at once, ahead of the calls that follow.
    case touch(SessionTouch)

    /// A copy that does not retain the receive buffer, for a call that is queued; see ``SharedBytes/detached``.
    var detached: LeaderCall {
        guard case .request(var request, let identities) = self else { return self }
        request.body = request.body.detached
        return .request(request, identities)
    }
}

/// Tracks the requests that this server has forwarded to its leader, and who waits for each reply.
///
/// A follower also forwards for the observers that it serves, and the leader attributes all their sessions to the
/// follower. So this type records which observer owns each session. After a client has moved, writes from its old
/// connection must not be executed.
///
/// Source: QuorumProtocol.md, sections 7.4, 8 and 9.
struct RequestForwarder: Sendable {
    /// Why the leader was asked whether a session lives.
    enum Question: Sendable {
        /// A client has reconnected to this server with the session.
        case join(ConnectionID)
        /// This server has kept the session's connection through an election.
        case kept(ConnectionID)
        /// A client has asked for the session, and has yet to log in.
        case beforeLogin(ConnectionID)
        /// A client has sent a ping. It trusts its session while pings are answered, and only the leader expires
        /// sessions. An Apache leader accepts this request too, but answers even if it has been deposed without
        /// noticing.
        case ping(Request)
        /// An observer has asked. If `isHere` is false, the session has moved away from that observer, which is told
        /// that it is invalid.
        case observer(UInt64, isHere: Bool)
    }

    enum Sync: Sendable {
        case client(Request, NodePath)
        case observer(UInt64)
    }

    /// The number of pending writes, syncs and pings from this server's own clients.
    private(set) var count = 0
    private(set) var pingCount = 0
    /// The total size of the pending writes.
    private(set) var requestBytes = 0
    /// The pending writes, syncs and revalidations, each queue in the order of sending.
    private var writes: [SessionID: RingBuffer<PendingWrite>] = [:]
    private var syncs = RingBuffer<Sync>()
    private var questions: [SessionID: RingBuffer<Question>] = [:]
    /// Maps each session that is connected through an observer to that observer's link id.
    private var observers: [SessionID: UInt64] = [:]
    /// The sessions that were active since the last report to the leader, with their timeouts.
    private var touched: [SessionID: Int32] = [:]
    /// When those sessions must be reported, even if the leader has not asked for them.
    private(set) var touchesDue = Instant.distantFuture
    private var calls: [LeaderCall] = []
    /// The last returned array of calls and an emptied write queue, both reused to avoid allocations.
    private var takenCalls: [LeaderCall] = []
    private var spareWrites = RingBuffer<PendingWrite>()

    /// Returns the new requests for the leader, in order. Their bodies still point into the clients' receive buffers.
    mutating func takeCalls() -> [LeaderCall] {
        if !takenCalls.isEmpty { takenCalls.removeAll(keepingCapacity: true) }
        guard !calls.isEmpty else { return [] }
        swap(&calls, &takenCalls)
        return takenCalls
    }

    // MARK: Requests

    /// Forwards a write, or returns `false` if it is malformed. An Apache leader from 3.9 on would propose a malformed
    /// write with a duplicate zxid and then stop committing.
    mutating func forward(_ request: Request, _ body: ByteReader, _ identities: [Identity]) -> Bool {
        guard let outline = WriteOutline(request.operation, body) else { return false }
        let write = PendingWrite(request: request, bytes: body.remaining, createsWithStat: outline.createsWithStat)
        requestBytes += write.bytes
        writes[request.session, default: exchange(&spareWrites, with: RingBuffer())].append(write)
        send(request, body, identities)
        return true
    }

    mutating func forward(sync request: Request, _ path: NodePath, _ body: ByteReader, _ identities: [Identity]) {
        syncs.append(.client(request, path))
        send(request, body, identities)
    }

    private mutating func send(_ request: Request, _ body: ByteReader, _ identities: [Identity]) {
        count += 1
        let bytes = request.operation == .closeSession ? SharedBytes([]) : SharedBytes(restOf: body)
        let forwarded = ForwardedRequest(
            session: request.session, cxid: request.xid, operation: request.operation, sharing: bytes)
        calls.append(.request(forwarded, identities))
    }

    mutating func createSession(_ session: SessionID, timeoutMilliseconds: Int32, _ identities: [Identity]) {
        var body = ByteWriter()
        body.writeInt32(timeoutMilliseconds)
        let request = ForwardedRequest(session: session, cxid: 0, operation: .createSession, body: body.bytes)
        calls.append(.request(request, identities))
    }

    mutating func ask(
        _ question: Question, about session: SessionID, timeoutMilliseconds: Int32, purpose: RevalidationRequest.Purpose
    ) {
        if case .join = question { forget(session) }
        if case .ping = question { (count, pingCount) = (count + 1, pingCount + 1) }
        questions[session, default: RingBuffer()].append(question)
        calls.append(.revalidate(session, timeoutMilliseconds: timeoutMilliseconds, purpose: purpose))
    }

    /// Reports a session as active and syncs. If the session still exists after the sync, the leader has restarted its
    /// timeout. The sync names no session, so that the leader does not move the session here.
    mutating func touch(_ touch: SessionTouch, thenSyncFor connection: ClientConnection, slot: Int, now: Instant) {
        calls.append(.touch(touch))
        var body = ByteWriter()
        body.writePath(.root)
        let sync = Request(
            slot: slot, connection: connection.id, session: .none, xid: 1, operation: .sync, received: now)
        forward(sync: sync, .root, ByteReader(body.bytes), connection.credentials.identities)
    }

    mutating func touch(_ session: SessionID, timeoutMilliseconds: Int32, reportingBy deadline: Instant) {
        touched[session] = timeoutMilliseconds
        touchesDue = min(touchesDue, deadline)
    }

    /// Returns the sessions that were active since the last call, sorted, for a report to the leader.
    mutating func takeTouches() -> [SessionTouch] {
        defer { touched.removeAll(keepingCapacity: true) }
        touchesDue = .distantFuture
        return touched.sorted { $0.key < $1.key }.map { SessionTouch($0.key, timeoutMilliseconds: $0.value) }
    }

    // MARK: Replies

    /// Removes and returns the pending write that produced this transaction, if a client of this server sent it.
    mutating func takeWrite(for proposal: Proposal) -> PendingWrite? {
        guard !writes.isEmpty, proposal.operation != .createSession,
            let index = writes.index(forKey: proposal.header.session),
            let write = writes.values[index].popFirst(where: { $0.request.xid == proposal.header.cxid })
        else { return nil }
        if writes.values[index].isEmpty { spareWrites = writes.remove(at: index).value }
        count -= 1
        requestBytes -= write.bytes
        return write
    }

    mutating func takeSync() -> Sync? {
        let sync = syncs.popFirst()
        if case .client = sync { count -= 1 }
        return sync
    }

    mutating func takeQuestion(about session: SessionID) -> Question? {
        let question = questions[session]?.popFirst()
        if questions[session]?.isEmpty == true { questions[session] = nil }
        if case .ping = question { (count, pingCount) = (count - 1, pingCount - 1) }
        return question
    }

    /// The pings that the leader has not answered, in no particular order.
    var unansweredPings: [Request] {
        questions.values.flatMap { $0.compactMap { if case .ping(let request) = $0 { request } else { nil } } }
    }

    /// Closes the connections that have a session or wait for it, because its client has reconnected. The requests that
    /// are still to be read from them must never be performed.
    func closeConnections(ofMoved session: SessionID, _ connections: inout ConnectionTable) {
        connections.close(session: session, .sessionMoved(session))
        for case .join(let id) in questions[session] ?? RingBuffer() {
            if let slot = connections.slot(of: id) { connections.close(slot, .sessionMoved(session)) }
        }
    }

    // MARK: For observers

    mutating func relay(_ call: LeaderCall, of observer: UInt64, _ connections: inout ConnectionTable) {
        switch call {
        case .request(var request, let identities):
            switch request.operation {
            case .sync: syncs.append(.observer(observer))
            case .createSession: observers[request.session] = observer
            case .closeSession: break
            default: if observers[request.session] != observer { request = .refused(request) }
            }
            calls.append(.request(request, identities))
        case .revalidate(let session, let timeout, let purpose):
            if purpose == .reconnect { move(session, to: observer, &connections) }
            let isHere = purpose == .beforeLogin || observers[session] == observer
            ask(.observer(observer, isHere: isHere), about: session, timeoutMilliseconds: timeout, purpose: purpose)
        case .touch: calls.append(call)
        }
    }

    /// Moves a session to an observer. The leader does not see this move, so this server itself closes its client
    /// connections for that session.
    private mutating func move(_ session: SessionID, to observer: UInt64, _ connections: inout ConnectionTable) {
        observers[session] = observer
        closeConnections(ofMoved: session, &connections)
    }

    /// Records that the session no longer belongs to any observer.
    mutating func forget(_ session: SessionID) { if !observers.isEmpty { observers[session] = nil } }
}

extension ForwardedRequest {
    /// Returns a substitute for a write whose session has moved. Every leader refuses the substitute, so the sender
    /// gets an error transaction.
    ///
    /// The substitute deletes the root, which an Apache leader rejects as a bad argument. A Conclave leader recognises
    /// its special version number, and reports that the session has moved.
    static func refused(_ request: ForwardedRequest) -> ForwardedRequest {
        ForwardedRequest(session: request.session, cxid: request.cxid, operation: .delete, body: refusal)
    }

    var isRefused: Bool { operation == .delete && body == SharedBytes(Self.refusal) }

    private static let refusal: [UInt8] = {
        var body = ByteWriter()
        body.writePath(.root)
        body.writeInt32(.min)
        return body.bytes
    }()
}
