import ConclaveConsensus
import ConclaveCore
import ConclaveReplica
import ConclaveStorage
import ConclaveWire
import Testing

/// Leaders that fail without closing their connections. A tick has 2 s, and syncLimit is 5 ticks.
struct HungLeaderTests {
    enum Fault: CaseIterable { case hangs, isDeaf, isMute, diskStands }

    private func strike(_ fault: Fault, _ leader: ServerID, _ ring: inout ReplicaRing) throws {
        guard fault == .diskStands else {
            return ring.silence(leader, hears: fault == .isMute, isHeard: fault == .isDeaf)
        }
        let (client, _) = try ring.greet(leader, .new(timeout: 40_000))
        ring.stopDisk(leader)
        ring.create(1...1, on: client, at: leader)
    }

    @Test(
        "A hung leader is replaced within a second, its sessions survive, and it follows once it recovers",
        arguments: Fault.allCases, [3, 5])
    func replaced(_ fault: Fault, _ count: Int) throws {
        var (ring, leader, followers) = try ReplicaRing.beating(count)
        let session = try #require(try ring.greet(leader, .new(timeout: 4_000)).1)
        try strike(fault, leader, &ring)
        ring.advance(milliseconds: 950)
        let next = try #require(ring.leader)
        #expect(next != leader)
        var request = ConnectRequest.new(timeout: 4_000)
        (request.session, request.password) = (session.session, session.password)
        let (client, _) = try ring.greet(followers[0], request)
        ring.advance(milliseconds: 10)
        ring.create(2...2, on: client, at: followers[0])
        #expect(ring.shows(2, at: followers[1]))
        ring.endSilence()
        ring.resumeDisk(leader)
        ring.advance(milliseconds: 3_000)
        #expect(ring.leader == next && ring.shows(2, at: leader))
    }

    @Test("A leader that repeatedly hangs for 600 ms is not replaced", arguments: Fault.allCases)
    func stutters(_ fault: Fault) throws {
        var (ring, leader, _) = try ReplicaRing.beating()
        let roles = ring.roles
        for _ in 0..<8 {
            try strike(fault, leader, &ring)
            ring.advance(milliseconds: 600)
            ring.endSilence()
            ring.resumeDisk(leader)
            ring.advance(milliseconds: 13)
        }
        #expect(ring.roles == roles)
    }

    @Test("No server changes its role when the whole machine pauses or all disks stall together")
    func allAlike() throws {
        var (ring, leader, followers) = try ReplicaRing.beating { $0.diskBacklogBytes = 16 << 10 }
        let roles = ring.roles
        ring.silence(leader)
        ring.freeze(milliseconds: 5_000)
        ring.advance(milliseconds: 50)
        ring.endSilence()
        let (client, _) = try ring.greet(leader, .new(timeout: 40_000))
        for id in followers { ring.stopDisk(id) }
        ring.create(1...20, on: client, at: leader)
        #expect(followers.allSatisfy(ring.isPaused))
        ring.stopDisk(leader)
        ring.create(21...21, on: client, at: leader)
        ring.advance(milliseconds: 5_000)
        #expect(ring.roles == roles)
    }

    /// The servers come to their next beat only after each of these times, of which some wait this share for a
    /// processor.
    private func starve(_ ids: [ServerID], _ gaps: [Int64], percent: Int64 = 99, _ ring: inout ReplicaRing) {
        for gap in gaps {
            ring.freeze(milliseconds: gap)
            for id in ids { ring.processorWaits[id, default: 0] += gap * percent / 100 }
            ring.advance(milliseconds: 0)
        }
    }

    @Test("A leader that gets just enough processor time for its heartbeats steps down")
    func starved() throws {
        var (ring, leader, followers) = try ReplicaRing.beating()
        starve([leader], [220, 220, 220, 220], &ring)
        ring.advance(milliseconds: 100)
        #expect(followers.contains(try #require(ring.leader)) && ring.hasSaid(leader, "processor"))
    }

    @Test("A leader does not step down for heavy work, a busy machine, or a few waits for a processor")
    func notStarved() throws {
        var (ring, leader, _) = try ReplicaRing.beating()
        let (roles, many) = (ring.roles, [Int64](repeating: 300, count: 20))
        for (gaps, percent) in [(many, Int64(0)), (many, 90), ([250, 250], 100), ([5_000], 100)] {
            starve([leader], gaps, percent: percent, &ring)
            ring.advance(milliseconds: 300)
        }
        #expect(ring.roles == roles)
    }

    @Test("The leader stays when all servers are equally starved of processor time")
    func allStarved() throws {
        var (ring, _, _) = try ReplicaRing.beating()
        starve(ring.ids, .init(repeating: 200, count: 100), &ring)
        #expect(ring.serving == ring.ids && ring.nodes.allSatisfy { $0.currentEpoch == 1 })
    }

    @Test("Repeated bursts that starve the current leader of processor time cause only one change of leader")
    func bursts() throws {
        var (ring, _, _) = try ReplicaRing.beating()
        for _ in 0..<5 {
            starve([try #require(ring.leader)], [220, 220, 220, 220], &ring)
            ring.advance(milliseconds: 5_000)
        }
        #expect(ring.serving == ring.ids && ring.nodes.allSatisfy { $0.currentEpoch == 2 })
    }

    @Test("An idle leader answers a ping without waiting for its next heartbeat")
    func idlePing() throws {
        var (ring, leader, _) = try ReplicaRing.beating()
        let (client, _) = try ring.greet(leader, .new())
        ring.advance(milliseconds: 30)
        ring.send(.ping, xid: ReservedXid.ping, on: client, at: leader)
        #expect(try ring.reply(client)?.xid == ReservedXid.ping)
    }

    @Test("A leader that is needed for the quorum does not step down when its last follower is silent for 5 s")
    func needed() throws {
        var (ring, leader, followers) = try ReplicaRing.beating()
        ring.cut(followers[0])
        ring.silence(followers[1], hears: true)
        ring.advance(milliseconds: 5_000)
        #expect(ring.role(leader) == .leader)
    }

    @Test("Followers do not abandon a silent leader before syncLimit if that leader has heartbeats turned off")
    func withoutHeartbeats() throws {
        var (ring, leader, followers) = try ReplicaRing.beating { if $0.myID == 3 { $0.leaderTimeoutMilliseconds = 0 } }
        try #require(leader == 3)
        ring.silence(leader)
        ring.advance(milliseconds: 8_000)
        #expect(followers.allSatisfy(ring.isLearning))
    }

    @Test(
        "A client that connects during an election is served if the election ends soon, and is closed otherwise",
        arguments: [true, false])
    func waitingClient(ends: Bool) throws {
        var (ring, leader, followers) = try ReplicaRing.beating()
        ring.silence(followers[1])
        ring.cut(leader)
        let (client, answer) = try ring.greet(followers[0], .new())
        ring.advance(milliseconds: 50)
        #expect(answer == nil && ring.closed[client] == nil)
        if ends { ring.endSilence() }
        ring.advance(milliseconds: 150)
        let isServed = try ring.welcome(client) != nil
        #expect(isServed == ends && (ring.closed[client] == nil) == ends)
    }
}
