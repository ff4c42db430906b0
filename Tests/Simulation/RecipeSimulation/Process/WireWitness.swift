import ClusterSimulation
import ConclaveCore
import ConclaveSimulator
import ConclaveWire

/// Decodes the traffic between a client and its servers, and records it for the judges.
struct WireWitness: Sendable {
    typealias Model = TreeModel<[UInt8]>

    /// A request that has not been answered yet.
    private struct PendingRequest: Sendable {
        let xid: Int32
        let request: ClientRequest
        /// The request's index in the record, if it is recorded.
        let operation: Int?
    }

    /// A watch that the server has, or that the client will register again after reconnecting.
    private struct Armed: Sendable {
        let number: Int
        let key: TreeWatchKey
        /// Whether the watch was set on a node that did not exist.
        let isExistence: Bool
        /// Whether the watch has asked for announcements of early releases.
        let isEarly: Bool
        /// Whether the watch's connection was lost, and the client has not yet registered the watch on a new one.
        var isLapsed = false
    }

    private(set) var record = ClientRecord<Model.Request, Model.Response, TreeWatchKey>()
    private(set) var answeredWrites = 0
    /// The newest state that an answer has shown to the present session.
    private(set) var lastAnswer = Zxid.zero
    /// The newest state that an answer or an event has shown to the present session.
    private(set) var seen = Zxid.zero
    /// The value of `seen` before the most recent bytes arrived.
    private(set) var seenBefore = Zxid.zero
    /// The newest state that an answer has shown to any session of the process.
    private(set) var newestAnswer = Zxid.zero
    private(set) var session = SessionID.none
    private(set) var earlyReleases: [SentRelease] = []
    /// The state in which the present session got its last announcement.
    private var announcedAt = Zxid.zero
    /// The number of the connection on which the client has received a connect response, or `nil` while it is
    /// disconnected.
    private(set) var connection: Int?
    private var greetings = 0
    private var hasExpired = false

    private var questions = FrameDecoder()
    private var answers = FrameDecoder()
    private var isIntroduced = false
    private var sawConnectResponse = false
    private var asked = RingBuffer<PendingRequest>()
    private var armed: [Armed] = []
    private var lapsedAt: UInt64 = 0

    /// A witness for the next session of the same process, which continues the same record.
    var continued: WireWitness {
        var next = WireWitness()
        next.record = record
        next.answeredWrites = answeredWrites
        (next.newestAnswer, next.greetings, next.earlyReleases) = (newestAnswer, greetings, earlyReleases)
        return next
    }

    mutating func opened() {
        questions = FrameDecoder()
        answers = FrameDecoder()
        (isIntroduced, sawConnectResponse) = (false, false)
        asked = RingBuffer()
    }

    mutating func closed(_ world: inout World) {
        connection = nil
        lapsedAt = world.moment()
        for index in armed.indices {
            armed[index].isLapsed = true
            // No event reports a node that is created and deleted while the client is disconnected. Nor does a node
            // whose counter has stopped show that it has gained children.
            let key = armed[index].key
            if armed[index].isExistence || key.isOnChildren && AgedNodes.stops(key.path) {
                record.excuse(watch: armed[index].number)
            }
        }
    }

    // MARK: To the server

    mutating func sent(_ bytes: Span<UInt8>, _ world: inout World) {
        questions.append(bytes)
        while let frame = try? questions.nextFrame() {
            guard isIntroduced else {
                isIntroduced = true
                continue
            }
            var reader = ByteReader(questions.buffer, in: frame)
            guard let header = try? RequestHeader(from: &reader),
                let request = try? ClientRequest.decode(header.operation, from: &reader)
            else {
                world.fail("a client's requests can be read", "a frame of \(frame.count) bytes")
                return
            }
            note(header.xid, request, &world)
        }
    }

    private mutating func note(_ xid: Int32, _ request: ClientRequest, _ world: inout World) {
        world.note("asks \(xid): \(request)")
        switch request {
        case .setWatches(let watches): return rearmed(watches)
        case .ping, .auth: return
        // The client sends this read by itself, and it concerns no real node.
        case .exists(PingConfirmation.path, _): return
        case .multi(let parts): noteRelease(xid, parts, &world)
        default: break
        }
        // A client registers its watches again before any other request, so it has abandoned those that are still
        // lapsed.
        for watch in armed where watch.isLapsed { record.end(watch: watch.number, moment: lapsedAt) }
        armed.removeAll(where: \.isLapsed)
        var operation: Int?
        if let question = WireForm.tree(request) {
            operation = record.ask(
                question, isWrite: question.isWrite, session: session, cxid: xid, moment: world.moment())
        } else if case .removeWatches(let path, let type) = request {
            disarm(path.text, type, &world)
        }
        asked.append(PendingRequest(xid: xid, request: request, operation: operation))
    }

    private mutating func noteRelease(_ xid: Int32, _ parts: [ClientRequest], _ world: inout World) {
        // Compare only the mark, because a planted bug supplies a barrier of its own.
        guard case .create(let receipt)? = parts.first, case .delete(let node, _)? = parts.last,
            receipt.data?.starts(with: EarlyRelease.receiptData.prefix(4)) == true
        else { return }
        earlyReleases.append(
            SentRelease(
                node: node.text, session: session, cxid: xid, moment: world.moment(),
                committed: world.view.lastCommitted))
        world.invitesFault = true
    }

