import ConclaveCore
import ConclaveIdentity
import ConclaveSimulator
import ConclaveWire

/// A client that trusts its session exactly when Curator and kazoo do, on a link that flaps.
///
/// It logs in with SASL, but trusts its session from the moment of a positive connect response. It stops trusting the
/// session when the connection closes, or after two thirds of the timeout in which it has heard nothing. Its link fails
/// at any step of a reconnection, and stays down for up to about a session timeout.
///
/// Source: `ClientCnxn.SendThread` in Apache ZooKeeper 3.9.5, and `ConnectionHandler._connect` in kazoo 2.11.
package struct ForeignClient: SimulatedClient {
    package typealias Model = TreeModel<Int64>

    /// The user that servers know in runs with foreign parties.
    static let login = Login(user: "bob", password: "secret")
    /// The model of the tree does not check requests with this xid or a higher one.
    private static let firstXid = Resizer.xid + 2

    /// The reply that the client waits for.
    private enum Step: CaseIterable { case response, challenge, confirmation, write }

    private struct Connection {
        let link: Link
        var replies = FrameDecoder()
        var step = Step.response
        /// When the latest request was sent; `nil` before the first.
        var sentAt: Instant?
        /// The link fails silently as soon as this reply has arrived.
        let failsAfter: Step?
        var hasFailed = false
        /// When the client gives the connection up, unless it hears something before.
        var deadline: Instant
    }

    package let record = WorkloadClient.Record()
    package private(set) var answeredWrites = 0
    package private(set) var isFinished = false
    /// How often the link failed between a positive connect response and the end of the login.
    package private(set) var journal = 0

    private var timeoutMilliseconds: Int64
    private var connection: Connection?
    private var session: ConnectResponse?
    private var lastZxidSeen = Zxid.zero
    private var xid = firstXid
    /// When the client dials or writes next.
    private var actsAt: Instant

    package init(_ setup: Void, world: inout World) {
        timeoutMilliseconds = world.random.between(500...2_000)
        actsAt = world.now
    }

    package static func judge(_ testimony: RunEvidence<Self>) -> Verdict {
        Verdict(tallies: ["links that failed during a login": testimony.witnesses.reduce(0) { $0 + $1.journal }])
    }

    package var nextDeadline: Instant { isFinished ? .distantFuture : min(actsAt, connection?.deadline ?? actsAt) }

    package mutating func finish(world: inout World) {
        leave(&world)
        isFinished = true
    }

    package mutating func tick(world: inout World) {
        if let connection, world.now >= connection.deadline { leave(&world) }
        guard world.now >= actsAt else { return }
        actsAt = .distantFuture
        guard connection == nil else { return write(&world) }
        let flaps = Self.mayFail(world) && world.random.chance(perMille: 600)
        connection = Connection(
            link: world.dial(world.random.index(below: world.serverCount), .client),
            failsAfter: flaps ? Step.allCases[world.random.index(below: Step.allCases.count)] : nil,
            deadline: world.now.advanced(byMilliseconds: timeoutMilliseconds))
    }

    private static func mayFail(_ world: borrowing World) -> Bool {
        world.time < world.options.safetyMilliseconds * 1_000_000
    }

    // MARK: The connection

    /// Closes the connection. Curator and kazoo report SUSPENDED at this point.
    private mutating func leave(_ world: inout World, staysAway: Bool = false) {
        guard let old = connection.take() else { return }
        if let session { world.observe(.released(session.session)) }
        world.close(old.link)
        actsAt = world.now.advanced(
            byMilliseconds: 1 + world.random.below(staysAway ? timeoutMilliseconds * 6 / 5 : 50))
    }

    package mutating func dialled(_ link: Link, world: inout World) {
        var writer = ByteWriter()
        writer.writeConnectFrame(
            ConnectRequest(
                lastZxidSeen: lastZxidSeen, timeoutMilliseconds: Int32(timeoutMilliseconds),
                session: session?.session ?? .none,
                password: session?.password ?? [UInt8](repeating: 0, count: ConnectResponse.passwordBytes),
                readOnly: false))
        connection?.sentAt = world.now
        world.send(writer.bytes, on: link)
    }

    package mutating func dialFailed(_ link: Link, world: inout World) { closed(link, world: &world) }

    package mutating func closed(_ link: Link, world: inout World) {
        if link == connection?.link, connection?.hasFailed == false { leave(&world) }
    }

    // MARK: Requests and replies

    private mutating func send(_ request: ClientRequest, awaiting step: Step, _ world: inout World) {
        guard let present = connection, !present.hasFailed else { return }
        xid += 1
        connection?.step = step
        connection?.sentAt = world.now
        var writer = ByteWriter()
        writer.writeRequestFrame(xid: xid, request)
        world.send(writer.bytes, on: present.link)
    }

    private mutating func write(_ world: inout World) {
        if Self.mayFail(world), world.random.chance(perMille: 300) { return leave(&world, staysAway: true) }
        let create = CreateRequest(
            operation: .create, path: NodePath("/\(world.moment())"), data: [], acl: .open, flags: 0,
            timeToLiveMilliseconds: 0)
        send(.create(create), awaiting: .write, &world)
    }

    package mutating func received(_ bytes: Span<UInt8>, on link: Link, world: inout World) {
        guard link == connection?.link else { return }
        connection?.replies.append(bytes)
        do {
            while connection?.hasFailed == false, let frame = try connection?.replies.nextFrame(),
                let present = connection
            {
                var reader = ByteReader(present.replies.buffer, in: frame)
                connection?.hasFailed = present.failsAfter == present.step
                try take(&reader, on: present, &world)
                connection?.deadline = world.now.advanced(byMilliseconds: timeoutMilliseconds * 2 / 3)
            }
        } catch {
            world.fail("a client with the right password can log in", "a reply cannot be used: \(error)")
        }
    }

    private mutating func take(_ reply: inout ByteReader, on present: Connection, _ world: inout World) throws {
        guard present.step != .response else {
            let response = try ConnectResponse(from: &reply)
            guard response.timeoutMilliseconds > 0 else {
                leave(&world)
                return session = nil
            }
            if session != nil, present.failsAfter == .response || present.failsAfter == .challenge { journal += 1 }
            (session, timeoutMilliseconds) = (response, Int64(response.timeoutMilliseconds))
            trust(since: present.sentAt, &world)
            return send(.sasl(token: []), awaiting: .challenge, &world)
        }
        let header = try ReplyHeader(from: &reply)
        guard header.error == .ok else {
            guard present.step == .write else { throw DecodingError.invalid("the login failed with \(header.error)") }
            return leave(&world)
        }
        if present.step == .challenge {
            let answer = try DigestMD5(.clients, nonce: "n").respond(to: reply.readBuffer() ?? [], as: Self.login)
            return send(.sasl(token: answer.response), awaiting: .confirmation, &world)
        }
        if present.step == .write {
            (lastZxidSeen, answeredWrites) = (max(lastZxidSeen, header.zxid), answeredWrites + 1)
            trust(since: present.sentAt, &world)
        }
        actsAt = world.now.advanced(byMilliseconds: 1 + world.random.below(timeoutMilliseconds / 6))
    }

    /// Tells the judge for how long the client now trusts its session.
    ///
    /// The real clients count from the arrival of the reply. No server can protect them if the reply was under way for
    /// more than a third of the timeout, so the judge ignores the time beyond one timeout after the request.
    private func trust(since sentAt: Instant?, _ world: inout World) {
        guard let session, let sentAt else { return }
        let heard = world.now.advanced(byMilliseconds: timeoutMilliseconds * 2 / 3)
        let until = min(heard, sentAt.advanced(byMilliseconds: timeoutMilliseconds * 19 / 20))
        world.observe(.held(session.session, until: until))
    }
}
