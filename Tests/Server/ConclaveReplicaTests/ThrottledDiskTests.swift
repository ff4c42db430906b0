import ConclaveConsensus
import ConclaveCore
import ConclaveReplica
import ConclaveSimulator
import ConclaveStorage
import TestLanes
import Testing

/// Disks that are slow on all servers. Where each sync takes a second, the seconds count the syncs in series.
@Suite(.aside) struct ThrottledDiskTests {
    /// Advances until a condition holds, and returns the whole seconds that this took.
    private func seconds(_ ring: inout ReplicaRing, until isDone: (inout ReplicaRing) throws -> Bool) rethrows -> Int {
        var steps = 0
        while try !isDone(&ring), steps < 600 {
            ring.advance(milliseconds: 50)
            steps += 1
        }
        return steps / 20
    }

    /// The creation of a session is a write.
    private func syncsOfWrite(at server: ServerID, _ ring: inout ReplicaRing) throws -> Int {
        let (connection, _) = try ring.greet(server, .new())
        return try seconds(&ring) { try $0.welcome(connection) != nil }
    }

    @Test("A write waits for only one disk sync, even if it begins a new log file")
    func write() throws {
        var (ring, leader, followers) = try ReplicaRing.beating()
        ring.syncMilliseconds = { _ in 1_000 }
        for server in [leader] + followers {
            #expect(try syncsOfWrite(at: server, &ring) == 1)
            ring.advance(milliseconds: 5_000)
        }
    }

    @Test(
        "The first write after a failover waits for four disk syncs, or five if the followers have restarted",
        arguments: [3, 5], [false, true])
    func failover(servers: Int, restartsFollowers: Bool) throws {
        var (ring, leader, followers) = try ReplicaRing.beating(servers)
        try ring.write(1...3)
        for follower in followers {
            if restartsFollowers { try ring.crash(follower) }
            ring.advance(milliseconds: 1_500)
        }
        ring.syncMilliseconds = { _ in 1_000 }
        ring.cut(leader)
        let untilServing = seconds(&ring) { ring in followers.allSatisfy { ring.role($0).hasQuorum } }
        #expect(try untilServing + syncsOfWrite(at: followers[0], &ring) == (restartsFollowers ? 5 : 4))
        #expect(ring.nodes.map(\.currentEpoch).max() == 2)
    }

    @Test(
        "A leader steps down only if the disks of a quorum are much faster than its own",
        arguments: [
            ([1_600, 800, 800], false), ([1_200, 200, 200], false), ([3_000, 1, 2_000], false),
            ([1_000, 50, 50], true),
            ([9_000, 500, 500], true),
        ] as [([Int64], Bool)])
    func comparison(milliseconds: [Int64], stepsDown: Bool) throws {
        var (ring, leader, followers) = try ReplicaRing.beating()
        let (client, _) = try ring.greet(leader, .new(timeout: 40_000))
        ring.advance(milliseconds: 2_000)
        let times = Dictionary(uniqueKeysWithValues: zip([leader] + followers, milliseconds))
        ring.syncMilliseconds = { times[$0] ?? 0 }
        for name in 1...20 {
            ring.create(name...name, on: client, at: leader)
            ring.advance(milliseconds: 400)
        }
        #expect(ring.leader != nil && (ring.leader != leader) == stepsDown)
    }

    @Test("A leader whose disk stalls is replaced within a second, even if all disks were slow long before")
    func fading() throws {
        var (ring, leader, followers) = try ReplicaRing.beating()
        ring.syncMilliseconds = { _ in 1_500 }
        let (client, _) = try ring.greet(leader, .new(timeout: 40_000))
        ring.syncMilliseconds = { _ in 0 }
        ring.advance(milliseconds: 25_000)
        ring.stopDisk(leader)
        ring.create(1...1, on: client, at: leader)
        ring.advance(milliseconds: 950)
        #expect(followers.contains(try #require(ring.leader)))
    }

    @Test("An elected server waits for followers whose disks are still busy with their logs", arguments: [3, 5])
    func busyFollowers(servers: Int) throws {
        var (ring, leader, followers) = try ReplicaRing.beating(servers)
        let (client, _) = try ring.greet(leader, .new(timeout: 40_000))
        ring.advance(milliseconds: 2_000)
        ring.syncMilliseconds = { [followers] in $0 == followers.last ? 100 : 3_000 }
        ring.create(1...2, on: client, at: leader)
        ring.cut(leader)
        #expect(seconds(&ring) { ring in followers.allSatisfy { ring.role($0).hasQuorum } } == 3 * (2 + 3))
        #expect(ring.leader == followers.last && ring.nodes.map(\.currentEpoch).max() == 2)
    }
}
