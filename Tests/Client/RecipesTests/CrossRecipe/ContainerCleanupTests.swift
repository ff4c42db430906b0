import ConclaveClient
import ConclaveCore
import TestLanes
import Testing
import VirtualTime

@testable import Recipes

@Suite("Stored state and the removal of empty containers", .virtual)
struct ContainerCleanupTests {
    /// A recipe that keeps state in the node `/state`.
    enum Keeper: CaseIterable, Sendable {
        case configuration, expectedVersion, history, set, seed, update, counter, ids, keptIDs, blocks, limit

        func write(_ client: ZooKeeperClient, at path: String = "/state") async throws {
            switch self {
            case .configuration: try await SharedConfiguration<String>(client, at: path).publish("7")
            case .expectedVersion:
                try await SharedConfiguration<String>(client, at: path).publish("7", expecting: .version(0))
            case .history:
                try await SharedConfiguration<String>(client, at: path, options: .init(historyLimit: 2)).publish("7")
            case .set: try await ConfigurationSet(client, at: path).update { try $0.set("key", to: "7") }
            case .seed: #expect(try await SharedValue<Int64>(client, at: path).seed(7))
            case .update: try await SharedValue<Int64>(client, at: path).update { $0 == nil ? 7 : -1 }
            case .counter: try await SharedCounter(client, at: path).add(7)
            case .ids: _ = try await SequentialIDs(client, at: path).next()
            case .keptIDs: _ = try await SequentialIDs(client, at: path, form: .sequentialNodes(kept: true)).next()
            case .blocks: _ = try await SequentialIDs(client, at: path, form: .blocks(of: 7)).next()
            case .limit: try await DistributedSemaphore(client, at: "/s", limitAt: path, initially: 1).setLimit(7)
            }
        }
    }

    @Test(
        "State that is first written to a lock's parent survives the removal of empty containers",
        arguments: Keeper.allCases)
    func aboveALock(keeper: Keeper) async throws {
        try await SweepingServer.run { server in
            let written = try await DistributedLock(server.other, at: "/state/lock").withLock { _ in
                try await keeper.write(server.client)
                return try await server.client.data(at: "/state")
            }
            try await server.untilSwept()
            #expect(try await server.client.exists("/state/lock") == nil)
            let found = try await server.client.data(at: "/state")
            #expect(found.stat.czxid == written.stat.czxid && found.bytes == written.bytes)
        }
    }

    @Test("A value whose node was replaced by a container survives container cleanup after the next publication")
    func inAnotherNode() async throws {
        try await SweepingServer.run { server in
            let configuration = SharedConfiguration<String>(server.client, at: "/state")
            try await configuration.publish("6")
            try await server.other.delete("/state")
            try await server.other.create("/state", [], mode: .container)
            try await configuration.publish("7")
            try await DistributedLock(server.other, at: "/state").withLock { _ in }
            try await server.untilSwept()
            #expect(try await server.client.data(at: "/state").bytes == Array("7".utf8))
        }
    }

    @Test(
        "State that is written at the root of a chroot survives the removal of empty containers",
        arguments: Keeper.allCases)
    func atAChroot(keeper: Keeper) async throws {
        try await SweepingServer.run { server in
            try await DistributedLock(server.other, at: "/state/lock").withLock { _ in
                try await withZooKeeperClient(connectedTo: server.connectString + "/state") {
                    try await keeper.write($0, at: "/")
                }
            }
            try await server.untilSwept()
            #expect(try await server.client.exists("/state") != nil)
        }
    }

    @Test("A semaphore's limit that is stored at the semaphore's own path survives the removal of empty containers")
    func limitAboveItsQueue() async throws {
        try await SweepingServer.run { server in
            try await DistributedSemaphore(server.client, at: "/state", limitAt: "/state", initially: 3).withLease {
                _ in
            }
            try await server.untilSwept()
            let other = DistributedSemaphore(server.other, at: "/state", limitAt: "/state", initially: 1)
            #expect(try await other.currentLimit() == 3)
        }
    }

    @Test(
        "State written to a new container survives the container cleanup after a first child has come and gone",
        arguments: Keeper.allCases.filter { $0 != .seed && $0 != .update })
    func inAnUnusedContainer(keeper: Keeper) async throws {
        try await SweepingServer.run { server in
            let made = try await server.other.create("/state", [], mode: .container).stat
            try await keeper.write(server.client)
            try await DistributedLock(server.other, at: "/state/lock").withLock { _ in }
            try await server.untilSwept()
            #expect(try await server.client.exists("/state")?.czxid == made.czxid)
        }
    }

