import ConclaveConsensus
import ConclaveCore
import ConclaveReplica
import ConclaveStorage
import ConclaveWire
import Testing

/// Servers of an ensemble whose disks stand still. A tick has 2 s, syncLimit is 5 ticks, and 16 KiB may wait for a
/// disk: with 1,000 bytes of data and what is counted beside them five transactions.
struct SlowDiskTests {
    private static func ring(observers: Int = 0) throws -> (ring: ReplicaRing, leader: ServerID) {
        var ring = try ReplicaRing(
            3 + observers, apart: false, observers: observers, ensemble: { $0.diskBacklogBytes = 16 << 10 })
        ring.advance(milliseconds: 1_000)
        let leader = ServerID(rawValue: Int64(try #require(ring.nodes.firstIndex { $0.servingRole == .leader })) + 1)
        return (ring, leader)
    }

    private static func client(_ id: ServerID, _ ring: inout ReplicaRing) throws -> ConnectionID {
        let (connection, answer) = try ring.greet(id, .new(timeout: 40_000))
        #expect(answer != nil)
        return connection
    }

    private static func waiting(_ ring: ReplicaRing, _ id: ServerID) -> Int {
        ring.nodes[Int(id.rawValue) - 1].backlogBytes
    }

    @Test(
        "A learner with a full disk backlog stops reading from its leader, and catches up when the disk resumes",
        arguments: [0, 1])
    func learner(observers: Int) throws {
        var (ring, leader) = try Self.ring(observers: observers)
        let slow = observers == 1 ? ServerID(rawValue: 4) : try #require([1, 2, 3].first { $0 != leader })
        let client = try Self.client(leader, &ring)
        ring.stopDisk(slow)
        ring.create(1...5, on: client, at: leader)
        #expect(!ring.isPaused(slow))
        ring.create(6...6, on: client, at: leader)
        #expect(ring.isPaused(slow))
        let most = Self.waiting(ring, slow)
        ring.create(7...40, on: client, at: leader)
        #expect(Self.waiting(ring, slow) == most && most < 20 << 10)
        // It shows what it has heard to be committed.
        #expect(ring.shows(40, at: leader) && ring.shows(5, at: slow) && !ring.shows(7, at: slow))
        // The learner has read nothing from its leader meanwhile, but must not conclude that the leader is dead.
        ring.advance(milliseconds: 8_000)
        ring.resumeDisk(slow)
        #expect(!ring.isPaused(slow) && ring.shows(40, at: slow))
        ring.advance(milliseconds: 8_000)
        #expect(ring.isLearning(slow) && ring.role(leader) == .leader)
    }

    @Test("A server applies and answers a committed write even if its own disk has not stored the write yet")
    func shown() throws {
        var (ring, leader) = try Self.ring()
        let others = [1, 2, 3].filter { $0 != leader }
        let client = try Self.client(others[0], &ring)
        for slow in [others[0], leader] {
            ring.stopDisk(slow)
            let name = ring.shows(1, at: leader) ? 2 : 1
            ring.create(name...name, on: client, at: others[0])
            #expect(try ring.reply(client)?.error == .ok)
            for id in [1, 2, 3] as [ServerID] { #expect(ring.shows(name, at: id)) }
            #expect(Self.waiting(ring, slow) > 0)
            ring.resumeDisk(slow)
        }
        // Without a quorum of disks nothing is committed, and nobody shows it.
        ring.stopDisk(others[0])
        ring.stopDisk(others[1])
        ring.create(3...3, on: client, at: others[0])
        for id in [1, 2, 3] as [ServerID] { #expect(!ring.shows(3, at: id)) }
        ring.resumeDisk(others[1])
        for id in [1, 2, 3] as [ServerID] { #expect(ring.shows(3, at: id)) }
    }

    @Test("A server that lost a visible write in a crash refuses clients that saw it, until it has caught up")
    func lostEnd() throws {
        var ring = try ReplicaRing(3, apart: false, configure: { $0.readOnlyMode = true })
        ring.advance(milliseconds: 1_000)
        #expect(ring.role(3) == .leader)
        let client = try Self.client(2, &ring)
        ring.stopDisk(1)
        ring.create(1...1, on: client, at: 2)
        let seen = try #require(try ring.reply(client)).zxid
        #expect(ring.shows(1, at: 1))
        ring.cut(1)
        try ring.crash(1)
        ring.advance(milliseconds: 5_000)
        #expect(ring.role(1) == .readOnly && !ring.shows(1, at: 1))
        #expect(try ring.greet(1, .new(lastZxidSeen: seen, readOnly: true)).1 == nil)
        ring.heal()
        ring.advance(milliseconds: 70_000)
        #expect(ring.role(1) == .follower && ring.shows(1, at: 1))
        #expect(try ring.greet(1, .new(lastZxidSeen: seen)).1 != nil)
    }

    @Test("A learner whose disk stalls for syncLimit stops serving, and rejoins when the disk resumes")
    func learnerLeaves() throws {
        var (ring, leader) = try Self.ring(observers: 1)
        let client = try Self.client(leader, &ring)
        let lost = try Self.client(4, &ring)
        ring.stopDisk(4)
        ring.create(1...20, on: client, at: leader)
        ring.advance(milliseconds: 9_999)
        #expect(ring.role(4) == .observer)
        ring.advance(milliseconds: 2)
        #expect(ring.role(4) == .none)
        ring.advance(milliseconds: 800)
        #expect(ring.closed[lost] == .notServing)
        ring.create(21...30, on: client, at: leader)
        ring.advance(milliseconds: 60_000)
        #expect(ring.role(4) == .none)
        ring.resumeDisk(4)
        ring.advance(milliseconds: 1_000)
        #expect(ring.role(4) == .observer && ring.shows(30, at: 4))
    }

    @Test("A leader with a full disk backlog proposes no more writes until its disk resumes")
    func leaderWaits() throws {
        var (ring, leader) = try Self.ring()
        let other = try #require([1, 2, 3].first { $0 != leader })
        let client = try Self.client(other, &ring)
        ring.stopDisk(leader)
        ring.create(1...40, on: client, at: other)
        // The others are a quorum, and commit what is proposed.
        #expect(ring.shows(6, at: other) && !ring.shows(7, at: other))
        #expect(Self.waiting(ring, leader) < 20 << 10)
        ring.resumeDisk(leader)
        #expect(ring.shows(40, at: other) && ring.shows(40, at: leader))
    }

    @Test("A leader whose disk stalls for syncLimit is replaced, even if it has the highest server id")
    func leaderLeaves() throws {
        var (ring, leader) = try Self.ring()
        #expect(leader == 3)
        ring.stopDisk(leader)
        let client = try Self.client(1, &ring)
        ring.create(1...40, on: client, at: 1)
        ring.advance(milliseconds: 12_000)
        #expect(ring.role(leader) == .none && ring.role(1).hasQuorum && ring.role(2).hasQuorum)
        let next = try Self.client(1, &ring)
        ring.create(41...60, on: next, at: 1)
        #expect(ring.shows(60, at: 1) && ring.shows(60, at: 2))
        ring.resumeDisk(leader)
        ring.advance(milliseconds: 1_000)
        #expect(ring.role(leader) == .follower && ring.shows(60, at: leader))
    }

    @Test("An elected server whose disk is stalled gives way to another leader, and follows when its disk resumes")
    func electedInVain() throws {
        var ring = try ReplicaRing(5, apart: false)
        ring.advance(milliseconds: 1_000)
        #expect(ring.role(5) == .leader)
        let client = try Self.client(1, &ring)
        ring.stopDisk(4)
        ring.create(1...3, on: client, at: 1)
        // At this moment nobody can know that the disk will go on standing still: 4 has the highest number left.
        ring.cut(5)
        ring.advance(milliseconds: 700)
        #expect(ring.nodes.allSatisfy { $0.servingRole != .leader || $0.options.myID == 5 })
        ring.advance(milliseconds: 4_000)
        #expect(ring.role(3) == .leader && ring.role(1) == .follower && ring.role(4) == .none)
        ring.resumeDisk(4)
        ring.advance(milliseconds: 1_000)
        #expect(ring.role(4) == .follower && ring.shows(3, at: 4))
    }

    @Test("A leader that is needed for the quorum stays the leader while its disk is stalled")
    func indispensable() throws {
        var (ring, leader) = try Self.ring()
        let other = try #require([1, 2, 3].first { $0 != leader })
        ring.cut(try #require([1, 2, 3].first { $0 != leader && $0 != other }))
        let client = try Self.client(other, &ring)
        ring.stopDisk(leader)
        ring.create(1...3, on: client, at: other)
        #expect(!ring.shows(1, at: other))
        ring.advance(milliseconds: 30_000)
        #expect(ring.role(leader) == .leader)
        ring.resumeDisk(leader)
        #expect(ring.shows(3, at: other))
    }
}
