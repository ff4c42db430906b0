import ConclaveCore
import ConclaveTree
import ConclaveWire
import Testing

@testable import ConclaveReplica

/// A client is told the timeout of the replicated session, whatever the limits of the server that it talks to.
struct SessionTimeoutTests {
    private static func limit(_ milliseconds: Int64, local: Bool = false) -> (inout ServerOptions) -> Void {
        {
            ($0.tickMilliseconds, $0.maximumSessionTimeoutMilliseconds) = (500, milliseconds)
            ($0.localSessions, $0.upgradesLocalSessions) = (local, local)
        }
    }

    /// A silent session is there just before that time has passed, and gone 100 ms later.
    private func expectEnd(
        of session: SessionID, after milliseconds: Int32, at server: inout MachineHarness,
        sourceLocation: SourceLocation = #_sourceLocation
    ) {
        server.advance(milliseconds: Int64(milliseconds) - 1)
        server.sync()
        #expect(server.machine.tree.sessions[session] != nil, sourceLocation: sourceLocation)
        server.advance(milliseconds: 101)
        server.sync()
        #expect(server.machine.tree.sessions[session] == nil, sourceLocation: sourceLocation)
    }

    private func told(_ session: ConnectResponse, asking timeout: Int32, at server: inout MachineHarness) throws
        -> Int32?
    {
        let id = server.open()
        server.handshake(id, .again(session, timeout: timeout))
        return try server.connectResponse(id)?.timeoutMilliseconds
    }

    // MARK: New sessions

    @Test(
        "A leader keeps the session timeout that a learner has negotiated, even above its own maximum",
        arguments: [ServingRole.follower, .observer])
    func learnerNegotiates(_ role: ServingRole) throws {
        var pair = LeaderAndLearner(leader: Self.limit(4_000), learner: Self.limit(15_000))
        pair.serve(as: role)
        let session = try pair.connect(timeout: 20_000).session
        #expect(session.timeoutMilliseconds == 15_000)
        expectEnd(of: session.session, after: 15_000, at: &pair.leader)
    }

    // MARK: Returning sessions

    @Test(
        "A session keeps its timeout when the server restarts with another maximum timeout",
        arguments: [ServingRole.standalone, .leader], [(4_000, 15_000), (15_000, 4_000)] as [(Int32, Int32)])
    func restart(_ role: ServingRole, limits: (before: Int32, after: Int32)) throws {
        var old = MachineHarness(ServerOptions(Self.limit(Int64(limits.before))))
        let session = try old.connect(timeout: 15_000).session
        var server = MachineHarness(ServerOptions(Self.limit(Int64(limits.after))), tree: old.machine.tree)
        server.machine.startServing(as: role, at: server.moment)
        #expect(try told(session, asking: 15_000, at: &server) == limits.before)
        expectEnd(of: session.session, after: limits.before, at: &server)
    }

    @Test(
        "A learner with another maximum timeout reports a resumed session's own timeout to client and leader",
        arguments: [ServingRole.follower, .observer], [(4_000, 15_000), (15_000, 4_000)] as [(Int32, Int32)])
    func returning(_ role: ServingRole, limits: (leader: Int32, learner: Int32)) throws {
        var pair = LeaderAndLearner(
            leader: Self.limit(Int64(limits.leader)), learner: Self.limit(Int64(limits.learner)))
        let session = try pair.leader.connect(timeout: 15_000).session
        pair.settle()
        for _ in 0..<2 {
            pair.serve(as: role)
            #expect(try pair.reattach(session).answer?.timeoutMilliseconds == limits.leader)
            // Apache's leader goes on with the timeout of the question.
            #expect(pair.takeCalls() == [.revalidate(session.session, timeoutMilliseconds: limits.leader)])
        }
        expectEnd(of: session.session, after: limits.leader, at: &pair.leader)
    }

    @Test("A learner that does not yet know a session's timeout closes the client, and serves its next attempt")
    func learnerIsBehind() throws {
        var pair = LeaderAndLearner(leader: Self.limit(4_000), learner: Self.limit(15_000))
        let session = try pair.leader.connect(timeout: 15_000).session
        let (id, answer) = try pair.reattach(session)
        #expect(answer == nil && pair.learner.closed[id] == .timeoutUnknown(session.session))
        #expect(try pair.reattach(session).answer?.timeoutMilliseconds == 4_000)
    }

    @Test(
        "A leader keeps the longest session timeout that a learner, such as Apache's, has reported",
        arguments: [[15_000], [15_000, 2_000], [2_000]] as [[Int32]])
    func foreignLearner(_ timeouts: [Int32]) throws {
        var pair = LeaderAndLearner(Self.limit(4_000))
        let session = try pair.connect().session.session
        for timeout in timeouts {
            let isValid = pair.leader.machine.revalidate(
                session, by: .learner(2), timeoutMilliseconds: timeout, at: pair.leader.moment)
            #expect(isValid)
        }
        expectEnd(of: session, after: max(4_000, timeouts[0]), at: &pair.leader)
    }

    @Test("A client that only reads keeps its session alive although the timeout is shorter than its learner's tick")
    func longTicks() throws {
        var pair = LeaderAndLearner(leader: Self.limit(1_000), learner: { $0.tickMilliseconds = 5_000 })
        let session = try pair.leader.connect().session
        pair.settle()
        let id = try pair.reattach(session).id
        for _ in 0..<40 {
            #expect(try pair.perform(.exists(path: "/", watch: false), on: id).header.error == .ok)
            pair.advance(milliseconds: 250)
        }
    }

    // MARK: Local sessions

    @Test("A local session keeps its timeout when it is resumed and when it is upgraded to a global session")
    func upgrade() throws {
        var pair = LeaderAndLearner(leader: Self.limit(4_000, local: true), learner: Self.limit(15_000, local: true))
        let session = try pair.connect(timeout: 15_000).session
        let (id, answer) = try pair.reattach(session)
        #expect(answer?.timeoutMilliseconds == 15_000)
        #expect(try pair.perform(.create("/e", flags: 1), on: id).header.error == .ok)
        expectEnd(of: session.session, after: 15_000, at: &pair.leader)
    }

    @Test("A client that reconnects to the leader during its session's upgrade gets the timeout that is being logged")
    func upgradeInFlight() throws {
        var pair = LeaderAndLearner(Self.limit(15_000, local: true))
        let (id, session) = try pair.leader.connect(timeout: 4_000)
        pair.leader.send(.create("/e", flags: 1), on: id)
        #expect(pair.leader.machine.tree.sessions[session.session] == nil)
        #expect(try told(session, asking: 15_000, at: &pair.leader) == 4_000)
    }
}

extension ServerOptions {
    fileprivate init(_ configure: (inout ServerOptions) -> Void) {
        self.init()
        configure(&self)
    }
}
