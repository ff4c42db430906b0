import ConclaveConsensus
import ConclaveCore
import ConclaveStorage
import ConclaveTree
import ConclaveWire
import TestLanes
import Testing

@testable import ConclaveReplica

/// Oversized requests are refused, and an accepted request never exceeds a limit in a later step.
struct OversizedRequestTests {
    private func options(_ requestBytes: Int, extraBytes: Int? = nil) -> ServerOptions {
        var options = ServerOptions()
        options.sizes = SizeLimits(requestBytes: requestBytes, extraBytes: extraBytes)
        return options
    }

    private func identities(_ count: Int, in server: inout MachineHarness, _ id: ConnectionID) throws {
        for user in 0..<count {
            let credential = Array("user-\(user):secret".utf8)
            server.send(.auth(scheme: "digest", credential: credential), on: id, xid: ReservedXid.auth)
            #expect(try server.next(id, for: .auth) != nil)
        }
    }

    private let ofEveryone = [ACL(.all, for: Identity(scheme: "auth", id: ""))]

    @Test("An oversized request is refused in order, with its size and the limit, and other requests are unaffected")
    func refusedInTurn() throws {
        var server = MachineHarness(options(2_000))
        let client = try server.connect().id
        server.send(.create("/a"), on: client, xid: 1)
        server.send(.setData(path: "/a", data: [UInt8](repeating: 1, count: 600_000), version: -1), on: client, xid: 2)
        server.send(.exists(path: "/a", watch: false), on: client, xid: 3)
        #expect(try server.next(client) == nil)
        server.sync()
        guard case .reply(let created)? = try server.next(client, for: .create2) else {
            throw MachineHarness.HarnessError.noReply
        }
        #expect(created.header.xid == 1 && created.header.error == .ok)
        let frame = try #require(try server.nextFrame(client))
        var reader = ByteReader(frame)
        let refused = try ReplyHeader(from: &reader)
        #expect(refused.xid == 2 && refused.error == .badArguments)
        #expect(SizeRefusal(refused, reader) == SizeRefusal(bytes: 600_022, limit: 2_000))
        guard case .reply(let found)? = try server.next(client, for: .exists) else {
            throw MachineHarness.HarnessError.noReply
        }
        #expect(found.header.xid == 3 && found.header.error == .ok)
        #expect(server.closed.isEmpty)
        #expect(server.notes.contains { $0.message.contains("600022 bytes, 2000 are allowed") })
    }

    @Test("A request of exactly the size limit is accepted, and a request one byte longer is refused")
    func exact() throws {
        var server = MachineHarness(options(2_000))
        let client = try server.connect().id
        _ = try server.perform(.create("/a"), on: client)
        let room = 2_000 - 8 - 4 - 2 - 4 - 4
        let most = ClientRequest.setData(path: "/a", data: [UInt8](repeating: 1, count: room), version: -1)
        #expect(try server.perform(most, on: client).header.error == .ok)
        let more = ClientRequest.setData(path: "/a", data: [UInt8](repeating: 1, count: room + 1), version: -1)
        #expect(try server.perform(more, on: client).header.error == .badArguments)
    }

    @Test("A setWatches request is accepted even if it exceeds the request size limit")
    func restoredWatches() throws {
        var server = MachineHarness(options(2_000))
        let client = try server.connect().id
        let paths = (0..<5_000).map { NodePath(stringLiteral: "/none-\($0)") }
        let watches = SetWatches(relativeZxid: .zero, data: [], exist: paths, child: [])
        server.send(.setWatches(watches), on: client, xid: ReservedXid.setWatches)
        #expect(try server.next(client, for: .setWatches) != nil)
        #expect(server.machine.connections.watches.entryCount == 5_000)
    }

    @Test("A multi whose expanded auth ACLs would exceed the transaction size limit is refused and changes nothing")
    func copiedLists() throws {
        var server = MachineHarness(options(20_000))
        let client = try server.connect().id
        try identities(100, in: &server, client)
        // 100 identities take some 6,000 bytes, and a request for a node with them some 40.
        let some = (0..<5).map { ClientRequest.create(NodePath(stringLiteral: "/a\($0)"), acl: ofEveryone) }
        let reply = try server.perform(.multi(some), on: client)
        guard case .multi(let results) = reply.body else { throw MachineHarness.HarnessError.noReply }
        #expect(MultiResult.firstFailure(in: results) == nil)
        let many = (0..<50).map { ClientRequest.create(NodePath(stringLiteral: "/b\($0)"), acl: ofEveryone) }
        let refused = try server.perform(.multi(many), on: client)
        guard case .multi(let failures) = refused.body else { throw MachineHarness.HarnessError.noReply }
        #expect(MultiResult.firstFailure(in: failures)?.code == .badArguments)
        #expect(try server.perform(.exists(path: "/b0", watch: false), on: client).header.error == .noNode)
        // The digest foretells the tree again behind what was taken back.
        #expect(try server.perform(.create("/c"), on: client).header.error == .ok)
        #expect(server.machine.metrics.digestMismatches == 0)
        #expect(server.log.allSatisfy { Proposal($0).body.count <= server.machine.options.sizes.transactionBytes })
    }

