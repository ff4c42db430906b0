import ConclaveCore
import ConclaveReplica
import ConclaveWire
import Testing

/// Apache's keys `connection_throttle_…`, `request_throttle_…` and `throttled_op_wait_time`.
struct ThrottleTests {
    private static let node = ClientRequest.create(
        CreateRequest(path: "/a", data: [], acl: .open, mode: .persistent, wantsStat: true))

    private static func harness(_ configure: (inout ServerOptions) -> Void) -> MachineHarness {
        var options = ServerOptions()
        configure(&options)
        return MachineHarness(options)
    }

    /// Whether a client finds a token.
    private static func admits(_ harness: inout MachineHarness) -> Bool {
        let id = harness.open()
        harness.handshake(id, .new())
        harness.sync()
        return harness.closed[id] == nil
    }

    // MARK: Connections

    @Test("The connection throttle admits one client per token, and refills its tokens over time")
    func tokens() {
        var harness = Self.harness {
            $0.connectionThrottle.tokens = 3
            $0.connectionThrottle.fillMilliseconds = 1_000
            $0.connectionThrottle.fillCount = 2
        }
        #expect((1...5).map { _ in Self.admits(&harness) } == [true, true, true, false, false])
        harness.advance(milliseconds: 1_001)
        #expect((1...3).map { _ in Self.admits(&harness) } == [true, true, false])
        harness.advance(milliseconds: 3_000_000_000_000)
        #expect((1...4).map { _ in Self.admits(&harness) } == [true, true, true, false])
    }

    @Test("With weighted throttling, resuming a session takes fewer tokens than creating one")
    func weights() throws {
        var harness = Self.harness {
            $0.connectionThrottle.tokens = 2
            $0.connectionThrottle.fillMilliseconds = 1_000_000
            $0.connectionThrottle.isWeighted = true
        }
        let (_, session) = try harness.connect()
        for isTaken in [true, false] {
            let id = harness.open()
            harness.handshake(id, .again(session))
            #expect((harness.closed[id] == nil) == isTaken)
        }
    }

    @Test(
        "After a rush, the connection throttle refuses clients at random until its drop chance has decayed",
        arguments: [0.001, 1])
    func chance(decrease: Double) {
        var harness = Self.harness {
            $0.hashSeed = 7
            $0.connectionThrottle.tokens = 1
            $0.connectionThrottle.fillMilliseconds = 1_000
            $0.connectionThrottle.freezeMilliseconds = 20
            $0.connectionThrottle.dropIncrease = 0.5
            $0.connectionThrottle.dropDecrease = decrease
            $0.connectionThrottle.decreaseRatio = 1
        }
        for number in 1...10 {
            #expect(Self.admits(&harness) == (number == 1))
            harness.advance(milliseconds: 21)
        }
        for _ in 1...5 {
            harness.advance(milliseconds: 1_001)
            #expect(Self.admits(&harness) == (decrease == 1))
        }
    }

    // MARK: Requests

    @Test("At the limit of requests in progress, a read waits, and fails as throttled if it has waited too long")
    func late() throws {
        var harness = Self.harness {
            $0.backPressure.requestsInProgress = 1
            $0.backPressure.longestWaitMilliseconds = 50
        }
        let (writer, _) = try harness.connect()
        let (reader, _) = try harness.connect()
        harness.send(Self.node, on: writer)
        let old = harness.send(.exists(path: "/a", watch: false), on: reader)
        harness.send(.ping, on: reader, xid: ReservedXid.ping)
        guard case .reply(let ping)? = try harness.next(reader, for: .ping) else { throw Self.missing }
        #expect(ping.header.error == .ok)
        #expect(try harness.next(reader) == nil)
        harness.advance(milliseconds: 60)
        harness.sync()
        guard case .reply(let refused)? = try harness.next(reader, for: .exists) else { throw Self.missing }
        #expect(refused.header.xid == old && refused.header.error == .throttled)
        #expect(try harness.perform(.exists(path: "/a", watch: false), on: reader).header.error == .ok)
    }

    @Test("Credentials are accepted however long the throttle has held them")
    func lateCredentials() throws {
        var harness = Self.harness {
            $0.backPressure.requestsInProgress = 1
            $0.backPressure.longestWaitMilliseconds = 50
        }
        let (writer, _) = try harness.connect()
        let (newcomer, _) = try harness.connect()
        harness.send(Self.node, on: writer)
        harness.send(.auth(scheme: "digest", credential: Array("a:b".utf8)), on: newcomer, xid: ReservedXid.auth)
        #expect(try harness.next(newcomer) == nil)
        harness.advance(milliseconds: 60)
        harness.sync()
        guard case .reply(let reply)? = try harness.next(newcomer, for: .auth) else { throw Self.missing }
        #expect(reply.header.error == .ok)
    }

    @Test("With late requests dropped, a connection is closed if its request waits longer than its session timeout")
    func stale() throws {
        var harness = Self.harness {
            $0.backPressure.requestsInProgress = 1
            $0.backPressure.dropsLateRequests = true
        }
        let (writer, _) = try harness.connect(timeout: 40_000)
        let (reader, _) = try harness.connect(timeout: 6_000)
        harness.send(Self.node, on: writer)
        harness.send(.exists(path: "/a", watch: false), on: reader)
        harness.advance(milliseconds: 6_001)
        harness.sync()
        #expect(harness.closed[reader] == .late(milliseconds: 6_001))
        #expect(harness.closed[writer] == nil)
    }

    private static let missing = MachineHarness.HarnessError.noReply
}
