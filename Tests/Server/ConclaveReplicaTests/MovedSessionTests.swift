import ConclaveConsensus
import ConclaveCore
import ConclaveStorage
import ConclaveTree
import ConclaveWire
import Testing

@testable import ConclaveReplica

/// A session that moves from a learner to another server while some of its requests are still in flight.
@Suite struct MovedSessionTests {
    private static let node = ClientRequest.create(
        CreateRequest(path: "/late", data: [], acl: .open, mode: .persistent, wantsStat: true))

    /// What the leader tells another learner about the session.
    private static func ask(_ pair: inout LeaderAndLearner, _ session: ConnectResponse, isPing: Bool = false) -> Bool {
        let moment = pair.leader.moment
        return pair.leader.machine.revalidate(
            session.session, by: .learner(9), timeoutMilliseconds: session.timeoutMilliseconds,
            purpose: isPing ? .ping : .reconnect,
            at: moment)
    }

    @Test("A late ping from a session's former server does not take the session back, and the write after it fails")
    func latePing() throws {
        var pair = LeaderAndLearner()
        let (id, session) = try pair.connect()
        // The client goes elsewhere; this learner has not heard of it yet.
        let hasMoved = Self.ask(&pair, session)
        #expect(hasMoved)
        pair.learner.send(.ping, on: id, xid: ReservedXid.ping)
        pair.learner.send(Self.node, on: id)
        pair.settle()
        #expect(pair.calls.contains(.revalidate(session.session, timeoutMilliseconds: 10_000, purpose: .ping)))
        #expect(pair.leader.log.allSatisfy { if case .create = $0.change { false } else { true } })
        #expect(pair.learner.closed[id] != nil)
        // Where the client is now its pings go on proving the session.
        let isThere = Self.ask(&pair, session, isPing: true)
        #expect(isThere)
    }

    @Test("A session that has moved to another server can resume on its former server and write there")
    func comesBack() throws {
        var pair = LeaderAndLearner()
        let (_, session) = try pair.connect()
        let hasMoved = Self.ask(&pair, session)
        #expect(hasMoved)
        let (id, answer) = try pair.reattach(session)
        #expect(answer?.session == session.session)
        #expect(try pair.perform(Self.node, on: id).header.error == .ok)
    }

    @Test(
        "A connect request that its client has abandoned does not take the session from its current connection",
        arguments: [true, false])
    func abandoned(_ isAbandoned: Bool) throws {
        var harness = MachineHarness()
        let (present, session) = try harness.connect()
        var request = ConnectRequest.new()
        (request.session, request.password) = (session.session, session.password)
        let late = harness.open()
        if isAbandoned { harness.machine.handle(.abandoned, on: late, at: harness.moment) }
        harness.handshake(late, request)
        #expect(Array(harness.closed.keys) == [isAbandoned ? late : present])
    }
}
