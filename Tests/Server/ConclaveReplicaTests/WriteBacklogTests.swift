import ConclaveCore
import ConclaveStorage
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
        "While disks are stalled, large writes are accepted up to a byte limit, and later all are answered in order",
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

    enum Limit: CaseIterable { case requests, bytes, throttle }

    @Test(
        "Pings overtake writes that any back-pressure limit holds back, and each ping is answered once",
        arguments: Limit.allCases, [ServingRole.leader, .follower])
    mutating func pings(limit: Limit, role: ServingRole) throws {
        ring = try ReplicaRing(
            3, apart: false,
            configure: {
                switch limit {
                case .requests: $0.backPressure.outstandingLimit = 10
                case .bytes: $0.backPressure.outstandingBytes = 100_000
                case .throttle: $0.backPressure.requestsInProgress = 10
                }
            })
        ring.advance(milliseconds: 3_000)
        let id = try #require(ring.ids.first { ring.role($0) == role })
        let (heavy, light) = (try ring.greet(id, .new(timeout: 40_000)).0, try ring.greet(id, .new(timeout: 4_000)).0)
        for id in ring.ids { ring.stopDisk(id) }
        ring.send(long(1...20), from: 1, on: heavy, at: id)
        for number in 1...8 {
            ring.send(.create("/short\(number)"), xid: Int32(number), on: light, at: id)
            ring.send(.ping, xid: ReservedXid.ping, on: light, at: id)
            ring.advance(milliseconds: 1_000)
            #expect(try answered(light) == [ReservedXid.ping])
        }
        #expect(waiting(at: id).writes == (limit == .throttle ? 10 : 11))
        for id in ring.ids { ring.resumeDisk(id) }
        ring.advance(milliseconds: 100)
        #expect(try answered(light) == Array(1...8))
    }

    @Test("The ping scanner finds each ping exactly once, however the input is split", arguments: 1...40)
    static func scanner(pieceBytes: Int) throws {
        var (writer, input, scanner) = (ByteWriter(), FrameDecoder(), PingScanner())
        for xid: Int32 in 1...5 {
            writer.writeRequestFrame(xid: xid, .create("/a"))
            writer.writeRequestFrame(xid: ReservedXid.ping, .ping)
        }
        var pings = 0
        func take() throws -> Bool {
            guard let frame = try input.nextFrame() else { return false }
            var reader = ByteReader(input.buffer, in: frame)
            let header = try RequestHeader(from: &reader)
            if !scanner.hasFound(header), header.operation == .ping { pings += 1 }
            return true
        }
        for (number, start) in stride(from: 0, to: writer.count, by: pieceBytes).enumerated() {
            let piece = Array(writer.bytes[start...].prefix(pieceBytes))
            input.append(piece.span)
            scanner.received(byteCount: piece.count)
            if number % 3 == 0 { _ = try take() } else { while scanner.next(in: input) != nil { pings += 1 } }
        }
        while try take() {}
        #expect(pings == 5)
    }

    @Test("A standalone server answers a ping while a write waits for its disk, and reads ahead only up to a limit")
    func standalone() throws {
        var options = ServerOptions()
        (options.backPressure.outstandingLimit, options.backPressure.outstandingBytes) = (1, 16 * 20_000)
        var server = MachineHarness(options)
        let client = try server.connect(timeout: 10_000).id
        for request in long(1...2) { server.send(request, on: client) }
        let sent = server.machine.connections.statistics.sent
        server.send(.ping, on: client, xid: ReservedXid.ping)
        server.advance(milliseconds: 999)
        #expect(server.machine.connections.statistics.sent == sent)
        server.advance(milliseconds: 1)
        #expect(server.machine.connections.statistics.sent == sent + 1 && !server.paused.contains(client))
        for request in long(3...3) { server.send(request, on: client) }
        #expect(server.paused.contains(client))
    }

    @Test("A client that reconnects while its writes are waiting does not get a fresh write backlog allowance")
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

    @Test("Writes that a deposed leader never committed no longer count towards its backlog once it follows")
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

    @Test("Refused requests that wait behind a write count towards the limit of outstanding requests")
    func refusals() throws {
        var options = ServerOptions()
        (options.backPressure.outstandingLimit, options.sizes) = (10, SizeLimits(requestBytes: 100))
        var server = MachineHarness(options)
        let client = try server.connect().id
        server.send(.create("/a"), on: client)
        for _ in 0..<50 { server.send(.create("/b", [UInt8](repeating: 1, count: 100)), on: client) }
        #expect(server.machine.connections.statistics.unanswered == 10)
        server.sync()
        var answers = 0
        while try server.next(client, for: .create2) != nil { answers += 1 }
        #expect(answers == 51)
    }
}
