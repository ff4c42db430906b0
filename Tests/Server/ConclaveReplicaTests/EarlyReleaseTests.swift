import ConclaveConsensus
import ConclaveCore
import ConclaveStorage
import ConclaveTree
import ConclaveWire
import Testing

@testable import ConclaveReplica

@Suite("Announcing the release of a lock before its commit")
struct EarlyReleaseTests {
    /// Three voters and an observer, a holder with the node `/a`, and a waiter. The leader's lease is running.
    private struct Scene {
        typealias Client = (id: ConnectionID, server: ServerID)

        static let servers: [ServerID] = [1, 2, 3, 4]
        static let watches: [ClientRequest] = [.watchEarly(path: "/a-released"), .watchEarly(path: "/a")]
        static let announced = [
            WatcherEvent(type: 0x101, path: "/a-released"), WatcherEvent(type: 0x102, path: "/a"),
        ]
        static let committed = [WatcherEvent(type: 1, path: "/a-released"), WatcherEvent(type: 2, path: "/a")]

        var ring: ReplicaRing
        let leader: ServerID
        let holder: Client
        let waiter: Client
        private var xid: Int32 = 0

        init(holder holderRole: ServingRole = .leader, waiter waiterRole: ServingRole = .follower) throws {
            var (ring, leader, _) = try ReplicaRing.beating(observers: 1)
            let holderServer = try #require(Self.servers.first { ring.role($0) == holderRole })
            let waiterServer = try #require(Self.servers.last { ring.role($0) == waiterRole })
            holder = (try ring.greet(holderServer, .new()).0, holderServer)
            waiter = (try ring.greet(waiterServer, .new()).0, waiterServer)
            let other = try ring.greet(leader, .new()).0
            ring.advance(milliseconds: 20)
            for id in [holder.id, waiter.id] { _ = try ring.welcome(id) }
            ring.send(.sync(path: .root), xid: 1, on: other, at: leader)
            (self.ring, self.leader) = (ring, leader)
            send([.create("/a", flags: 1), .create("/value")], by: holder)
            self.ring.advance(milliseconds: 20)
        }

        static func release(data: [UInt8] = EarlyRelease.receiptData, acl: [ACL] = .open, of node: NodePath = "/a")
            -> ClientRequest
        {
            .multi([
                .create("/a-released", data, flags: 1, acl: acl), .delete(path: "/a-released", version: -1),
                .delete(path: node, version: -1),
            ])
        }

        mutating func send(_ requests: [ClientRequest], by client: Client) {
            xid += 10
            ring.send(requests, from: xid, on: client.id, at: client.server)
        }

        mutating func stopDisks() { for server in Self.servers { ring.stopDisk(server) } }
        mutating func resumeDisks() { for server in Self.servers { ring.resumeDisk(server) } }
        mutating func events() throws -> [WatcherEvent] { try ring.events(waiter.id).map(\.event) }

        var applied: Zxid { ring.nodes[Int(waiter.server.rawValue) - 1].tree.lastProcessed }
    }

    @Test(
        "A voter announces a release while no disk has it, also to a later watch, and does not repeat it at the commit",
        arguments: [ServingRole.leader, .follower], [false, true])
    func announces(role: ServingRole, watchesLater: Bool) throws {
        for holder in [ServingRole.leader, .follower, .observer] {
            var scene = try Scene(holder: holder, waiter: role)
            scene.stopDisks()
            if !watchesLater { scene.send(Scene.watches, by: scene.waiter) }
            scene.send([Scene.release()], by: scene.holder)
            if watchesLater { scene.send(Scene.watches, by: scene.waiter) }
            let events = try scene.ring.events(scene.waiter.id)
            #expect(events.map(\.event) == Scene.announced && events.allSatisfy { $0.zxid == scene.applied })
            #expect(scene.ring.nodes.allSatisfy { $0.tree.find("/a") != nil })
            scene.resumeDisks()
            #expect(try scene.events() == [])
            #expect(scene.ring.nodes.allSatisfy { $0.tree.find("/a") == nil })
        }
    }

