import ConclaveCore
import ConclaveWire

/// What a learner asks of its leader; a leader's own clients have it ask itself about their sessions.
package enum LeaderCall: Equatable, Sendable {
    case request(ForwardedRequest, [Identity])
    /// Does the session live, and may it be served here from now on?
    case revalidate(SessionID, timeoutMilliseconds: Int32, isPing: Bool = false)

    /// To be kept: see ``SharedBytes/detached``.
    var detached: LeaderCall {
        guard case .request(var request, let identities) = self else { return self }
        request.body = request.body.detached
        return .request(request, identities)
    }
}

/// What this server has asked its leader, and who waits for each answer.
///
/// A follower also asks for the clients of observers that hang on it, and the leader takes all of them for this server's own. So it
/// is here that a session belongs to one observer, or to this server. A client that goes elsewhere must not find that what it sent
/// before, and has given up, is still done.
///
/// Source: QuorumProtocol.md, sections 7.4, 8 and 9.
struct RequestForwarder: Sendable {
    /// Why the leader was asked whether a session lives.
    enum Question: Sendable {
        /// A client has brought it here.
        case join(ConnectionID)
        /// A client may believe in its session as long as its pings are answered, and only the leader ends sessions. An Apache
        /// leader takes the question the same way, but answers also when it leads no more and has not noticed.
        case ping(Request)
        /// An observer has asked. It hears that the session is gone if that has come to somebody else meanwhile.
        case observer(UInt64, isHere: Bool)
    }

    enum Sync: Sendable {
        case client(Request, NodePath)
        case observer(UInt64)
    }

    /// The writes, syncs and pings of this server's own clients that wait.
    private(set) var count = 0
    private(set) var pingCount = 0
    /// Of those writes.
    private(set) var requestBytes = 0
    /// Each in the order in which it was sent.
    private var writes: [SessionID: RingBuffer<PendingWrite>] = [:]
    private var syncs = RingBuffer<Sync>()
    private var questions: [SessionID: RingBuffer<Question>] = [:]
    /// The sessions of observers, with the numbers of their connections.
    private var observers: [SessionID: UInt64] = [:]
    /// Sessions heard of since the leader was last told, with their timeouts.
    private var touched: [SessionID: Int32] = [:]
    private var calls: [LeaderCall] = []
    /// Kept for their memory: the calls that were handed out last, and the queue of a session that has no write left.
    private var takenCalls: [LeaderCall] = []
    private var spareWrites = RingBuffer<PendingWrite>()

    /// What is to be sent to the leader, in order, since the last call. Bodies lie in the buffers that they were received into.
    mutating func takeCalls() -> [LeaderCall] {
        if !takenCalls.isEmpty { takenCalls.removeAll(keepingCapacity: true) }
        guard !calls.isEmpty else { return [] }
        swap(&calls, &takenCalls)
        return takenCalls
    }

    // MARK: Asking

    /// - Returns: `false` if the write is malformed. An Apache leader from 3.9 on would propose it under a number that it has given
    ///   out before, and commit nothing more.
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

    mutating func ask(_ question: Question, about session: SessionID, timeoutMilliseconds: Int32, isPing: Bool) {
        if case .join = question { forget(session) }
        if case .ping = question { (count, pingCount) = (count + 1, pingCount + 1) }
        questions[session, default: RingBuffer()].append(question)
        calls.append(.revalidate(session, timeoutMilliseconds: timeoutMilliseconds, isPing: isPing))
    }

    mutating func touch(_ session: SessionID, timeoutMilliseconds: Int32) { touched[session] = timeoutMilliseconds }

    /// The sessions heard of since the last call, sorted, for the answer to the leader's ping.
    mutating func takeTouches() -> [SessionTouch] {
        defer { touched.removeAll(keepingCapacity: true) }
        return touched.sorted { $0.key < $1.key }.map { SessionTouch($0.key, timeoutMilliseconds: $0.value) }
    }

    // MARK: Answers

    /// The write that a transaction was made of, if a client of this server sent it.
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
        case .revalidate(let session, let timeout, let isPing):
            if !isPing { move(session, to: observer, &connections) }
            let question = Question.observer(observer, isHere: observers[session] == observer)
            ask(question, about: session, timeoutMilliseconds: timeout, isPing: isPing)
        }
    }

    /// The leader sees no move, so this server must end its own connections that have the session or wait for it.
    private mutating func move(_ session: SessionID, to observer: UInt64, _ connections: inout ConnectionTable) {
        observers[session] = observer
        connections.close(session: session, .sessionMoved(session))
        for case .join(let id) in questions[session] ?? RingBuffer() {
            if let slot = connections.slot(of: id) { connections.close(slot, .sessionMoved(session)) }
        }
    }

    /// The session is no observer's any more.
    mutating func forget(_ session: SessionID) { if !observers.isEmpty { observers[session] = nil } }
}

extension ForwardedRequest {
    /// A request in the place of one whose session has moved on: no leader does it, and whoever waits for the other hears of that with
    /// a transaction.
    ///
    /// It deletes the root. Apache's leader calls that a bad argument. Ours knows by the version what is meant, so that the client finds out
    /// where its session is.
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
