import ConclaveCore
import ConclaveWire
import Testing

@testable import ConclaveReplica

/// The memory of writes that wait for disks.
struct WriteBacklogTests {
    private static let servers: [ServerID] = [1, 2, 3, 4]
    private var ring: ReplicaRing

    init() throws {
        ring = try ReplicaRing(4, apart: false, observers: 1, configure: { $0.backPressure.outstandingBytes = 100_000 })
        ring.advance(milliseconds: 3_000)
    }

    private func long(_ names: ClosedRange<Int>) -> [ClientRequest] {
        names.map { .create("/\($0)", [UInt8](repeating: 1, count: 10_000)) }
    }

    private func waiting(at id: ServerID) -> (writes: Int, bytes: Int) {
        let server = ring.nodes[Int(id.rawValue) - 1].member.server
        return (
            ring.isLearning(id) ? server.forwarder.count : server.pipeline.count,
            server.pipeline.requestBytes + server.forwarder.requestBytes
        )
    }

    private mutating func answered(_ connection: ConnectionID) throws -> [Int32] {
        var xids: [Int32] = []
        while let reply = try ring.reply(connection), reply.error == .ok { xids.append(reply.xid) }
        return xids
    }

    @Test(
        "While disks stand still, long writes are taken up to a limit; afterwards all are answered in order",
        arguments: [ServingRole.leader, .follower, .observer])
    mutating func stalledDisks(role: ServingRole) throws {
        let id = try #require(Self.servers.first { ring.role($0) == role })
        let (client, _) = try ring.greet(id, .new())
        for id in Self.servers { ring.stopDisk(id) }
        ring.send(long(1...50), from: 1, on: client, at: id)
        #expect(waiting(at: id).writes == 10)
        for id in Self.servers { ring.resumeDisk(id) }
        ring.advance(milliseconds: 100)
        #expect(try answered(client) == Array(1...50))
        #expect(waiting(at: id) == (0, 0))
    }

    @Test("Beside such a client, another's writes are taken up to its share, and so are its pings")
    mutating func bystander() throws {
        let id = try #require(Self.servers.first { ring.role($0) == .follower })
        let (heavy, light) = (try ring.greet(id, .new()).0, try ring.greet(id, .new()).0)
        for id in Self.servers { ring.stopDisk(id) }
        ring.send(long(1...50), from: 1, on: heavy, at: id)
        let short = (1...2).map { ClientRequest.create("/short\($0)", [UInt8](repeating: 1, count: 1_000)) }
        ring.send(short + long(51...51), from: 1, on: light, at: id)
        #expect(waiting(at: id).writes == 13)
        ring.send(.ping, xid: ReservedXid.ping, on: light, at: id)
        ring.advance(milliseconds: 100)
        #expect(try answered(light) == [ReservedXid.ping])
    }

    @Test("A client that comes back on a new connection does not get the limit again")
    mutating func reconnection() throws {
        let id = try #require(Self.servers.first { ring.role($0) == .leader })
        let (first, created) = try ring.greet(id, .new())
        let session = try #require(created)
        for id in Self.servers { ring.stopDisk(id) }
        ring.send(long(1...50), from: 1, on: first, at: id)
        let request = ConnectRequest(
            lastZxidSeen: .zero, timeoutMilliseconds: session.timeoutMilliseconds, session: session.session,
            password: session.password, readOnly: false)
        let (second, _) = try ring.greet(id, request)
        ring.send(long(51...100), from: 51, on: second, at: id)
        #expect(waiting(at: id).writes == 11)
    }

    @Test("Writes that a leader never commits count no more when it has a new role")
    mutating func lostLeadership() throws {
        let id = try #require(Self.servers.first { ring.role($0) == .leader })
        let (client, _) = try ring.greet(id, .new())
        ring.silence(id)
        ring.send(long(1...50), from: 1, on: client, at: id)
        #expect(waiting(at: id).bytes >= 100_000)
        ring.cut(id)
        ring.endSilence()
        ring.advance(milliseconds: 30_000)
        ring.heal()
        ring.advance(milliseconds: 30_000)
        #expect(ring.role(id) == .follower && waiting(at: id) == (0, 0))
    }

    @Test("Refusals do not pile up behind a write that waits for the disk")
    func refusals() throws {
        var options = ServerOptions()
        (options.backPressure.outstandingLimit, options.sizes) = (10, SizeLimits(requestBytes: 100))
        var server = MachineHarness(options)
        let client = try server.connect().id
        server.send(.create("/a"), on: client)
        for _ in 0..<50 { server.send(.create("/b", [UInt8](repeating: 1, count: 100)), on: client) }
        #expect(server.paused.contains(client) && server.machine.connections.statistics.unanswered == 10)
        server.sync()
        var answers = 0
        while try server.next(client, for: .create2) != nil { answers += 1 }
        #expect(answers == 51)
    }
}
