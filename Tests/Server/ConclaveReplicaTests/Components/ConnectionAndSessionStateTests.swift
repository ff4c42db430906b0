import ConclaveConsensus
import ConclaveCore
import ConclaveStorage
import ConclaveTree
import ConclaveWire
import Testing

@testable import ConclaveReplica

/// The parts of the client side, without the machine that joins them.
struct ConnectionAndSessionStateTests {
    let session = SessionID(rawValue: 5)
    var connections = ConnectionTable(ServerOptions(), lastApplied: .zero, now: .start)
    var pipeline = CommitPipeline(DataTree(), ServerOptions(), wall: WallTime(milliseconds: 0))

    private mutating func connect() throws -> Int {
        let id = connections.open(peer: "a:1", address: "a", at: WallTime(milliseconds: 0))
        let slot = try #require(connections.slot(of: id))
        connections.establish(session, timeoutMilliseconds: 10_000, isReadOnly: false, slot)
        return slot
    }

    private func request(_ operation: OperationCode, xid: Int32 = 1, _ slot: Int) -> Request {
        Request(
            slot: slot, connection: connections[slot].id, session: session, xid: xid, operation: operation,
            received: connections.now)
    }

    private func body(_ request: ClientRequest) -> ByteReader {
        var writer = ByteWriter()
        writer.writeRequestFrame(xid: 1, request)
        return ByteReader(writer.bytes, in: 12..<writer.count)
    }

    @Test("The reply to a closed connection's write does not reach a new connection in the same slot")
    mutating func reusedSlot() throws {
        let slot = try connect()
        let write = request(.setData, slot)
        connections.beginWrite(write)
        connections.remove(write.connection)
        #expect(try connect() == slot)
        #expect(connections.endWrite(write) == false)
        #expect(connections[slot].order.outstanding == 0)
    }

    @Test("A session's new connection closes the old one, and stays registered when the old one is removed")
    mutating func movedSession() throws {
        let (old, new) = (try connect(), try connect())
        #expect(connections[old].isClosing)
        connections.remove(connections[old].id)
        #expect(connections.slot(of: session) == new)
    }

    @Test("A read waits for the connection's earlier writes, but not for its later writes")
    mutating func order() throws {
        let slot = try connect()
        #expect(connections.defers(request(.ping, slot), body(.ping)) == false)
        for xid: Int32 in [1, 3] {
            connections.beginWrite(request(.setData, xid: xid, slot))
            #expect(connections.defers(request(.ping, xid: xid + 1, slot), body(.ping)) == true)
        }
        for xid: Int32 in [1, 3] {
            #expect(connections.nextDeferredRead(slot)?.request.xid == nil)
            #expect(connections.endWrite(request(.setData, xid: xid, slot)) == true)
            #expect(connections.nextDeferredRead(slot)?.request.xid == xid + 1)
        }
    }

    @Test("A session is touched only when that moves its expiry into another bucket")
    mutating func touches() throws {
        let slot = try connect()
        var touched: [Int64] = []
        for milliseconds: Int64 in 5..<70 {
            connections.now = Instant(milliseconds: milliseconds)
            if connections.isTouchDue(slot) { touched.append(milliseconds) }
        }
        #expect(touched == [5, 20, 40, 60])
    }

    @Test("Dropping unlogged proposals forgets the sessions that they create, and keeps the logged ones")
    mutating func unlogged() throws {
        for number: Int64 in 1...3 { pipeline.createSession(SessionID(rawValue: number), timeoutMilliseconds: 7) }
        #expect(pipeline.nextProposal { _ in false } == nil)
        #expect(pipeline.nextProposal { _ in true }?.zxid.counter == 1)
        pipeline.dropUnlogged()
        #expect(pipeline.count == 1 && !pipeline.hasProposals)
        #expect(pipeline.timeoutMilliseconds(of: SessionID(rawValue: 1)) == 7)
        #expect(pipeline.timeoutMilliseconds(of: SessionID(rawValue: 2)) == nil)
    }

    @Test("A sync waits until the server is known to have been the leader when the sync arrived")
    mutating func sync() throws {
        let slot = try connect()
        (connections.now, pipeline.leadsThrough) = (Instant(milliseconds: 5), Instant(milliseconds: 4))
        #expect(pipeline.delays(sync: request(.sync, slot), .root) == true)
        #expect(!pipeline.isDue(committed: .zero) && pipeline.isDue(committed: Zxid(rawValue: 1)))
        pipeline.leadsThrough = Instant(milliseconds: 5)
        #expect(pipeline.isDue(committed: .zero))
    }

    @Test("A late ping does not take a moved session back, and writes from its former server are refused")
    mutating func places() {
        var sessions = SessionTracker(ServerOptions(), wall: WallTime(milliseconds: 0))
        sessions.become(.leader, now: .start, &pipeline)
        let creation = ForwardedRequest(session: session, cxid: 0, operation: .createSession, body: [0, 0, 9, 0])
        let write = ForwardedRequest(session: session, cxid: 1, operation: .setData, body: [])
        #expect(sessions.refusal(of: write, from: .learner(1), pipeline) == .sessionExpired)
        sessions.create(forwarded: creation, from: .learner(1), &connections, &pipeline)
        for (place, isPing) in [(SessionOwner.learner(2), false), (.learner(1), true)] {
            let lives = sessions.revalidate(
                session, by: place, timeoutMilliseconds: 1, purpose: isPing ? .ping : .reconnect, &connections, pipeline
            )
            #expect(lives == !isPing)
        }
        #expect(sessions.refusal(of: write, from: .learner(1), pipeline) == .sessionMoved)
        #expect(sessions.refusal(of: write, from: .learner(2), pipeline) == nil)
    }

    @Test("A forwarded write counts as pending until a proposal with its session and cxid arrives")
    mutating func forwarding() throws {
        func proposal(_ session: Int64, _ cxid: Int32) -> Proposal {
            let header = TransactionHeader(
                session: SessionID(rawValue: session), cxid: cxid, zxid: .zero, timeMilliseconds: 0)
            return Proposal(Transaction(header: header, change: .delete(path: "/a")))
        }
        var (forwarder, slot) = (RequestForwarder(), try connect())
        #expect(forwarder.forward(request(.delete, slot), body(.ping), []) == false)
        #expect(forwarder.forward(request(.delete, slot), body(.delete(path: "/a", version: 1)), []) == true)
        for other in [proposal(6, 1), proposal(5, 2)] { #expect(forwarder.takeWrite(for: other)?.request.xid == nil) }
        #expect(forwarder.count == 1)
        #expect(forwarder.takeWrite(for: proposal(5, 1))?.request.xid == 1)
        #expect(forwarder.count == 0)
    }

    @Test("A login with a required scheme admits a connection, and a login with an unknown scheme closes it")
    mutating func authentication() throws {
        var options = ServerOptions()
        options.access.requiredSchemes = [.digest]
        connections = ConnectionTable(options, lastApplied: .zero, now: .start)
        var (authenticator, slot) = (Authenticator(options), try connect())
        #expect(!connections[slot].credentials.isAdmitted)
        authenticator.authenticate(
            request(.auth, slot), body(.auth(scheme: "digest", credential: Array("a:b".utf8))), &connections)
        #expect(connections[slot].credentials.isAdmitted && !connections[slot].isClosing)
        authenticator.authenticate(request(.auth, slot), body(.auth(scheme: "other", credential: [])), &connections)
        #expect(connections[slot].isClosing && connections.statistics.authenticationFailures == 1)
    }
}
