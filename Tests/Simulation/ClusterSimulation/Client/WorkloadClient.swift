import ConclaveCore
import ConclaveSession
import ConclaveSimulator
import ConclaveWire

/// A simulated client that drives the product's real session machine with a random workload.
///
/// The client records its requests, answers and events. When its session ends, it begins another one.
package struct WorkloadClient: SimulatedClient {
    package typealias Model = TreeModel<Int64>
    package typealias TreeRequest = Model.Request
    package typealias TreeResponse = Model.Response
    package typealias Record = ClientRecord<TreeRequest, TreeResponse, TreeWatchKey>

    package struct Setup: Sendable {
        package var planted: PlantedBug?
        /// Whether requests are padded up to the size limits and beyond.
        package var triesLimits: Bool
        /// The client logs in with SASL.
        package var logsIn = false

        package init(planted: PlantedBug? = nil, triesLimits: Bool = false) {
            self.planted = planted
            self.triesLimits = triesLimits
        }
    }

    enum Ending: Sendable { case not, asked, wrote(Int), reading(Int), finished }

    /// A request that has been submitted to the session machine.
    struct PendingRequest: Sendable {
        var request: TreeRequest
        var watch: TreeWatchKey?
        var watcher: WatcherID?
        /// The request's number and its index in the record, once it has been sent.
        var sent: (cxid: Int32, operation: Int)?
    }

    let planted: PlantedBug?
    /// The last write that was sent. It is kept only for a planted bug.
    var lastWrite: (session: SessionID, frame: [UInt8])?
    let paceMilliseconds: Int64
    let depthLimit: Int
    let options: SessionOptions
    let stretch: RequestPadding?
    var refusals = 0
    package internal(set) var record = Record()
    package internal(set) var answeredWrites = 0
    package var sentWrites: Int? { record.operations.count(where: \.isWrite) }
    /// The data that the client's judge needs in addition to the record.
    package struct Journal: Sendable {
        /// The persistent and recursive watches, with their events.
        var watches: [LastingWatch]
        /// Requests that were refused for their length.
        var refusals: Int
    }

    package var journal: Journal { Journal(watches: lastingWatches, refusals: refusals) }
    var lastingWatches: [LastingWatch] = []

    var machine: SessionMachine
    var actions: [SessionAction] = []
    var output: [UInt8] = []
    var isEstablished = false
    var link: Link?
    var linkNumber: UInt32 = 0
    var checks = ServerChecks()
    var hosts: [HostAddress] = []
    var host = 0
    /// Decodes the incoming bytes a second time, to learn the zxids of answers.
    var replies = FrameDecoder()
    var sawConnectResponse = false
    /// Whether the next outgoing frame is the connect request. The client decodes its own output to learn the numbers
    /// of requests.
    var isFirstFrame = true
    var answers: [(cxid: Int32, zxid: Zxid)] = []

    var asked: [RequestID: PendingRequest] = [:]
    /// The requests that have not been sent yet, in order.
    var unsent = RingBuffer<RequestID>()
    var watching: [WatcherID: (record: Int, key: TreeWatchKey, isExistence: Bool)] = [:]
    /// The persistent and recursive watches that have been requested, and those that are registered.
    var arming: [RequestID: Arming] = [:]
    var lasting: [WatcherID: LivingWatch] = [:]
    let usesLasting: Bool
    var lastingCount = 0
    var session = SessionID.none
    var heldUntil = Instant.start
    /// Whether the session machine has reached its final state.
    var isOver = false
    /// Whether the session is being closed, so that the client no longer relies on it.
    var isReleased = false
    var versions: [String: Int32] = [:]
    /// Paths from the latest listing of children, which the workload may delete.
    var names: [String] = []
    var sequence: Int64 = 0
    var workAt: Instant
    var ending = Ending.not
    var sessionEndsAt: Instant

    package init(_ setup: Setup, world: inout World) {
        planted = setup.planted
        usesLasting = Self.usesLastingWatches(world)
        let hasPhysics = world.options.physics != nil
        // A run with rollouts has six hosts and is about their members, so its clients send fewer requests.
        let paces: ClosedRange<Int64> = hasPhysics ? 80...2_000 : world.options.hasRollouts ? 20...200 : 1...100
        paceMilliseconds = world.random.magnitude(paces)
        depthLimit = Int(world.random.magnitude(1...16))
        var options = SessionOptions()
        options.timeoutMilliseconds = Int32(world.random.between(400...4_000))
        options.connectTimeoutMilliseconds = 10_000
        if hasPhysics { options = SessionOptions() }
        options.recordsEvents = hasPhysics
        stretch = setup.triesLimits ? RequestPadding(&world) : nil
        options.credentials = stretch?.credentials ?? []
        if setup.logsIn { options.login = ForeignClient.login }
        self.options = options
        machine = Self.makeMachine(options, &world)
        workAt = world.now
        sessionEndsAt = world.now
        begin(&world)
    }

    private static func makeMachine(_ options: SessionOptions, _ world: inout World) -> SessionMachine {
        let text = (0..<world.serverCount).map { "s\($0 + 1):2181" }.joined(separator: ",")
        do {
            return SessionMachine(options, servers: try ConnectString(text), seed: world.random.next())
        } catch {
            preconditionFailure("the connect string of the run is wrong: \(error)")
        }
    }

    mutating func begin(_ world: inout World) {
        if session != .none { world.observe(.released(session)) }
        machine = Self.makeMachine(options, &world)
        isEstablished = false
        isReleased = false
        session = .none
        heldUntil = .start
        asked = [:]
        unsent = RingBuffer()
        watching = [:]
        endSpells(&world)
        (arming, lasting, lastingCount) = ([:], [:], 0)
        sessionEndsAt = world.now.advanced(byMilliseconds: 500 + world.random.magnitude(500...60_000))
        machine.start(now: world.now)
        act(&world)
    }

    package var isFinished: Bool { if case .finished = ending { true } else { false } }

    package mutating func finish(world: inout World) { if case .not = ending { ending = .asked } }

    // MARK: Time

    package var nextDeadline: Instant { min(workAt, machine.nextDeadline) }

    package mutating func tick(world: inout World) {
        let now = world.now
        if now >= machine.nextDeadline { machine.tick(now: now) }
        act(&world)
        guard now >= workAt else { return }
        workAt = now.advanced(byMilliseconds: 1 + world.random.below(paceMilliseconds * 2))
        if isEstablished { work(&world) }
        act(&world)
    }

    // MARK: Links

    package mutating func dialled(_ link: Link, world: inout World) {
        if checks.has(link) { checks.dialled(link, &world) }
        guard link == self.link else { return }
        replies = FrameDecoder()
        sawConnectResponse = false
        isFirstFrame = true
        answers = []
        machine.connected(linkNumber, now: world.now)
        act(&world)
    }

    package mutating func dialFailed(_ link: Link, world: inout World) { closed(link, world: &world) }

    package mutating func closed(_ link: Link, world: inout World) {
        guard link == self.link else { return endCheck(link, wasAnswered: false, &world) }
        self.link = nil
        machine.connectionLost(linkNumber, reason: "closed", now: world.now)
        act(&world)
    }

    package mutating func received(_ bytes: Span<UInt8>, on link: Link, world: inout World) {
        guard link == self.link else { return endCheck(link, wasAnswered: true, &world) }
        note(bytes, &world)
        machine.received(linkNumber, bytes, now: world.now)
        act(&world)
    }

    private mutating func endCheck(_ link: Link, wasAnswered: Bool, _ world: inout World) {
        if let id = checks.ended(link, wasAnswered: wasAnswered, &world) { machine.checked(id, now: world.now) }
    }

    /// Records the zxids of answers, which the session machine does not expose.
    private mutating func note(_ bytes: Span<UInt8>, _ world: inout World) {
        replies.append(bytes)
        while let frame = try? replies.nextFrame() {
            guard sawConnectResponse else {
                sawConnectResponse = true
                continue
            }
            var reader = ByteReader(replies.buffer, in: frame)
            guard let header = try? ReplyHeader(from: &reader) else { continue }
            if header.xid > 0 {
                answers.append((header.xid, header.zxid))
            } else {
                noteForLasting(header, &reader, &world)
            }
        }
    }

    // MARK: Actions of the session machine

    mutating func act(_ world: inout World) {
        while true {
            machine.takeActions(into: &actions)
            guard !actions.isEmpty else { break }
            var taken: [SessionAction] = []
            swap(&taken, &actions)
            for action in taken { perform(action, &world) }
        }
        send(&world)
        judgeEvents(&world)
        if isOver {
            isOver = false
            return begin(&world)
        }
        var until = machine.validUntil
        if planted == .countsHoldFromAnswer, until > heldUntil {
            until = max(until, world.now.advanced(byMilliseconds: Int64(machine.timeoutMilliseconds) * 19 / 20))
        }
        if session != .none, !isReleased, until > heldUntil {
            heldUntil = until
            world.observe(.held(session, until: until))
        }
    }

    private mutating func perform(_ action: SessionAction, _ world: inout World) {
        switch action {
        case .resolve(let attempt, let host):
            self.host = (Int(host.host.dropFirst()) ?? 1) - 1
            machine.resolved(attempt, addresses: 1, now: world.now)
        case .connect(let number, _):
            if let link { world.close(link) }
            linkNumber = number
            link = world.dial(host, .client)
        case .disconnect(let number):
            guard number == linkNumber, let link else { return }
            world.close(link)
            self.link = nil
        case .complete(let id, let outcome): completed(id, outcome, &world)
        case .fire(let watcher, let event): fired(watcher, event, &world)
        case .endWatch(let watcher, _):
            lasting[watcher] = nil
            if let watch = watching.removeValue(forKey: watcher) {
                record.end(watch: watch.record, moment: world.moment())
            }
        case .changed(let status): changed(status, &world)
        case .check(let id, let other): checks.begin(id, other, present: host, &world)
        case .holdLapsed, .probe, .kerberos: break
        }
    }

    private mutating func changed(_ status: SessionStatus, _ world: inout World) {
        world.note("session \(session): \(status)")
        switch status {
        case .connected, .reconnected, .readOnly:
            isEstablished = true
            session = machine.identity.session
            if let link, case .reconnected = status { world.send(repeatedWrite(), on: link) }
        case .connecting: isEstablished = false
        case .suspended:
            isEstablished = false
            endSpells(&world)
            for watcher in watching.keys.sorted() {
                if let watch = watching[watcher], watch.isExistence { record.excuse(watch: watch.record) }
            }
            switch ending {
            case .wrote, .reading: ending = .asked
            case .not, .asked, .finished: break
            }
        case .over:
            isEstablished = false
            world.observe(.released(session))
            session = .none
            isOver = true
        }
    }

    // MARK: Sending

    private mutating func send(_ world: inout World) {
        guard machine.hasOutput else { return }
        machine.takeOutput(into: &output)
        tamper()
        noteSent(&world)
        if let link { world.send(output, on: link) }
    }

    /// Decodes the outgoing requests, to learn the xids that the session machine gave them.
    private mutating func noteSent(_ world: inout World) {
        var offset = 0
        while offset + 12 <= output.count {
            var reader = ByteReader(output, in: offset..<output.count)
            guard let length = try? reader.readInt32() else { return }
            defer { offset += 4 + Int(length) }
            guard !isFirstFrame else {
                isFirstFrame = false
                continue
            }
            guard let header = try? RequestHeader(from: &reader), header.xid > 0 else { continue }
            // The session machine sends these requests on its own.
            if [.removeWatches, .closeSession, .sasl].contains(header.operation) { continue }
            guard let id = unsent.popFirst() else { continue }
            arming[id]?.cxid = header.xid
            guard let request = asked[id]?.request else { continue }
            let operation = record.ask(
                request, isWrite: request.isWrite, session: session, cxid: header.xid, moment: world.moment())
            asked[id]?.sent = (header.xid, operation)
        }
    }
}
