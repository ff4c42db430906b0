import ConclaveCore
import ConclaveTree
import ConclaveWire
import Testing

@testable import ConclaveReplica

/// The parts that a request passes before the commit pipeline, each alone on one connection.
struct HandshakeAndRequestFilterTests {
    let options = ServerOptions()
    var connections: ConnectionTable
    var handshake: Handshake
    let slot: Int

    init() throws {
        var table = ConnectionTable(options, lastApplied: Zxid(rawValue: 7), now: .start)
        let id = table.open(peer: "a:1", address: "a", at: WallTime(milliseconds: 0))
        slot = try #require(table.slot(of: id))
        connections = table
        handshake = Handshake(options, words: ["ruok"], now: .start)
    }

    private mutating func receiveConnect(seen: Int64 = 0) {
        var writer = ByteWriter()
        writer.writeConnectFrame(
            ConnectRequest(
                lastZxidSeen: Zxid(rawValue: seen), timeoutMilliseconds: 9_000, session: .none,
                password: [UInt8](repeating: 0, count: 16), readOnly: false))
        let bytes = writer.bytes
        connections.receive(bytes.span, slot)
    }

    /// Gives the connection a session, and makes its first request.
    private mutating func request(_ operation: OperationCode) -> Request {
        let session = SessionID(rawValue: 5)
        connections.establish(session, timeoutMilliseconds: 9_000, isReadOnly: false, slot)
        connections.flush(slot) { _, _ in }
        return Request(
            slot: slot, connection: connections[slot].id, session: session, xid: 1, operation: operation,
            received: .start)
    }

    private mutating func actions() -> [ServerAction] {
        var output = ReplicaOutput()
        connections.takeOutput(into: &output)
        return output.clients
    }

    private mutating func reply() throws -> ReplyHeader? {
        var sent: [UInt8] = []
        connections.flush(slot) { bytes, _ in sent = bytes }
        guard !sent.isEmpty else { return nil }
        var reader = ByteReader(sent, in: 4..<sent.count)
        return try ReplyHeader(from: &reader)
    }

    @Test("The handshake refuses a client that has seen a higher zxid than the server", arguments: [Int64(7), 8])
    mutating func ahead(seen: Int64) {
        receiveConnect(seen: seen)
        let accepted = handshake.accept(on: slot, as: .follower, &connections)
        #expect((accepted != nil) == (seen == 7))
        #expect(connections[slot].isClosing == (seen == 8))
    }

    @Test("A connect request waits for an expected leader, and is refused if none is elected in time")
    mutating func waiting() {
        handshake.expectLeader(withinMilliseconds: 100, now: .start)
        receiveConnect()
        #expect(handshake.accept(on: slot, as: .none, &connections) == nil)
        #expect(!connections[slot].isClosing)
        #expect(handshake.endsWaiting(now: Instant(milliseconds: 99)) == false)
        #expect(handshake.endsWaiting(now: Instant(milliseconds: 100)) == true)
        #expect(handshake.accept(on: slot, as: .none, &connections) == nil)
        let done = actions()
        #expect(done.contains(.close(connections[slot].id, .notServing)))
    }

    @Test("A four-letter word does not wait for a leader")
    mutating func word() {
        handshake.expectLeader(withinMilliseconds: 100, now: .start)
        let bytes = Array("ruok".utf8)
        connections.receive(bytes.span, slot)
        #expect(handshake.accept(on: slot, as: .none, &connections) == nil)
        let done = actions()
        #expect(done.contains(.command("ruok", connections[slot].id)))
    }

    @Test(
        "The request filter passes a request at the size limit, and refuses a longer one without closing",
        arguments: [0, 1])
    mutating func size(excess: Int) throws {
        var (filter, authenticator) = (RequestFilter(options), Authenticator(options))
        let (write, bytes) = (request(.setData), options.sizes.requestBytes + excess)
        let passes = filter.passes(write, bytes: bytes, as: .leader, &connections, &authenticator)
        let error = try reply()?.error
        #expect(passes == (excess == 0) && error == (passes ? nil : .badArguments))
        #expect(!connections[slot].isClosing)
    }

    @Test(
        "The request filter of a read-only server passes reads and refuses writes",
        arguments: [OperationCode.getData, .setData])
    mutating func readOnly(operation: OperationCode) throws {
        var (filter, authenticator) = (RequestFilter(options), Authenticator(options))
        let asked = request(operation)
        let passes = filter.passes(asked, bytes: 20, as: .readOnly, &connections, &authenticator)
        let error = try reply()?.error
        #expect(passes == (operation == .getData) && error == (passes ? nil : .notReadOnly))
    }

    @Test("On a missing node, exists sets a watch that fires once, and getData sets none", arguments: [true, false])
    mutating func watches(isExists: Bool) throws {
        var (reads, writer) = (ReadProcessor(options), ByteWriter())
        let read: ClientRequest = isExists ? .exists(path: "/a", watch: true) : .getData(path: "/a", watch: true)
        writer.writeRequestFrame(xid: 1, read)
        let asked = request(read.operation)
        reads.read(asked, ByteReader(writer.bytes, in: 12..<writer.count), in: DataTree(), &connections)
        #expect(try reply()?.error == .noNode)
        for fires in [isExists, false] {
            reads.notify(of: [.created("/a", acl: nil, parentACL: nil)], at: Zxid(rawValue: 8), &connections)
            #expect(try reply()?.zxid == (fires ? Zxid(rawValue: 8) : nil))
        }
    }
}
