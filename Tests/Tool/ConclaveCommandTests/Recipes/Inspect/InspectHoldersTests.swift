import ConclaveClient
import ConclaveCore
import ConclaveServer
import ConclaveSystem
import Foundation
import Recipes
import TestFixtures
import TestLanes
import Testing
import ToolFixtures

@Suite("conclave inspect: who holds, and since when", .live, .runs(.conclave))
struct InspectHoldersTests {
    private struct Report: Decodable {
        struct Contender: Decodable {
            let identity: String
            let since: Int64
            let heldSince: Int64?
        }

        let path: String
        let kind: String
        let contenders: [Contender]
        let locks: [Report]?
        let locksComplete: Bool?
    }

    private func report(_ tool: ToolFixture, _ arguments: String...) async throws -> Report {
        try JSONDecoder().decode(
            Report.self, from: Data(await tool.run(["inspect", "--json"] + arguments).output.utf8))
    }

    private func withTool(_ body: @escaping @Sendable (ToolFixture, ZooKeeperClient) async throws -> Void) async throws
    {
        try await withServer { server in
            try await withZooKeeperClient(connectedTo: server.connectString) { client in
                try await body(ToolFixture(server: server.connectString), client)
            }
        }
    }

    @Test("A hold counts from the release of the previous holder, and the time in the queue from the arrival")
    func afterWaiting() async throws {
        try await withTool { tool, client in
            let lock = DistributedLock(client, at: "/p")
            let first = try await lock.acquire()
            let waiter = Task.detached { try await lock.acquire() }
            try await tool.poll("inspect", "/p") { $0.output.contains("1 waits") }
            let before = try await report(tool, "/p").contenders
            #expect(before.map(\.heldSince) == [before[0].since, nil])
            // Let the server's clock pass the waiter's arrival.
            var now = try await client.create("/clock", []).stat.mtime
            while now <= before[1].since { now = try await client.setData(at: "/clock", to: []).mtime }
            await first.release()
            let second = try await waiter.value
            let holder = try #require(try await report(tool, "/p").contenders.first)
            #expect(holder.since == before[1].since && holder.heldSince ?? 0 >= now)
            let text = await tool.run("inspect", "/p").output
            #expect(text.hasPrefix("/p: held by \(ProcessEnvironment.identity), nobody waits\n"))
            #expect(text.contains("in the queue for") && text.contains("held for"))
            await second.release()
        }
    }

    @Test("No time of the hold is shown for a reader that may have waited")
    func unknown() async throws {
        try await withTool { tool, client in
            let lock = ReadWriteLock(client, at: "/p")
            let writer = try await lock.acquireWrite()
            let reader = Task.detached { try await lock.acquireRead() }
            try await tool.poll("inspect", "/p") { $0.output.contains("1 waits") }
            await writer.release()
            let grant = try await reader.value
            #expect(try await report(tool, "/p").contenders.map(\.heldSince) == [nil])
            #expect(await !tool.run("inspect", "/p").output.contains("held for"))
            await grant.release()
        }
    }

    @Test("A parent lists the locks in use at any depth below it, but neither free locks nor a queue's waiters")
    func parent() async throws {
        try await withTool { tool, client in
            try await DistributedLock(client, at: "/locks/free", order: .firstCome).withLock { _ in }
            #expect(await tool.run("inspect", "/locks").output.hasSuffix("nobody holds, nobody waits\n"))
            let consumer = Task { try await DistributedQueue<String>(client, at: "/locks/jobs").take() }
            defer { consumer.cancel() }
            try await tool.poll("inspect", "/locks/jobs-state/takers") { $0.output.contains("held by") }
            let grants = [
                try await DistributedLock(client, at: "/locks/a", identity: "ann").acquire(),
                try await DistributedLock(client, at: "/locks/b/order-1234567890", identity: "bo").acquire(),
                try await DistributedLock(client, at: "/locks/c", order: .firstCome, identity: "cy").acquire(),
                try await DistributedSemaphore(client, at: "/locks/d", limit: 1, identity: "di").acquire(),
            ]
            let all = try await report(tool, "/locks")
            #expect(all.locks?.map(\.path) == ["/locks/a", "/locks/b/order-1234567890", "/locks/c", "/locks/d"])
            #expect(all.locks?.flatMap(\.contenders).map(\.identity) == ["ann", "bo", "cy", "di"])
            #expect(all.locks?.flatMap(\.contenders).allSatisfy { $0.heldSince == $0.since } == true)
            #expect(all.kind == "node" && all.locksComplete == true)
            let text = await tool.run("inspect", "/locks").output
            #expect(text.contains("/locks/a") && text.contains("held by ann") && !text.contains("nobody holds"))
            for (limit, isComplete) in [(4, true), (3, false)] {
                let part = try await report(tool, "/locks", "--limit", "\(limit)")
                #expect(part.locks?.count == limit && part.locksComplete == isComplete)
            }
            withExtendedLifetime(grants) {}
        }
    }

    @Test(
        "A parent lists a lock that is named like the child of another recipe", arguments: ["lock", "leases", "ready"])
    func oddNames(_ name: String) async throws {
        try await withTool { tool, client in
            let grants = [
                try await DistributedLock(client, at: "/p/a").acquire(),
                try await DistributedLock(client, at: "/p/" + name).acquire(),
            ]
            let found = try await report(tool, "/p")
            #expect(found.contenders.isEmpty && found.locks?.map(\.path) == ["/p/a", "/p/" + name])
            withExtendedLifetime(grants) {}
        }
    }

    @Test("A parent does not say that nobody holds if a node below it cannot be read")
    func unreadable() async throws {
        try await withTool { tool, client in
            try await client.ensurePath("/locks")
            try await client.create(
                "/locks/secret", [], acl: [ACL(.create, for: Identity(scheme: "world", id: "anyone"))])
            let result = await tool.run("inspect", "/locks")
            #expect(result.status == 0 && !result.output.contains("nobody holds"))
            #expect(try await report(tool, "/locks").locksComplete == false)
        }
    }
}