    @Test(
        "State survives container cleanup even if the session had written the path before it became a container",
        arguments: [Keeper.configuration, .counter, .ids, .limit])
    func madeAnew(keeper: Keeper) async throws {
        try await SweepingServer.run { server in
            try await keeper.write(server.client)
            await server.client.cleaner.waitUntilIdle()
            try await server.other.deleteSubtree("/state")
            try await DistributedLock(server.other, at: "/state/lock").withLock { _ in
                try await keeper.write(server.client)
            }
            try await server.untilSwept()
            #expect(try await server.client.exists("/state") != nil)
        }
    }

    @Test("A counter that an earlier release stored in a container survives container cleanup after the next write")
    func earlierRelease() async throws {
        try await SweepingServer.run { server in
            let counter = SharedCounter(server.client, at: "/state")
            try await DistributedLock(server.other, at: "/state/lock").withLock { _ in
                try await server.other.setData(at: "/state", to: CounterBlock.encode(5))
                try await counter.add(2)
            }
            try await server.untilSwept()
            #expect(try await counter.get() == 7)
        }
    }

    @Test("Nodes that never had a child get no pin child, and locks on many keys leave no nodes behind")
    func nothingLeft() async throws {
        try await SweepingServer.run { server in
            for client in [server.client, server.other, server.client] {
                try await SharedConfiguration<String>(client, at: "/value").publish("x")
                try await SharedCounter(client, at: "/counter").add(1)
                _ = try await SequentialIDs(client, at: "/ids").next()
                try await DistributedLock(client, at: "/simple", order: .firstCome).withLock { _ in }
                await client.cleaner.waitUntilIdle()
            }
            for path in ["/value", "/counter", "/ids", "/simple"] {
                #expect(try await server.client.children(of: path).names == [], "\(path)")
            }
            for key in 0..<50 { try await DistributedLock(server.client, at: "/stock/\(key)/lock").withLock { _ in } }
            try await server.untilGone("/stock")
        }
    }

    @Test("Caches hide the pin child, and a lock at a pinned path can still be acquired")
    func pinIsInvisible() async throws {
        try await SweepingServer.run { server in
            try await DistributedLock(server.other, at: "/state").withLock { _ in
                try await Keeper.configuration.write(server.client)
            }
            try await server.client.create("/state/child")
            #expect(try await server.client.children(of: "/state").names == ["_pin", "child"])
            let (children, subtree) = (
                ChildrenCache(server.client, at: "/state"), SubtreeCache(server.client, at: "/state")
            )
            try await children.ready()
            try await subtree.ready()
            #expect(children.nodes.map(\.path) == ["/state/child"])
            #expect(subtree.nodes.map(\.path) == ["/state", "/state/child"])
            #expect(try await DistributedLock(server.client, at: "/state").tryWithLock { _ in true } == true)
        }
    }

    @Test("The node of a first-come lock above another lock survives container cleanup and keeps its version")
    func firstComeAboveALock() async throws {
        try await SweepingServer.run { server in
            try await DistributedLock(server.other, at: "/state/inner").withLock { _ in
                try await DistributedLock(server.client, at: "/state", order: .firstCome).withLock { _ in }
            }
            try await server.untilSwept()
            #expect(try await server.client.exists("/state")?.version == 1)
        }
    }

    @Test("The node of a first-come lock in an unused container survives container cleanup and keeps its version")
    func firstComeInAnUnusedContainer() async throws {
        try await SweepingServer.run { server in
            try await server.other.create("/state", [], mode: .container)
            try await DistributedLock(server.client, at: "/state", order: .firstCome).withLock { _ in }
            try await server.untilSwept()
            #expect(try await server.client.exists("/state")?.version == 1)
        }
    }

    @Test("A gate refuses a path that holds a lock's container or a counter, and leaves the counter intact")
    func gate() async throws {
        try await SweepingServer.run { server in
            let gate = Gate(server.client, at: "/state")
            let refusal = ZooKeeperError(.dataInconsistency, path: "/state")
            try await DistributedLock(server.other, at: "/state").withLock { _ in
                _ = await #expect(throws: refusal) { try await gate.close() }
            }
            try await server.untilGone("/state")
            try await Keeper.counter.write(server.client)
            await #expect(throws: refusal) { try await gate.close() }
            await #expect(throws: refusal) { try await gate.open() }
            #expect(try await SharedCounter(server.client, at: "/state").get() == 7)
        }
    }

    @Test(
        "A client with only read and write permission can store state in an empty node that an operator created",
        arguments: [Keeper.configuration, .counter, .blocks, .limit])
    func withoutPermissionToCreate(keeper: Keeper) async throws {
        try await SweepingServer.run { server in
            try await server.other.create("/state", [], acl: [ACL([.read, .write], for: .anyone)])
            try await keeper.write(server.client)
            #expect(try await server.client.exists("/state")?.version == 1)
        }
    }
}