    @Test("A connection can add 1,200 identities, and is closed when they become too large to forward to a leader")
    func manyIdentities() throws {
        var server = MachineHarness(options(20_000))
        let client = try server.connect().id
        try identities(1_200, in: &server, client)
        #expect(server.closed.isEmpty)
        let long = [UInt8](repeating: UInt8(ascii: "x"), count: 19_000) + Array(":p".utf8)
        for letter in UInt8(97)...116 where server.closed.isEmpty {
            server.send(
                .auth(scheme: "digest", credential: [letter] + long), on: client, xid: ReservedXid.auth)
        }
        #expect(server.closed[client] == .authenticationFailed)
    }

    @Test("Closing a session with many ephemeral nodes deletes them all within the transaction size limit")
    func longFarewell() throws {
        var server = MachineHarness(options(1_024))
        let (owner, other) = (try server.connect().id, try server.connect().id)
        for node in 0..<200 {
            _ = try server.perform(.create(NodePath(stringLiteral: "/a-long-name-\(node)"), flags: 1), on: owner)
        }
        #expect(try server.perform(.closeSession, on: owner).header.error == .ok)
        #expect(Proposal(try #require(server.log.last)).body.count <= server.machine.options.sizes.transactionBytes)
        guard case .children(let left, _) = try server.perform(.getChildren2(path: "/", watch: false), on: other).body
        else {
            throw MachineHarness.HarnessError.noReply
        }
        #expect(left == ["zookeeper"])
        #expect(try server.perform(.create("/next"), on: other).header.error == .ok)
        #expect(server.machine.metrics.digestMismatches == 0)
    }

    @Test("A read whose reply would exceed the size limit fails with a marshalling error, and the connection stays")
    func longAnswer() throws {
        var options = ServerOptions()
        options.answerBytes = 500
        var server = MachineHarness(options)
        let client = try server.connect().id
        _ = try server.perform(.create("/a", [UInt8](repeating: 1, count: 600)), on: client)
        #expect(try server.perform(.getData(path: "/a", watch: false), on: client).header.error == .marshallingError)
        #expect(try server.perform(.exists(path: "/a", watch: false), on: client).header.error == .ok)
    }

    @Test(
        "No proposal exceeds the transaction size limit, for random requests near the size limits",
        arguments: UInt64(0)..<effort(2, full: 8))
    func proposed(seed: UInt64) throws {
        var random = SeededRandom(seed: seed)
        var server = MachineHarness(options(3_000, extraBytes: seed.isMultiple(of: 2) ? nil : 0).withoutTurnBudget)
        let client = try server.connect().id
        try identities(Int.random(in: 0..<20, using: &random), in: &server, client)
        let acls: [[ACL]] = [.open, ofEveryone, [ACL(.read, for: .anyone)] + ofEveryone]
        for step in 0..<300 {
            func create() -> ClientRequest {
                let name = String(repeating: "n", count: Int.random(in: 1...40, using: &random))
                let data = [UInt8](repeating: 1, count: Int.random(in: 0...400, using: &random))
                let flags = Int32.random(in: 0...3, using: &random)
                return .create(
                    NodePath(stringLiteral: "/\(name)\(step)"), data, flags: flags,
                    acl: acls[Int.random(in: 0..<3, using: &random)])
            }
            _ = try server.perform(
                .multi((0..<Int.random(in: 1...12, using: &random)).map { _ in create() }), on: client)
            _ = try server.perform(create(), on: client)
        }
        #expect(server.closed.isEmpty)
        #expect(server.machine.metrics.digestMismatches == 0)
        let longest = server.log.map { Proposal($0).body.count }.max() ?? 0
        #expect(longest <= server.machine.options.sizes.transactionBytes)
        #expect(longest > 2_000)
    }
}
