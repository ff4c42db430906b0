import ConclaveCore
import ConclaveWire
import Testing

@testable import ConclaveReplica

/// Expensive requests share the loop. A turn has room for five reads of the large node.
struct TurnBudgetTests {
    private var harness: MachineHarness
    private static let heavy = ClientRequest.getData(path: "/large", watch: false)

    init() throws {
        var options = ServerOptions()
        options.turnNanoseconds = 200_000
        harness = MachineHarness(options)
        let (id, _) = try harness.connect()
        _ = try harness.perform(.create("/large", [UInt8](repeating: 1, count: 20_000)), on: id)
        harness.advance(milliseconds: 1)
    }

    private mutating func clients(_ count: Int) throws -> [ConnectionID] {
        defer { harness.advance(milliseconds: 1) }
        return try (0..<count).map { _ in try harness.connect().id }
    }

    private mutating func send(_ requests: [ClientRequest], on id: ConnectionID) {
        var writer = ByteWriter()
        for (index, request) in requests.enumerated() { writer.writeRequestFrame(xid: Int32(index + 1), request) }
        harness.deliver(writer.bytes, on: id)
    }

    private mutating func answers(_ id: ConnectionID) throws -> [Int32] {
        var xids: [Int32] = []
        while let frame = try harness.nextFrame(id) {
            var reader = ByteReader(frame)
            xids.append(try ReplyHeader(from: &reader).xid)
        }
        return xids
    }

    @Test("Ten clients with expensive reads take turns, and another client's ping is answered at once")
    mutating func fair() throws {
        let (busy, bystander) = (try clients(10), try clients(1)[0])
        for id in busy { send(Array(repeating: Self.heavy, count: 20), on: id) }
        var counts = busy.map { _ in 0 }
        for _ in 0..<40 {
            harness.send(.ping, on: bystander, xid: ReservedXid.ping)
            #expect(try answers(bystander) == [ReservedXid.ping])
            let before = counts.reduce(0, +)
            for index in busy.indices { counts[index] += try answers(busy[index]).count }
            #expect(counts.reduce(0, +) - before == 5 && (counts.max() ?? 0) - (counts.min() ?? 0) <= 2)
            #expect(harness.machine.nextDeadline <= harness.now)
            harness.advance(milliseconds: 0)
        }
        #expect(counts.allSatisfy { $0 == 20 } && harness.paused.isEmpty && harness.machine.nextDeadline > harness.now)
    }

    @Test("Expensive reads after a write are spread over several turns, and all replies stay in request order")
    mutating func behindWrite() throws {
        let id = try clients(1)[0]
        send([.create("/a")] + Array(repeating: Self.heavy, count: 20) + [.create("/b")], on: id)
        harness.sync()
        var xids = try answers(id)
        #expect(xids.count == 6 && harness.unsynced.isEmpty)
        for _ in 0..<25 { harness.advance(milliseconds: 0) }
        harness.sync()
        xids += try answers(id)
        #expect(xids == Array(1...22))
    }

    @Test("A heartbeat overtakes a write that waits for the disk and an expensive read after that write")
    mutating func heartbeat() throws {
        let id = try clients(1)[0]
        send([.create("/a"), Self.heavy], on: id)
        harness.send(PingConfirmation.question, on: id, xid: ReservedXid.heartbeat)
        #expect(try answers(id) == [ReservedXid.heartbeat])
    }

    @Test("A standalone server spreads a large commit over several turns of its loop")
    mutating func largeCommit() throws {
        let id = try clients(1)[0]
        send((0..<400).map { .create(NodePath("/n\($0)")) }, on: id)
        for _ in 0..<20 { harness.advance(milliseconds: 0) }
        harness.sync()
        var xids = try answers(id)
        #expect(xids.count < 200)
        while harness.machine.nextDeadline <= harness.now { harness.advance(milliseconds: 0) }
        xids += try answers(id)
        #expect(xids == Array(1...400))
    }
}