    private mutating func rearmed(_ watches: SetWatches) {
        let data = Set((watches.data + watches.exist).map(\.text))
        let children = Set(watches.child.map(\.text))
        for index in armed.indices {
            let key = armed[index].key
            if (key.isOnChildren ? children : data).contains(key.path) { armed[index].isLapsed = false }
        }
    }

    /// Records that the client removes watches. Type 1 means watches on children, 2 those on data, and 3 both.
    private mutating func disarm(_ path: String, _ type: Int32, _ world: inout World) {
        for watch in armed where watch.key.path == path && type & (watch.key.isOnChildren ? 1 : 2) != 0 {
            record.end(watch: watch.number, moment: world.moment())
        }
        armed.removeAll { $0.key.path == path && type & ($0.key.isOnChildren ? 1 : 2) != 0 }
    }

    // MARK: From the server

    mutating func received(_ bytes: Span<UInt8>, _ world: inout World) {
        answers.append(bytes)
        seenBefore = seen
        while let frame = try? answers.nextFrame() {
            var reader = ByteReader(answers.buffer, in: frame)
            guard sawConnectResponse else {
                sawConnectResponse = true
                greetings += 1
                connection = greetings
                if let greeting = try? ConnectResponse(from: &reader) { session = greeting.session }
                continue
            }
            guard let header = try? ReplyHeader(from: &reader) else { return }
            if header.xid == ReservedXid.notification {
                // The events of the session's expiry may arrive in the same bytes as a grant that preceded it.
                if !hasExpired { seen = max(seen, header.zxid) }
                if let event = try? WatcherEvent(from: &reader) { fired(event, at: header.zxid, &world) }
            } else if header.xid > 0 {
                answered(header, &reader, &world)
            }
        }
    }

    private mutating func answered(_ header: ReplyHeader, _ reader: inout ByteReader, _ world: inout World) {
        world.note("is answered \(header.xid) at \(header.zxid): \(header.error)")
        guard let asked = asked.popFirst(), asked.xid == header.xid else {
            return world.fail("answers come in the order of questions", "answer \(header.xid) of session \(session)")
        }
        // The events of the session's own close may arrive in the same bytes as a grant, which does not depend on them.
        if asked.request.operation == .closeSession, header.error == .ok, seen == header.zxid {
            seen = Zxid(rawValue: seen.rawValue - 1)
        }
        if header.error == .sessionExpired { hasExpired = true }
        // A server gives these refusals by itself, without a transaction.
        if header.error == .invalidACL || header.error == .throttled { return }
        // An error that reports the end of the session says nothing about the tree.
        guard let operation = asked.operation, header.error != .sessionExpired, header.error != .sessionMoved else {
            return
        }
        if header.zxid < announcedAt {
            world.fail("a session never goes back behind an announcement", "\(header.zxid) after \(announcedAt)")
        }
        let question = record.operations[operation].request
        var response = Model.Response.error(header.error.rawValue)
        if header.error == .ok {
            guard let body = try? ReplyBody.decode(for: asked.request.operation, from: &reader) else {
                return world.fail("a server's answers can be read", "\(asked.request)")
            }
            response = WireForm.response(body, to: question)
        } else if case .getChildren = asked.request {
            response = .multi([response])
        }
        lastAnswer = max(lastAnswer, header.zxid)
        newestAnswer = max(newestAnswer, header.zxid)
        seen = max(seen, header.zxid)
        record.answer(operation, response, zxid: header.zxid, moment: world.moment())
        if question.isWrite {
            answeredWrites += 1
            world.observe(.answered(session, cxid: header.xid, header.zxid))
        }
        guard let key = WireForm.watch(asked.request) else { return }
        var isExistence = false
        if header.error != .ok {
            guard asked.request.operation == .exists, header.error == .noNode else { return }
            isExistence = true
        }
        let number = record.watch(key, session: session, setAt: header.zxid, moment: world.moment())
        let isEarly = if case .watchEarly = asked.request { true } else { false }
        armed.append(Armed(number: number, key: key, isExistence: isExistence, isEarly: isEarly))
    }

    private mutating func fired(_ event: WatcherEvent, at zxid: Zxid, _ world: inout World) {
        guard event.type & EarlyRelease.eventFlag == 0 else { return announced(event.path.text, at: zxid, &world) }
        let (path, kind) = (event.path.text, WatchEvent.Kind(rawValue: event.type))
        func concerns(_ key: TreeWatchKey) -> Bool {
            key.path == path
                && (key.isOnChildren ? kind == .childrenChanged || kind == .deleted : kind != .childrenChanged)
        }
        for watch in armed where concerns(watch.key) { record.fire(watch.number, moment: world.moment()) }
        armed.removeAll { concerns($0.key) }
    }

    /// An announcement may precede a change that is never committed, so the judge of watches does not see it.
    private mutating func announced(_ path: String, at zxid: Zxid, _ world: inout World) {
        world.note("hears of the release of \(path) at \(zxid)")
        for watch in armed where watch.isEarly && watch.key.path == path {
            record.announce(watch: watch.number, moment: world.moment())
        }
        armed.removeAll { $0.isEarly && $0.key.path == path }
        announcedAt = max(announcedAt, zxid)
        world.invitesFault = true
    }
}
