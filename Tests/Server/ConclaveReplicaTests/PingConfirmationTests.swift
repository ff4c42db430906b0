import ConclaveConsensus
import ConclaveCore
import ConclaveStorage
import ConclaveWire
import Testing

@testable import ConclaveReplica

/// A server announces ping confirmation only if its ping replies really confirm the session.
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

    @Test("A standalone server announces ping confirmation in a noNode reply for the reserved path only")
    func alone() throws {
        var server = MachineHarness()
        let client = try server.connect().id
        let answer = try Self.ask(&server, on: client)
        #expect(answer.isGiven && answer.error == .noNode)
        let other = try Self.ask(&server, .exists(path: "/zookeeper/confirms-ping", watch: false), on: client)
        #expect(!other.isGiven && other.error == .noNode && other.bytes == 16)
        // If a client creates the reserved node, the reply is an ordinary one and announces nothing.
        _ = try server.perform(.create(PingConfirmation.path), on: client)
        let made = try Self.ask(&server, on: client)
        #expect(!made.isGiven && made.error == .ok)
    }

    @Test("A learner announces ping confirmation only if its leader confirms sessions", arguments: [true, false])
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

    @Test("A read-only server does not announce ping confirmation")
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

    @Test("Every member of a Conclave ensemble announces ping confirmation, including observers of followers")
    func ensemble() throws {
        var ring = try ReplicaRing(
            5, apart: false, observers: 2, ensemble: { $0.observerPort = ReplicaRing.observerPort })
        ring.advance(milliseconds: 3_000)
        #expect(ring.role(4) == .observer && ring.master(of: 4).map { ring.role($0) } == .follower)
        for id in 1...5 { #expect(try ring.confirmsPings(ServerID(rawValue: Int64(id)))) }
    }
}
