import ConclaveCore
import ConclaveServer
import ConclaveWire
import Foundation
import TestFixtures
import TestLanes
import Testing

/// Malformed input gets the reply that the protocol prescribes, and does not disturb other clients.
@Suite(.live) struct BadInputTests {
    private func withServer(_ body: (ZooKeeperServer, RawClient) async throws -> Void) async throws {
        let server = try await ZooKeeperServer.startTemporary()
        // Silent for as long as a busy machine takes over the rest.
        let bystander = try RawClient.connected(port: server.port, timeout: 60_000)
        try bystander.create("/bystander", [7])
        do {
            try await body(server, bystander)
            #expect(try bystander.data(at: "/bystander") == [7])
        } catch {
            await server.stop()
            throw error
        }
        await server.stop()
    }

    private func header(xid: Int32, _ code: Int32) -> ByteWriter {
        var writer = ByteWriter()
        writer.writeInt32(xid)
        writer.writeInt32(code)
        return writer
    }

    private func framed(_ writer: ByteWriter) -> [UInt8] {
        var frame = ByteWriter()
        frame.writeBuffer(writer.bytes)
        return frame.bytes
    }

    @Test(
        "A frame with an impossible length, or too short for a header, closes the connection without a reply",
        arguments: [
            [0xFF, 0xFF, 0xFF, 0xFF], [0x80, 0, 0, 0], [0x10, 0x00, 0x00, 0x01], [0x7F, 0xFF, 0xFF, 0xFF],
            [0, 0, 0, 3, 1, 2, 3], [0, 0, 0, 0],
        ] as [[UInt8]])
    func badFrames(bytes: [UInt8]) async throws {
        try await withServer { server, _ in
            let client = try RawClient.connected(port: server.port)
            try client.send(bytes)
            #expect(try client.isClosedWithoutAnswer())
            let fresh = try RawClient(port: server.port)
            try fresh.send(bytes)
            #expect(try fresh.isClosedWithoutAnswer())
        }
    }

    @Test("An unknown operation gets an unimplemented error, and then the connection is closed")
    func unknownOperation() async throws {
        try await withServer { server, _ in
            let client = try RawClient.connected(port: server.port)
            try client.send(framed(header(xid: 5, 999)))
            var reader = ByteReader(try client.frame())
            let reply = try ReplyHeader(from: &reader)
            #expect(reply == ReplyHeader(xid: 5, zxid: Zxid(rawValue: -1), error: .unimplemented))
            #expect(try client.isClosedWithoutAnswer())
        }
    }

    @Test("A request body truncated at any length gets a marshalling error, and the connection stays usable")
    func cutBodies() async throws {
        try await withServer { server, _ in
            let client = try RawClient.connected(port: server.port)
            let requests: [ClientRequest] = [
                .create(
                    CreateRequest(
                        operation: .create2, path: "/x", data: [1, 2], acl: .open, flags: 0, timeToLiveMilliseconds: 0)),
                .setData(path: "/x", data: [1], version: 0), .getData(path: "/x", watch: true),
                .multi([.delete(path: "/x", version: -1)]), .setACL(path: "/x", acl: .open, version: 0),
                .addWatch(path: "/x", mode: 1), .sync(path: "/x"),
            ]
            for request in requests {
                var body = ByteWriter()
                request.encodeBody(into: &body)
                for length in 0..<body.count {
                    var message = header(xid: 9, request.operation.rawValue)
                    message.writeRaw(body.bytes[..<length])
                    try client.send(framed(message))
                    let (reply, _) = try client.reply(to: 9, request.operation)
                    #expect(reply.error == .marshallingError, "\(request.operation.rawValue) cut at \(length)")
                }
            }
        }
    }

