import ConclaveClient
import ConclaveCore
import ConclaveServer
import ConclaveSystem
import Foundation
import Recipes
import TestFixtures
import TestLanes
import Testing

@Suite(.live) struct RecipeCardTests {
    private func run(_ body: (WatchedServer, ZooKeeperClient) async throws -> Void) async throws {
        try await WatchedServer.run("audit.enable=true") { admin in
            try await withZooKeeperClient(connectedTo: admin.server.connectString) { try await body(admin, $0) }
        }
    }

    private func post(_ targets: [String], _ admin: WatchedServer) throws -> [Int] {
        try targets.map {
            try admin.ask("/console/" + $0, as: WatchedServer.anna, body: $0.hasPrefix("set") ? [33] : []).status
        }
    }

    private func waitFor(_ text: String, at path: String, _ admin: WatchedServer) async throws {
        try await until { try admin.ask("/console/recipes?path=" + path).text.contains(text) }
    }

    @Test("The console recognises a partitioner, worker slots and a configuration set that the library has created")
    func libraryOnly() async throws {
        try await run { admin, client in
            let partitioner = Partitioner(client, at: "/p", member: "m", shares: ["p0"])
            let running = Task { try await partitioner.run { _ in try await OneShot<Void>().wait() } }
            defer { running.cancel() }
            try await waitFor("/p/shares/p0/_c_", at: "/p", admin)
            try await WorkerSlots(client, at: "/w", count: 1).withSlot { _ in try await waitFor("id 0", at: "/w", admin)
            }
            _ = try await ConfigurationSet(client, at: "/c").update { try $0.set("flag", to: "on") }
            try await waitFor("/flag", at: "/c", admin)
        }
    }

    @Test("An election's card names a leader that has no identity")
    func leaderWithoutIdentity() async throws {
        try await run { admin, client in
            try await MasterElection(client, at: "/e").whileLeader { _ in
                let card = try admin.ask("/console/recipes?path=/e").text
                #expect(card.contains("1 leading") && !card.contains("(no name)"))
            }
        }
    }

