import ConclaveCore
import ConclaveTree
import ConclaveWire
import Testing

@testable import ConclaveReplica

@Suite("Connections on which the client sends nothing more")
struct EndOfInputTests {
    private var server: MachineHarness

    init() {
        var options = ServerOptions().withoutTurnBudget
        options.backPressure.outstandingLimit = 10
        server = MachineHarness(options)
    }

    private mutating func endInput(of id: ConnectionID) {
        server.machine.handle(.inputEnded, on: id, at: server.moment)
        server.drain()
    }

    @Test(
        "Requests that are held at the end of the input are performed and answered before the connection closes",
        arguments: [ClientRequest.ping, .exists(path: "/", watch: false), .create("/last"), .closeSession])
    mutating func heldRequests(last: ClientRequest) throws {
        let (id, session) = try server.connect()
        for number in 1...50 { server.send(.create("/\(number)"), on: id) }
        server.send(last, on: id)
        endInput(of: id)
        for _ in 1...10 where !server.unsynced.isEmpty {
            #expect(server.closed.isEmpty)
            server.sync()
        }
        var answers = 0
        while try server.nextFrame(id) != nil { answers += 1 }
        #expect(answers == 51 && server.machine.tree.find("/50") != nil)
        #expect(server.closed[id] == (last == .closeSession ? .sessionEnded(session.session) : .clientFinished))
    }

    @Test(
        "A connection without a complete request is closed at the end of its input, and is counted as lost",
        arguments: [false, true], [[UInt8](), [0, 0], [0, 0, 0, 9, 1]])
    mutating func incomplete(hasSession: Bool, rest: [UInt8]) throws {
        let id = try hasSession ? server.connect().id : server.open()
        server.deliver(rest, on: id)
        endInput(of: id)
        #expect(server.closed == [id: .clientFinished])
        server.disconnect(id)
        #expect(server.machine.connections.statistics.lostConnections == 1)
    }

    @Test("A connection runs only its first four-letter word, and stays open for the answer after its input ends")
    mutating func word() throws {
        let (client, probe) = (try server.connect().id, server.open())
        server.deliver(Array("ruok".utf8), on: probe)
        _ = try server.perform(.create("/a"), on: client)
        server.machine.handle(.drained, on: probe, at: server.moment)
        server.deliver(Array("srvr".utf8), on: probe)
        endInput(of: probe)
        server.advance(milliseconds: 1_000)
        #expect(server.commands.map(\.word) == ["ruok"] && server.closed.isEmpty)
        server.machine.handle(.answered("imok"), on: probe, at: server.moment)
        server.drain()
        #expect(server.closed == [probe: .commandAnswered])
    }
}