    @Test("Writes to invalid paths are refused with an error")
    func badPaths() async throws {
        try await withServer { server, _ in
            let client = try RawClient.connected(port: server.port)
            let paths: [NodePath] = ["a", "/a/", "//", "/.", "/..", "/bystander/./x", "/a\u{1}", "/\u{E000}", ""]
            for path in paths {
                let create = CreateRequest(
                    operation: .create, path: path, data: [], acl: .open, flags: 0, timeToLiveMilliseconds: 0)
                let created = try client.perform(.create(create)).header.error
                #expect([.badArguments, .noNode].contains(created), "\(path)")
                #expect(try client.perform(.setData(path: path, data: [], version: -1)).header.error == .badArguments)
                #expect([.noNode, .ok].contains(try client.perform(.getData(path: path, watch: false)).header.error))
            }
            #expect(try client.perform(.exists(path: "/a\0b", watch: false)).header.error == .badArguments)
            #expect(try client.perform(.delete(path: "/", version: -1)).header.error == .badArguments)
        }
    }

    @Test("Connections that send random bytes do not disturb another client", arguments: 0..<8 as Range<UInt64>)
    func garbage(seed: UInt64) async throws {
        try await withServer { server, _ in
            var random = SeededRandom(seed: seed)
            for _ in 0..<20 {
                let client =
                    try Bool.random(using: &random)
                    ? RawClient.connected(port: server.port) : RawClient(port: server.port)
                var bytes = (0..<Int.random(in: 1...2000, using: &random)).map { _ in
                    UInt8.random(in: 0...255, using: &random)
                }
                if Bool.random(using: &random) {
                    bytes.replaceSubrange(0..<1, with: [0, 0, 0, UInt8(min(200, bytes.count))])
                }
                try? client.send(bytes)
            }
        }
    }

    @Test(
        "A client that reads none of its large replies uses bounded memory, and other clients are still served",
        .blocking)
    func neverReads() async {
        // The memory is measured in a process that runs no other test.
        await #expect(processExitsWith: .success) { try await BadInputTests().serveClientThatNeverReads() }
    }

    private func serveClientThatNeverReads() async throws {
        try await withServer { server, bystander in
            try bystander.create("/big", [UInt8](repeating: 1, count: 900_000))
            let before = liveHeapBytes()
            let greedy = try RawClient.connected(port: server.port)
            var request = ByteWriter()
            for xid in 1...500 { request.writeRequestFrame(xid: Int32(xid), .getData(path: "/big", watch: false)) }
            try greedy.send(request.bytes)
            for _ in 0..<50 { #expect(try bystander.data(at: "/bystander") == [7]) }
            let grown = liveHeapBytes() - before
            #expect(grown < 64 << 20, "grew by \(grown) bytes")
            // Once it reads, it gets everything, in order.
            for xid in 1...500 {
                var reader = ByteReader(try greedy.frame())
                let header = try ReplyHeader(from: &reader)
                #expect(header.xid == Int32(xid) && header.error == .ok)
            }
        }
    }

    @Test("A thousand connections that are opened and dropped all disappear from the server's connection count")
    func openedAndDropped() async throws {
        try await withServer { server, bystander in
            for round in 0..<1000 {
                let client = try RawClient(port: server.port)
                if round % 3 == 0 { try client.send([0, 0]) } else if round % 7 == 0 { try client.handshake() }
                if round % 100 == 0 { #expect(try bystander.data(at: "/bystander") == [7]) }
            }
            var connections = Int.max
            try await until {
                let statistics = try ask("srvr", port: server.port)
                let line = try #require(statistics.split(separator: "\n").first { $0.hasPrefix("Connections: ") })
                connections = Int(line.dropFirst("Connections: ".count)) ?? .max
                return connections <= 2
            }
            #expect(connections == 2)
        }
    }

    @Test("A connection beyond the limit per address is closed, and the earlier connections keep working")
    func connectionsPerAddress() async throws {
        let directory = FileManager.default.temporaryDirectory.appending(path: "conclave-\(UUID().uuidString)").path
        defer { try? FileManager.default.removeItem(atPath: directory) }
        var configuration = ServerConfiguration.temporary(dataDirectory: directory)
        configuration.clientPort = try UnsharedPort.unused()
        configuration.maximumConnectionsPerAddress = 2
        let server = try await ZooKeeperServer.start(configuration)
        let first = try RawClient.connected(port: server.port)
        let second = try RawClient.connected(port: server.port)
        #expect(try RawClient(port: server.port).isClosedWithoutAnswer())
        try first.create("/a")
        try second.create("/b")
        await server.stop()
    }
}