    @Test("A semaphore's card counts a lease as held although an older node of the same session is waiting")
    func tasksOfOneSession() async throws {
        try await run { admin, client in
            let semaphore = DistributedSemaphore(client, at: "/s", limit: 1)
            let first = try await semaphore.acquire()
            let second = Task { try await semaphore.acquire() }
            try await waitFor(#""waiters" : 1"#, at: "/s", admin)
            try await client.create("/s/locks/lock-", [], mode: .ephemeralSequential)
            await first.release()
            let lease = try await second.value
            #expect(try await semaphore.contenders().map(\.isHolder) == [true, false])
            #expect(try admin.ask("/console/recipes?path=/s").text.contains(#""holders" : 1"#))
            await lease.release()
        }
    }

    @Test("A lock's card shows its holder's token, and shows no holder during a lock delay")
    func tokenAndLockDelay() async throws {
        try await run { admin, client in
            let grant = try await DistributedLock(client, at: "/l", lockDelay: .seconds(600)).acquire()
            try await waitFor(#""text" : "\#(grant.token)""#, at: "/l", admin)
            try await client.create("/l/lock-", [], mode: .ephemeralSequential)
            try await client.delete(grant.path)
            try await waitFor("0 holding, 1 waiting", at: "/l", admin)
            #expect(try !admin.ask("/console/recipes?path=/l").text.contains(#""text" : "holds""#))
            await grant.release()
        }
    }

    @Test("A console edit or rollback extends a configuration's history, is audited, and is atomic when refused")
    func publishing() async throws {
        try await run { admin, client in
            let value = SharedConfiguration<String>(client, at: "/c", options: .init(historyLimit: 9))
            try await value.publish("a")
            let (edit, back) = ("set?path=/c&version=", "rollback?path=/c&version=1&to=")
            #expect(
                try post([edit + "0", edit + "0", back + "7", back + "0", back + "0"], admin) == [
                    200, 409, 404, 200, 409,
                ])
            try await value.publish("b")
            _ = try await client.setACL(of: "/c/history", to: .readOnly)
            #expect(try post([edit + "3"], admin) == [403])
            #expect(try await value.history().map(\.value) == ["b", "a", "!", "a"])
            #expect(try await value.current()?.value == "b")
            let line = "user=anna,127.0.0.1\tip=127.0.0.1\toperation=create\tznode=/c/history/0000000002"
            try await until { try String(contentsOfFile: admin.folder + "/audit.log", encoding: .utf8).contains(line) }
        }
    }

    @Test("A console edit adds no entry to an application's own child node that happens to be named history")
    func foreignHistory() async throws {
        try await run { admin, client in
            try await client.create("/a", [])
            try await client.create("/a/history", [])
            try await client.create("/a/history/", [1], mode: .persistentSequential)
            try await client.setData(at: "/a", to: [2])
            #expect(try post(["set?path=/a&version=1"], admin) == [200])
            try await client.create("/a/history/", [3], mode: .persistentSequential)
            #expect(try await client.data(at: "/a/history/0000000001").bytes == [3])
        }
    }

    @Test("The console and the metrics show a queue's paused items and dead letters, and the card says why they failed")
    func failures() async throws {
        try await run { admin, client in
            let queue = DistributedQueue<String>(client, at: "/q", deliveries: 2)
            let hour = RetryPauses(first: .seconds(3_600), longest: .seconds(3_600))
            try await queue.put("dead")
            try await queue.receive().giveBack()
            try await queue.receive().fail(pausing: hour, because: "no such customer")
            try await queue.put(contentsOf: ["one", "two"])
            for _ in 0..<2 { try await queue.receive().fail(pausing: hour, because: "the bank is down") }
            for text in ["2 items, 0 running, 2 paused", "the bank is down", "1 dead letter", "no such customer"] {
                try await waitFor(text, at: "/q", admin)
            }
            let gauges = ["paused_items 2", "dead_letters 1", "waiters 0"].map { "\nconclave_queue_" + $0 }
            try await until { try gauges.allSatisfy(admin.ask("/metrics").text.contains) }
        }
    }

    @Test("Retrying a dead letter in Curator's format puts it back into the queue without its envelope")
    func retryingEnvelopes() async throws {
        try await run { admin, client in
            for path in ["/q", "/q-dead"] { try await client.create(path, []) }
            try await client.create("/q-dead/queue-0000000000", [0, 1, 0, 1, 1, 0, 0, 0, 1, 97, 2])
            #expect(try post(["retry?form=fifo&path=/q-dead/queue-0000000000&version=0"], admin) == [200])
            #expect(try await client.data(at: "/q/qn-0000000000").bytes == [97])
        }
    }

    @Test("The console neither changes nor deletes a node that was recreated since it was shown")
    func replacedNode() async throws {
        try await run { admin, client in
            try await client.create("/a", [])
            let created = try await client.data(at: "/a").stat.czxid
            let routes = ["set?version=0", "acl?version=0&entries=world:anyone:r", "delete?version=1"]
            let stale: [String] = routes.map { "\($0)&path=/a&czxid=0x0" }
            let fresh: [String] = routes.map { "\($0)&path=/a&czxid=\(created.description)" }
            for (old, new) in zip(stale, fresh) {
                let statuses = try post([old, new], admin)
                #expect(statuses == [409, 200])
            }
        }
    }

    @Test("The console revokes only a current holder, and only for a caller who may write the holder's node")
    func revoking() async throws {
        try await run { admin, client in
            try await client.create("/l", [])
            for (name, acl) in [("__READ__", [ACL].readOnly), ("__READ__", .open), ("__WRIT__", .open)] {
                try await client.create("/l/" + name, [], mode: .ephemeralSequential, acl: acl)
            }
            let targets = [
                "__READ__0000000000", "__WRIT__0000000002", "__READ__0000000001&czxid=0x0", "__READ__0000000001",
            ]
            .map { "revoke?version=0&path=/l/" + $0 }
            #expect(try admin.ask("/console/" + targets[3], body: []).status == 401)
            #expect(try post(targets, admin) == [403, 409, 409, 200])
            #expect(try await Contenders(client, at: "/l").list().map(\.isAskedToGiveUp) == [false, true, false])
        }
    }

    @Test("Retrying moves each dead letter once, up to a limit per request, and not while a consumer holds it")
    func retrying() async throws {
        try await run { admin, client in
            let dead = DistributedQueue<String>(client, at: "/q-dead")
            try await client.create("/q", [])
            try await dead.put(contentsOf: (0...101).map { "\($0)" })
            let delivery = try await dead.receive()
            let first = "retry?form=fifo&path=/q-dead/qn-0000000000&version=1"
            let rest = "retry?form=fifo&path=/q-dead/qn-0000000001&version=0&count="
            #expect(try post([first, rest + "101", rest + "100", rest + "100"], admin) == [409, 409, 200, 404])
            try await delivery.giveBack()
            #expect(try post([first], admin) == [200])
            #expect(try await client.data(at: "/q/qn-0000000100").bytes == Array("0".utf8))
            #expect(try await dead.count() == 1)
        }
    }

    @Test(
        "A recipe's card reveals nothing from a node that the caller may not read",
        arguments: [
            ("/r/schedulers /r/control", "/r/state", #"{"timetable":"secret"}"#),
            ("/r/assigner", "/r/assignment", #"{"owners":{"a":"secret"}}"#), ("/r/runners", "/r/done", "secret"),
            ("/r/inboxes /r/changes/secret", "/r/changes", ""), ("/r/commands /r/clients/secret", "/r/clients", ""),
            ("/r/qn-0000000000 /r-dead/qn-secret0000000000", "/r-dead", ""),
        ])
    func closedParts(nodes: String, part: String, data: String) async throws {
        try await run { admin, client in
            for path in nodes.components(separatedBy: " ") + [part] { try await client.ensurePath(path) }
            try await client.setData(at: part, to: Array(data.utf8))
            _ = try await client.setACL(of: part, to: [ACL(.write, for: Identity(scheme: "world", id: "anyone"))])
            let texts = try [nil, WatchedServer.superUser].map {
                try admin.ask("/console/recipes?path=/r", as: $0).text
            }
            #expect(texts.map { $0.contains("secret") } == [false, true] && texts[0].contains("blocks"))
        }
    }
}
