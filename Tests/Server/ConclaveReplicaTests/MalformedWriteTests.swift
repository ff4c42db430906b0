import ConclaveCore
import ConclaveReplica
import ConclaveWire
import Testing

/// Writes that cannot be decoded, at a follower. An Apache leader from 3.9 on commits nothing more when it gets one.
struct MalformedWriteTests {
    private static let writes: [OperationCode] = [
        .create, .create2, .createContainer, .createTTL, .delete, .setData, .setACL, .multi, .reconfig,
        .deleteContainer,
    ]

    private static func frame(_ operation: OperationCode, xid: Int32, _ body: [UInt8]) -> [UInt8] {
        var writer = ByteWriter()
        let start = writer.openLength()
        writer.writeInt32(xid)
        writer.writeInt32(operation.rawValue)
        writer.writeRaw(body)
        writer.closeLength(at: start)
        return writer.bytes
    }

    @Test(
        "A follower refuses a malformed write without forwarding it, and the connection stays usable",
        arguments: writes)
    func refused(operation: OperationCode) throws {
        var pair = LeaderAndLearner()
        let client = try pair.connect().id
        _ = pair.takeCalls()
        let bodies: [[UInt8]] = [[], [0, 0, 0, 9, 47], [0xFF, 0xFF, 0xFF, 0xFE, 0, 2, 3, 4, 5, 6, 7, 8]]
        for (xid, body) in bodies.enumerated() {
            pair.learner.deliver(Self.frame(operation, xid: Int32(xid), body), on: client)
            guard case .reply(let reply)? = try pair.learner.next(client) else { return #expect(Bool(false)) }
            let code: ZooKeeperError.Code = operation == .deleteContainer ? .badArguments : .marshallingError
            #expect(reply.header.xid == Int32(xid) && reply.header.error == code)
        }
        #expect(pair.takeCalls().isEmpty)
        #expect(try pair.perform(.create("/a"), on: client).header.error == .ok)
    }

    @Test("A follower sends the refusal of a malformed write in request order, between a write and a read")
    func order() throws {
        var pair = LeaderAndLearner()
        let client = try pair.connect().id
        pair.learner.send(.create("/a"), on: client, xid: 1)
        pair.learner.deliver(Self.frame(.setData, xid: 2, [1]), on: client)
        pair.learner.send(.exists(path: "/a", watch: false), on: client, xid: 3)
        #expect(try pair.learner.next(client) == nil)
        pair.settle()
        for (xid, code) in [(1, .ok), (2, .marshallingError), (3, .ok)] as [(Int32, ZooKeeperError.Code)] {
            guard case .reply(let reply)? = try pair.learner.next(client) else { return #expect(Bool(false)) }
            #expect(reply.header.xid == xid && reply.header.error == code)
        }
    }
}
