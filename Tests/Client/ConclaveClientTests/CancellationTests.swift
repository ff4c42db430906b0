import ConclaveClient
import ConclaveCore
import ConclaveWire
import TestLanes
import Testing
import VirtualTime

@Suite(.virtual) struct CancellationTests {
    @Test("A cancelled call throws at once, its late reply is discarded, and the next call gets its own reply")
    func lateAnswer() async throws {
        let server = try FakeServer()
        defer { server.stop() }
        let (client, peer) = try await server.client()
        let task = startTask { await LostConnectionTests.error { _ = try await client.data(at: "/slow") } }
        let slow = try await peer.request()
        task.cancel()
        let error = await task.value
        #expect(error?.code == .cancelled)
        #expect(error?.message.contains("outcome is unknown") == true)
        async let stat = client.exists("/next")
        let next = try await peer.request()
        peer.reply(slow.xid, .data([1], .owned()), to: .getData)
        peer.reply(next.xid, .stat(.owned(czxid: 7)), to: .exists)
        #expect(try await stat?.czxid == Zxid(rawValue: 7))
        #expect(client.driver.load == (0, 0, 0))
    }

    @Test("A call from a task that is already cancelled throws and is not sent")
    func cancelledBefore() async throws {
        let server = try FakeServer()
        defer { server.stop() }
        let (client, peer) = try await server.client()
        let task = startTask {
            withUnsafeCurrentTask { $0?.cancel() }
            return await LostConnectionTests.error { try await client.delete("/a") }
        }
        let error = await task.value
        #expect(error?.code == .cancelled)
        #expect(error?.message.contains("not sent") == true)
        async let sync: Void = client.sync()
        let (xid, body) = try await peer.request()
        #expect(body == .sync(path: "/"))
        peer.reply(xid, .path("/"), to: .sync)
        try await sync
    }

    @Test("A watch that a cancelled call has set is removed from the server")
    func cancelledArming() async throws {
        let server = try FakeServer()
        defer { server.stop() }
        let (client, peer) = try await server.client()
        let task = startTask { await LostConnectionTests.error { _ = try await client.watchData(at: "/a") } }
        let (xid, _) = try await peer.request()
        task.cancel()
        #expect(await task.value?.code == .cancelled)
        peer.reply(xid, .data([], .owned()), to: .getData)
        let (removal, body) = try await peer.request()
        #expect(body == .removeWatches(path: "/a", type: 2))
        peer.reply(removal)
        #expect(client.driver.load.watchers == 0)
        #expect(client.driver.load.registered == 0)
    }

    @Test("Dropping all data watches on a path sends only one removeWatches request for that path")
    func droppedWatch() async throws {
        let server = try FakeServer()
        defer { server.stop() }
        let (client, peer) = try await server.client()
        var watches: [Watch] = []
        for _ in 0..<3 {
            async let armed = client.watchData(at: "/a")
            peer.reply(try await peer.request().xid, .data([], .owned()), to: .getData)
            watches.append(try await armed.change)
        }
        #expect(client.driver.load.watchers == 3)
        watches.removeAll()
        let removal = try await peer.request()
        #expect(removal.body == .removeWatches(path: "/a", type: 2))
        peer.reply(removal.xid)
        async let sync: Void = client.sync()
        let next = try await peer.request()
        #expect(next.body == .sync(path: "/"))
        peer.reply(next.xid, .path("/"), to: .sync)
        try await sync
        #expect(client.driver.load.watchers == 0)
    }

    @Test("A watch stays usable after a wait for it is cancelled, and its event reaches every waiter")
    func waitingForWatch() async throws {
        let server = try FakeServer()
        defer { server.stop() }
        let (client, peer) = try await server.client()
        async let armed = client.watchData(at: "/a")
        peer.reply(try await peer.request().xid, .data([], .owned()), to: .getData)
        let change = try await armed.change
        let waiting = startTask { await LostConnectionTests.error { _ = try await change.fired() } }
        waiting.cancel()
        #expect(await waiting.value?.code == .cancelled)
        #expect(change.event == nil)
        async let one = change.fired()
        async let two = change.fired()
        peer.event(.deleted, "/a")
        #expect(try await one == WatchEvent(.deleted, path: "/a"))
        #expect(try await two == WatchEvent(.deleted, path: "/a"))
        #expect(change.event == WatchEvent(.deleted, path: "/a"))
    }

    @Test("Cancelling the reader of a persistent watch ends its loop without an error and removes the watch")
    func persistentReader() async throws {
        let server = try FakeServer()
        defer { server.stop() }
        let (client, peer) = try await server.client()
        let seen = Mailbox<WatchEvent>()
        let reader = startTask {
            for try await event in try await client.watch("/a") { seen.put(event) }
        }
        peer.reply(try await peer.request().xid, to: .addWatch)
        peer.event(.created, "/a")
        peer.event(.childrenChanged, "/a")
        #expect(try await seen.next().kind == .created)
        #expect(try await seen.next().kind == .childrenChanged)
        reader.cancel()
        try await reader.value
        #expect(try await peer.request().body == .removeWatches(path: "/a", type: 3))
    }

    @Test("holdEnd throws CancellationError when its task is cancelled")
    func cancelledHold() async throws {
        let server = try FakeServer()
        defer { server.stop() }
        let (client, _) = try await server.client()
        let task = startTask { try await client.holdEnd() }
        task.cancel()
        await #expect(throws: CancellationError.self) { try await task.value }
    }
}
