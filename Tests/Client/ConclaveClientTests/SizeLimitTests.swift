import ConclaveClient
import ConclaveCore
import ConclaveServer
import ConclaveWire
import Foundation
import TestLanes
import Testing
import VirtualTime

/// Requests, answers and lists of events that are too long, with a server that is played by the test.
@Suite(.virtual) struct SizeLimitTests {
    @Test("A request that the server refuses as too large throws with its path, size and limit, and a known outcome")
    func refusedByServer() async throws {
        let server = try FakeServer()
        defer { server.stop() }
        let (client, peer) = try await server.client(chroot: "/shop")
        async let setting = LostConnectionTests.error {
            try await client.setData(at: "/a", to: [UInt8](repeating: 1, count: 200_000))
        }
        async let checking = client.exists("/b")
        for _ in 0..<2 {
            let (xid, body) = try await peer.request()
            if case .setData = body {
                peer.refuse(xid, SizeRefusal(bytes: 200_027, limit: 100_000))
            } else {
                peer.refuse(xid, .noNode)
            }
        }
        let error = try #require(await setting)
        #expect(error.code == .badArguments && error.path == "/a" && !error.isOutcomeUnknown)
        #expect(
            error.message
                == "setData: the request has 200,027 bytes, but the server's limit is 100,000 (jute.maxbuffer)")
        #expect(try await checking == nil)
        #expect(client.state == .connected)
    }

    @Test("A request above the client's maximumFrameBytes throws with its size and the limit")
    func refusedByClient() async throws {
        let server = try FakeServer()
        defer { server.stop() }
        let (client, _) = try await server.client { $0.maximumFrameBytes = 1_024 }
        let large = [UInt8](repeating: 1, count: 2_000)
        let reason = "bytes, this client sends at most 1,024 (maximumFrameBytes)"
        let single = await LostConnectionTests.error { try await client.setData(at: "/a", to: large) }
        #expect(single?.message == "setData: the request has 2,022 \(reason)")
        let transaction = await LostConnectionTests.error { try await client.transaction([.setData("/a", large)]) }
        #expect(transaction?.message == "transaction of 1 operations: the request has 2,040 \(reason)")
        #expect(transaction?.code == .badArguments && transaction?.path == "/a")
    }

    @Test("A retry loop ends with badArguments after the server twice closes the connection on a large request")
    func closedByServer() async throws {
        let server = try FakeServer()
        defer { server.stop() }
        let (client, first) = try await server.client()
        let trying = startTask {
            while true {
                let error = await LostConnectionTests.error {
                    try await client.setData(at: "/a", to: [UInt8](repeating: 1, count: 200_000))
                }
                if error?.code != .connectionLoss { return error }
            }
        }
        var peer = first
        for _ in 0..<2 {
            _ = try await peer.request()
            peer.cut()
            peer = try await server.session().peer
        }
        let error = try #require(await trying.value)
        #expect(error.code == .badArguments && error.path == "/a" && !error.isOutcomeUnknown)
        #expect(error.message.contains("200,022 bytes") && error.message.contains("jute.maxbuffer"))
    }

    /// Why a server or this client does not do a read of many nodes.
    enum Excess: CaseIterable { case request, answer, server, apacheServer }

    @Test(
        "A multi-read that is too large is split in halves, in order, down to single nodes",
        arguments: Excess.allCases)
    func halves(_ excess: Excess) async throws {
        let server = try FakeServer()
        defer { server.stop() }
        let (client, peer) = try await server.client {
            // The least that is possible; answers may have four times as much at least.
            $0.maximumFrameBytes = 16_384
            $0.maximumAnswerBytes = 65_536
        }
        async let reading = client.read((0..<5).map { .data("/\($0)") })
        var asked: [Int] = []
        while asked.filter({ $0 == 1 }).count < 5 {
            let (xid, body) = try await peer.request()
            if case .getData(let path, _) = body {
                asked.append(1)
                // One of them is too long for itself.
                let isLong = path == "/3" && excess == .answer
                peer.reply(xid, .data([UInt8](repeating: 1, count: isLong ? 70_000 : 3), .owned()), to: .getData)
                continue
            }
            guard case .multiRead(let parts) = body else { return #expect(Bool(false)) }
            asked.append(parts.count)
            switch excess {
            case .request: peer.refuse(xid, SizeRefusal(bytes: 100, limit: 50))
            case .server: peer.refuse(xid, .marshallingError)
            case .apacheServer: peer.refuse(xid, .badArguments)
            case .answer:
                let long = MultiResult.data([UInt8](repeating: 1, count: 70_000 / parts.count), .owned())
                peer.reply(xid, .multi(parts.map { _ in long }), to: .multiRead)
            }
        }
        #expect(asked == [5, 2, 1, 1, 3, 1, 2, 1, 1])
        let results = try await reading
        for (index, result) in results.enumerated() {
            if index == 3, excess == .answer {
                guard case .failed(let error) = result else { return #expect(Bool(false)) }
                #expect(error.code == .badArguments && error.path == "/3")
                #expect(error.message.hasPrefix("read: the answer has 70,088 bytes"))
            } else {
                #expect(result == .data(NodeData(data: [1, 1, 1], stat: .owned())))
            }
        }
    }

    @Test("A multi-read throws badArguments with the right path if the server also refuses that read by itself")
    func badRead() async throws {
        let server = try FakeServer()
        defer { server.stop() }
        let (client, peer) = try await server.client()
        async let reading = LostConnectionTests.error { _ = try await client.read([.data("/good"), .data("/bad")]) }
        peer.refuse(try await peer.request().0, .badArguments)
        peer.reply(try await peer.request().0, .data([], .owned()), to: .getData)
        peer.refuse(try await peer.request().0, .badArguments)
        let error = try #require(await reading)
        #expect(error.code == .badArguments && error.path == "/bad")
    }

    @Test("A refused multi-read without any reads throws, because it cannot be split")
    func emptyRead() async throws {
        let server = try FakeServer()
        defer { server.stop() }
        let (client, peer) = try await server.client()
        async let reading = LostConnectionTests.error { _ = try await client.read([]) }
        peer.refuse(try await peer.request().0, .badArguments)
        #expect(await reading?.code == .badArguments)
    }

    @Test("A persistent watch whose unread events exceed the limit delivers the earlier events, then throws")
    func unreadEvents() async throws {
        let server = try FakeServer()
        defer { server.stop() }
        // Two bytes of path and 96 for each.
        let (client, peer) = try await server.client { $0.maximumUnreadEventBytes = 980 }
        async let watching = client.watch("/a")
        let (xid, _) = try await peer.request()
        peer.reply(xid, to: .addWatch)
        let watch = try await watching
        for _ in 0..<11 { peer.event(.dataChanged, "/a") }
        #expect(try await peer.request().body == .removeWatches(path: "/a", type: 3))
        var count = 0
        let error = await LostConnectionTests.error { for try await _ in watch { count += 1 } }
        #expect(count == 10)
        #expect(error?.code == .throttled && error?.path == "/a")
        #expect(
            error?.message == "watch: the reader is 10 events behind, more than 980 bytes (maximumUnreadEventBytes)")
    }

    @Test("A write above the server's size limit fails without affecting the connection, watches or other calls")
    func smallerServer() async throws {
        try await Self.withServer(maximumFrameBytes: 100_000) { client, _ in
            try await client.create("/a", [1])
            let (_, change) = try await client.watchData(at: "/a")
            let large = [UInt8](repeating: 1, count: 200_000)
            async let others = client.read((0..<100).map { _ in .data("/a") })
            for attempt in 0..<3 {
                let error = await LostConnectionTests.error {
                    if attempt == 0 { try await client.create("/b", large) }
                    if attempt == 1 { try await client.setData(at: "/a", to: large) }
                    if attempt == 2 { try await client.transaction([.setData("/a", []), .create("/b", large)]) }
                }
                #expect(error?.code == .badArguments)
                #expect(error?.message.contains("bytes, but the server's limit is 100,000 (jute.maxbuffer)") == true)
            }
            #expect(try await others.count == 100)
            #expect(client.state == .connected && change.event == nil)
            try await client.setData(at: "/a", to: [2])
            #expect(try await change.fired() == WatchEvent(.dataChanged, path: "/a"))
        }
    }

    @Test("A client can read and watch a node that is larger than its own request size limit")
    func largerServer() async throws {
        try await Self.withServer(maximumFrameBytes: 4 << 20) { client, servers in
            try await client.create("/a")
            let (_, change) = try await client.watchData(at: "/a")
            let large = [UInt8](repeating: 1, count: 2_000_000)
            var options = ZooKeeperClient.Options()
            options.maximumFrameBytes = 4 << 20
            try await withZooKeeperClient(connectedTo: servers, options: options) { writer in
                _ = try await writer.setData(at: "/a", to: large)
            }
            #expect(try await change.fired().kind == .dataChanged)
            #expect(try await client.data(at: "/a").bytes == large)
            #expect(try await client.read([.data("/a"), .data("/a")]).count == 2)
            #expect(client.state == .connected)
        }
    }

    @Test("Connecting throws badArguments if a size limit is too small or a credential exceeds the frame limit")
    func options() async throws {
        let wrong: [(inout ZooKeeperClient.Options) -> Void] = [
            { $0.maximumFrameBytes = 1_023 }, { $0.maximumAnswerBytes = 65_535 }, { $0.maximumUnreadEventBytes = -1 },
            {
                $0.maximumFrameBytes = 1_024
                $0.credentials = [Credential(scheme: "x", secret: [UInt8](repeating: 1, count: 1_024))]
            },
        ]
        for change in wrong {
            var options = ZooKeeperClient.Options()
            change(&options)
            let error = await LostConnectionTests.error {
                _ = try await ZooKeeperClient.connect(to: "127.0.0.1:1", options: options)
            }
            #expect(error?.code == .badArguments)
        }
    }
}

extension SizeLimitTests {
    /// Runs a body with a client whose own limits are the usual ones, on a server whose are not.
    private static func withServer(
        maximumFrameBytes: Int, _ body: (ZooKeeperClient, String) async throws -> Void
    ) async throws {
        try await TestServer.run(configure: { $0.maximumFrameBytes = maximumFrameBytes }) { server in
            let servers = server.connectString
            try await withZooKeeperClient(connectedTo: servers) { try await body($0, servers) }
        }
    }
}

extension FakePeer {
    func refuse(_ xid: Int32, _ refusal: SizeRefusal) {
        var writer = ByteWriter()
        let start = writer.openReplyFrame(xid: xid, zxid: Zxid(rawValue: 1), error: .badArguments)
        refusal.encode(into: &writer)
        writer.closeLength(at: start)
        send(writer.bytes)
    }
}
