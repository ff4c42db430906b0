import ConclaveCore
import ConclaveSimulator
import ConclaveWire

/// A client that restarts its request numbers on each connection, as kazoo does, and moves to a random server while its
/// writes are in flight.
///
/// The client checks its own answers. It either creates a new node, whose path the answer must contain, or tries to
/// create a node that always exists.
///
/// The network may delay the last write of a connection, and the end of that connection, until long after the client has
/// moved. The client imitates that with a ``StaleConnection``.
package struct MovingClient: SimulatedClient {
    package typealias Model = TreeModel<Int64>

    /// The model of the tree does not check requests with this xid or a higher one.
    private static let firstXid = Resizer.xid + 2
    private static let rule = "an answer tells the outcome of its own request"
    private static let taken = NodePath("/zookeeper")
    private static let patienceMilliseconds: Int64 = 1_000
    private static let staleLimit = 8

    private struct Connection {
        let link: Link
        var replies = FrameDecoder()
        var isWelcomed = false
        var nextXid = firstXid
        var asked = RingBuffer<(xid: Int32, path: NodePath)>()
        /// The client abandons the connection at this time, unless the server sends something first.
        var deadline: Instant
        /// Whether the client waits for an answer before it moves. Without this, a client that is faster than the disks
        /// would never get an answer.
        var staysForAnswer: Bool
    }

    package let record = WorkloadClient.Record()
    package private(set) var answeredWrites = 0
    package private(set) var isFinished = false
    package private(set) var nextDeadline: Instant
    /// How often the session was resumed after a connection had ended with writes in flight.
    package private(set) var journal = 0

    private let paceMilliseconds: Int64
    private var connection: Connection?
    private var stale: [StaleConnection] = []
    private var session: ConnectResponse?
    private var lastZxidSeen = Zxid.zero
    private var leftWrites = false
    private var restsUntil = Instant.start

    package init(_ setup: Void, world: inout World) {
        paceMilliseconds = world.random.magnitude(1...30)
        nextDeadline = world.now
    }

    package static func judge(_ testimony: RunEvidence<Self>) -> Verdict {
        Verdict(tallies: ["moves with writes in flight": testimony.witnesses.reduce(0) { $0 + $1.journal }])
    }

    package mutating func finish(world: inout World) {
        leave(&world)
        for old in exchange(&stale, with: []) { world.close(old.link) }
        (isFinished, nextDeadline) = (true, .distantFuture)
    }

    package mutating func tick(world: inout World) {
        guard world.now >= nextDeadline else { return }
        nextDeadline = world.now.advanced(byMilliseconds: 1 + world.random.below(paceMilliseconds * 2))
        for index in stale.indices { stale[index].tick(&world) }
        guard world.now >= restsUntil else { return }
        guard let connection, world.now < connection.deadline else { return move(&world) }
        guard connection.isWelcomed, connection.asked.count < 8 else { return }
        write(&world)
        // Move early, so that the next connection soon reuses the request numbers that are still unanswered on this
        // one.
        if !connection.staysForAnswer, world.random.chance(perMille: 300) { move(&world) }
    }

    // MARK: Links

    private mutating func move(_ world: inout World) {
        if stale.count < Self.staleLimit, let old = connection, old.isWelcomed, world.random.chance(perMille: 300) {
            stale.append(StaleConnection(old.link, replies: old.replies))
            (leftWrites, connection) = (leftWrites || !old.asked.isEmpty, nil)
            // A fault may then begin after the last answer on the old connection, and before the move.
            if rests(upTo: 150, &world) { return }
        }
        leave(&world)
        connection = Connection(
            link: world.dial(world.random.index(below: world.serverCount), .client),
            deadline: world.now.advanced(byMilliseconds: Self.patienceMilliseconds),
            staysForAnswer: world.random.chance(perMille: 200))
    }

    /// Sometimes postpones the next connection.
    private mutating func rests(upTo milliseconds: Int64, _ world: inout World) -> Bool {
        guard world.random.chance(perMille: 300) else { return false }
        restsUntil = world.now.advanced(byMilliseconds: world.random.between(1...milliseconds))
        return true
    }

    private mutating func leave(_ world: inout World) {
        guard let old = connection.take() else { return }
        leftWrites = leftWrites || !old.asked.isEmpty
        world.close(old.link)
    }

    package mutating func dialled(_ link: Link, world: inout World) {
        var writer = ByteWriter()
        writer.writeConnectFrame(
            ConnectRequest(
                lastZxidSeen: lastZxidSeen, timeoutMilliseconds: 4_000, session: session?.session ?? .none,
                password: session?.password ?? [UInt8](repeating: 0, count: ConnectResponse.passwordBytes),
                readOnly: false))
        world.send(writer.bytes, on: link)
    }

    package mutating func dialFailed(_ link: Link, world: inout World) { closed(link, world: &world) }

    package mutating func closed(_ link: Link, world: inout World) {
        stale.removeAll { $0.link == link }
        guard link == connection?.link else { return }
        leave(&world)
        // A move under the next leader would close the stale connections before their writes arrive.
        if !stale.isEmpty { _ = rests(upTo: 1_000, &world) }
    }

    // MARK: Requests and answers

    private mutating func write(_ world: inout World) {
        guard let (link, xid) = connection.map({ ($0.link, $0.nextXid) }) else { return }
        let path = world.random.chance(perMille: 500) ? Self.taken : NodePath("/\(world.moment())")
        connection?.nextXid += 1
        connection?.asked.append((xid, path))
        var writer = ByteWriter()
        let create = CreateRequest(
            operation: .create, path: path, data: [], acl: .open, flags: 0, timeToLiveMilliseconds: 0)
        writer.writeRequestFrame(xid: xid, .create(create))
        world.note("asks \(xid) for \(path)")
        world.send(writer.bytes, on: link)
    }

    package mutating func received(_ bytes: Span<UInt8>, on link: Link, world: inout World) {
        if let index = stale.firstIndex(where: { $0.link == link }), stale[index].received(bytes, &world) {
            world.close(stale.remove(at: index).link)
        }
        guard link == connection?.link else { return }
        connection?.replies.append(bytes)
        connection?.deadline = world.now.advanced(byMilliseconds: Self.patienceMilliseconds)
        do {
            while let frame = try connection?.replies.nextFrame(), let present = connection {
                var reader = ByteReader(present.replies.buffer, in: frame)
                if present.isWelcomed {
                    try answered(ReplyHeader(from: &reader), &reader, &world)
                } else {
                    welcomed(try ConnectResponse(from: &reader), &world)
                }
            }
        } catch {
            world.fail(Self.rule, "an answer cannot be read: \(error)")
        }
    }

    private mutating func welcomed(_ response: ConnectResponse, _ world: inout World) {
        defer { leftWrites = false }
        guard response.timeoutMilliseconds > 0 else {
            session = nil
            for old in exchange(&stale, with: []) { world.close(old.link) }
            return leave(&world)
        }
        if leftWrites { journal += 1 }
        for index in stale.indices where response.session == session?.session { stale[index].moved(&world) }
        session = response
        connection?.isWelcomed = true
        write(&world)
    }

    private mutating func answered(
        _ header: ReplyHeader, _ body: inout ByteReader, _ world: inout World
    ) throws(DecodingError) {
        guard let (xid, path) = connection?.asked.popFirst(), xid == header.xid else {
            return world.fail("answers come in the order of questions", "answer \(header.xid)")
        }
        guard !SessionRefusal.codes.contains(header.error.rawValue) else { return }
        let created = header.error == .ok ? try body.readPath() : nil
        guard path == Self.taken ? header.error == .nodeExists : created == path else {
            return world.fail(
                Self.rule, "the create of \(path) was answered with \(created?.text ?? "\(header.error)")")
        }
        lastZxidSeen = max(lastZxidSeen, header.zxid)
        connection?.staysForAnswer = false
        answeredWrites += 1
    }
}