    @Test("Ordinary watches on the waiter's connection get the committed events, and nothing earlier")
    func ordinaryWatches() throws {
        var scene = try Scene()
        scene.send(
            Scene.watches + [.exists(path: "/a", watch: true), .getChildren(path: .root, watch: true)], by: scene.waiter
        )
        scene.stopDisks()
        scene.send([Scene.release()], by: scene.holder)
        #expect(try scene.events() == Scene.announced)
        scene.resumeDisks()
        #expect(try scene.events() == [WatcherEvent(type: 4, path: .root), WatcherEvent(type: 2, path: "/a")])
    }

    @Test(
        "A release is announced only when the waiter's server has applied the holder's earlier write",
        arguments: [ServingRole.leader, .follower], [ServingRole.leader, .follower])
    func behindOwnWrite(holder: ServingRole, waiter: ServingRole) throws {
        var scene = try Scene(holder: holder, waiter: waiter)
        scene.send(Scene.watches, by: scene.waiter)
        scene.stopDisks()
        let before = scene.applied
        scene.send([.setData(path: "/value", data: [1], version: -1)], by: scene.holder)
        scene.send([Scene.release()], by: scene.holder)
        #expect(try scene.events() == [])
        for server in Scene.servers { scene.ring.stepDisk(server) }
        let events = try scene.ring.events(scene.waiter.id)
        #expect(events.map(\.event) == Scene.announced && events.allSatisfy { $0.zxid == before.successor })
    }

    @Test("A release waits for its commit if it does not ask for an announcement, or if the waiter is at an observer")
    func committedOnly() throws {
        for (data, role) in [([], ServingRole.follower), (EarlyRelease.receiptData, .observer)] {
            var scene = try Scene(waiter: role)
            scene.send(Scene.watches, by: scene.waiter)
            scene.stopDisks()
            scene.send([Scene.release(data: data)], by: scene.holder)
            #expect(try scene.events() == [])
            scene.resumeDisks()
            #expect(try scene.events() == Scene.committed)
        }
    }

    @Test("A leader that is cut off announces no release after its lease has ended")
    func afterLease() throws {
        var scene = try Scene(waiter: .leader)
        scene.send(Scene.watches, by: scene.waiter)
        scene.ring.silence(scene.leader)
        scene.ring.advance(milliseconds: 20)
        scene.send([Scene.release()], by: scene.holder)
        #expect(try scene.events() == [])
        scene.ring.endSilence()
        #expect(try scene.events() == Scene.committed)
    }

    @Test("A release that the leader refuses is not announced")
    func refused() throws {
        var scene = try Scene()
        scene.send(Scene.watches + [.watchEarly(path: "/missing")], by: scene.waiter)
        scene.send([Scene.release(of: "/missing")], by: scene.holder)
        #expect(try scene.events() == [])
    }

    @Test("A waiter that may not read the receipt gets no announcement, but still learns of the committed deletion")
    func unreadable() throws {
        var scene = try Scene()
        scene.send(Scene.watches, by: scene.waiter)
        scene.stopDisks()
        let secret = [ACL(.all, for: Identity(scheme: "digest", id: "u:h"))]
        scene.send([Scene.release(acl: secret)], by: scene.holder)
        #expect(try scene.events() == [])
        scene.resumeDisks()
        #expect(try scene.events().last == Scene.committed.last)
    }

    @Test("Removing the data watches of a path removes an early watch too")
    func removal() throws {
        var scene = try Scene()
        scene.send([.watchEarly(path: "/a"), .removeWatches(path: "/a", type: 2)], by: scene.waiter)
        scene.send([Scene.release()], by: scene.holder)
        #expect(try scene.events() == [])
    }
}
