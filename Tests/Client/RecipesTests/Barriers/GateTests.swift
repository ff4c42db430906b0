import ConclaveClient
import ConclaveCore
import TestLanes
import Testing
import VirtualTime

@testable import Recipes

@Suite("Gates", .virtual)
struct GateTests {
    @Test(
        "A gate blocks callers until it is opened, or until the session that closed it temporarily ends", .alsoOnSockets
    )
    func gate() async throws {
        try await Live.run { live in
            let client = try await live.connect()
            let gate = Gate(client, at: live.path + "/gates/a")
            try await gate.pass()
            try await gate.close(identity: "migration")
            try await gate.close()
            #expect(try await !gate.isOpen())
            await #expect(throws: ZooKeeperError(.deadlineExceeded, path: live.path + "/gates/a")) {
                try await gate.pass(timeout: .milliseconds(20))
            }
            let passing = (0..<5).map { _ in startTask { try await gate.pass() } }
            try await gate.open()
            for task in passing { try await task.value }
            try await gate.open()
            let other = try await live.connect()
            try await Gate(other, at: live.path + "/gates/a").close(whileSessionLasts: true)
            #expect(try await !gate.isOpen())
            await other.close()
            try await gate.pass()
        }
    }

    @Test(
        "Closing a gate throws if its present closing could end sooner than the call asks", arguments: [false, true],
        [false, true])
    func shorterClosing(isTemporary: Bool, isSameSession: Bool) async throws {
        try await Live.run { live in
            let first = try await live.connect()
            try await Gate(first, at: live.path).close(whileSessionLasts: true)
            let gate = Gate(isSameSession ? first : try await live.connect(), at: live.path)
            if isTemporary, isSameSession { return try await gate.close(whileSessionLasts: true) }
            await #expect(throws: ZooKeeperError(.nodeExists, path: live.path)) {
                try await gate.close(whileSessionLasts: isTemporary)
            }
        }
    }

    @Test("An opening whose reply is lost does not undo another client's next closing")
    func openedOnce() async throws {
        try await Live.run { live in
            let (relay, other) = (try Relay(), Gate(try await live.connect(), at: live.path))
            defer { relay.stop() }
            let (gate, hasDeleted) = (
                Gate(try await live.connect(to: relay.connectString), at: live.path), Shared(false)
            )
            try await other.close()
            try await ClientStep.$observer.withValue({ step in
                guard step.contains("delete"), !hasDeleted.value else { return }
                if step.hasPrefix("send") { return relay.loseNextAnswer() }
                hasDeleted.change { $0 = true }
                await #expect(throws: Never.self) { try await other.close() }
            }) { try await gate.open() }
            #expect(try await !other.isOpen() && hasDeleted.value)
        }
    }

    private static let otherRecipes: [(String, @Sendable (ZooKeeperClient, String) async throws -> Void)] = [
        ("a setting", { try await SharedConfiguration<Bool>($0, at: $1).publish(true) }),
        ("an address with a port", { try await SharedConfiguration<String>($0, at: $1).publish("10.0.0.7:5432") }),
        ("a version number", { try await SharedConfiguration<String>($0, at: $1).publish("1.2.3.400") }),
        ("a shared value", { _ = try await SharedValue<Int32>($0, at: $1).seed(1) }),
        (
            "a drained queue",
            {
                try await DistributedQueue<String>($0, at: $1).put("a")
                _ = try await DistributedQueue<String>($0, at: $1).take()
            }
        ),
    ]

    @Test("Neither closing nor opening a gate accepts the node of another recipe", arguments: otherRecipes.indices)
    func otherRecipe(index: Int) async throws {
        try await Live.run { live in
            let (client, path, (name, use)) = (try await live.connect(), live.path + "/n", Self.otherRecipes[index])
            try await use(client, path)
            let (gate, refusal) = (Gate(client, at: path), ZooKeeperError(.dataInconsistency, path: path))
            await #expect(throws: refusal, "\(name)") { try await gate.close() }
            await #expect(throws: refusal, "\(name)") { try await gate.open() }
            #expect(try await client.exists(path) != nil, "\(name)")
        }
    }

    @Test(
        "A gate that kazoo, Curator or an earlier release has closed can be closed again and opened",
        arguments: [nil, "", "10.0.0.7", "0:0:0:0:0:0:0:1", "fe80:0:0:0:1c2d:3e4f:5a6b:7c8d%eth0"])
    func otherLibrary(data: String?) async throws {
        try await Live.run { live in
            let client = try await live.connect()
            try await client.create(live.path, data.map { Array($0.utf8) })
            let gate = Gate(client, at: live.path)
            try await gate.close()
            try await gate.open()
            #expect(try await gate.isOpen())
        }
    }

    @Test("A gate opens whatever its identity is, and although its node has had a child", arguments: ["", "{}", "a:1"])
    func marked(identity: String) async throws {
        try await Live.run { live in
            let client = try await live.connect()
            let gate = Gate(client, at: live.path)
            try await gate.close(identity: identity)
            try await client.delete(try await client.create(live.path + "/child").path)
            try await gate.open()
            #expect(try await gate.isOpen())
        }
    }

    @Test("A client that may not read a node does not delete it as a gate")
    func unreadable() async throws {
        try await Live.run { live in
            let client = try await live.connect()
            try await client.create(live.path, [1], acl: [ACL([.admin], for: .anyone)])
            await #expect(throws: ZooKeeperError(.noAuth, path: live.path)) {
                try await Gate(client, at: live.path).open()
            }
            try await client.setACL(of: live.path, to: .open)
        }
    }
}
