import ConclaveConsensus
import ConclaveCore
import ConclaveWire
import Testing

@testable import ConclaveReplica

/// A server says that it confirms pings where it does, and nowhere else.
struct PingConfirmationTests {
    /// What a new client is told, and the length of the answer.
    private static func ask(
        _ server: inout MachineHarness, _ question: ClientRequest = PingConfirmation.question, on id: ConnectionID
    ) throws -> (isGiven: Bool, error: ZooKeeperError.Code, bytes: Int) {
        server.send(question, on: id, xid: ReservedXid.confirmation)
        let frame = try #require(try server.nextFrame(id))
        var reader = ByteReader(frame)
        let header = try ReplyHeader(from: &reader)
        #expect(header.xid == ReservedXid.confirmation)
        return (PingConfirmation.isGiven(header, reader), header.error, frame.count)
    }

    @Test("A server that stands alone confirms pings; to all others the node is simply not there")
    func alone() throws {
        var server = MachineHarness()
        let client = try server.connect().id
        let answer = try Self.ask(&server, on: client)
        #expect(answer.isGiven && answer.error == .noNode)
        let other = try Self.ask(&server, .exists(path: "/zookeeper/confirms-ping", watch: false), on: client)
        #expect(!other.isGiven && other.error == .noNode && other.bytes == 16)
        // Whoever makes the node gets what he asks for, and clients are careful.
        _ = try server.perform(.create(PingConfirmation.path), on: client)
        let made = try Self.ask(&server, on: client)
        #expect(!made.isGiven && made.error == .ok)
    }

    @Test("A learner confirms pings only if its leader says that it confirms sessions", arguments: [true, false])
    func learner(_ isConfirming: Bool) throws {
        var pair = LeaderAndLearner()
        for role in [ServingRole.follower, .observer] {
            pair.serve(as: role, leaderRevalidation: isConfirming ? .confirmed : .plain)
            let client = try pair.connect().id
            #expect(try Self.ask(&pair.learner, on: client).isGiven == isConfirming)
        }
        let client = try pair.leader.connect().id
        #expect(try Self.ask(&pair.leader, on: client).isGiven)
    }

    @Test("A server without a leader confirms nothing")
    func readOnly() throws {
        var pair = LeaderAndLearner { $0.readOnlyMode = true }
        pair.serve(as: .follower)
        pair.learner.machine.stopServing(at: pair.learner.moment)
        pair.learner.machine.startServing(as: .readOnly, at: pair.learner.moment)
        let id = pair.learner.open()
        pair.learner.handshake(id, .new(readOnly: true))
        #expect(try pair.learner.connectResponse(id)?.readOnly == true)
        #expect(try !Self.ask(&pair.learner, on: id).isGiven)
    }

    @Test("In an ensemble of Conclave's every server confirms pings, observers of followers too")
    func ensemble() throws {
        var ring = try ReplicaRing(
            5, apart: false, observers: 2, ensemble: { $0.observerPort = ReplicaRing.observerPort })
        ring.advance(milliseconds: 3_000)
        #expect(ring.role(4) == .observer && ring.master(of: 4).map { ring.role($0) } == .follower)
        for id in 1...5 { #expect(try ring.confirmsPings(ServerID(rawValue: Int64(id)))) }
    }
}
