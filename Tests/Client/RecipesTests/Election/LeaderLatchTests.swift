import ConclaveClient
import ConclaveCore
import ConclaveSystem
import TestFixtures
import TestLanes
import Testing
import VirtualTime

@testable import Recipes

/// Curator's `LeaderLatch` stalls for ever if the first event of its predecessor is no deletion.
/// `Tests/Interop/run elections` makes the same calls beside the real one.
@Suite("Elections shared with Curator's LeaderLatch", .virtual)
struct LeaderLatchTests {
    /// Joins as a latch does, and returns the latch's node and its one watch.
    private static func joinAsLatch(_ live: Live, behind predecessor: String) async throws -> (
        path: String, watch: Watch
    ) {
        let client = try await live.connect()
        let node = try await client.createProtected(live.path + "/latch-", mode: .ephemeralSequential)
        return (node.path, try await client.watchData(at: predecessor).change)
    }

    /// The children that Curator lists as participants although they are no candidates.
    private static func phantoms(_ live: Live, _ client: ZooKeeperClient) async throws -> [String] {
        try await live.names(with: client).filter { ContenderName($0)?.isCandidate != true }
    }

    @Test("A leader's new identity keeps its term, token and sequencer, and wakes a Curator LeaderLatch behind it")
    func announce() async throws {
        try await Live.run { live in
            let client = try await live.connect()
            let election = MasterElection(client, at: live.path, identity: "old")
            let term = try await election.campaign()
            let (sequencer, latch) = (term.sequencer, try await Self.joinAsLatch(live, behind: term.path))
            let next = try await HandOverTests.candidate(live, "next")
            try await Live.waitUntil(3, contendAt: live.path, with: client)
            var leaders = election.leaders.makeAsyncIterator()
            for identity in ["new", "newer"] {
                try await term.announce(identity)
                for seen in [try await election.leader(), try await leaders.next() ?? nil] {
                    #expect(seen?.identity == identity && seen?.token == term.token)
                }
            }
            #expect(try await latch.watch.fired().kind == .deleted)
            try await client.transaction(sequencer.checks(using: client))
            try await term.guarded([])
            #expect(term.isLeading)
            #expect(try await Self.phantoms(live, client) == [])

            try await client.delete(latch.path)
            await term.resign()
            #expect(try await next.value.token > term.token)
            #expect(try await Self.phantoms(live, client) == [])
        }
    }

    @Test("A leader that has replaced its node in an announcement still notices when the node is deleted")
    func removalAfterAnnouncement() async throws {
        try await Live.run { live in
            let client = try await live.connect()
            let term = try await MasterElection(client, at: live.path).campaign()
            _ = try await Self.joinAsLatch(live, behind: term.path)
            try await term.announce("new")
            try await client.delete(term.path)
            #expect(try await term.lost() == .nodeRemoved)
        }
    }

    @Test("A LeaderLatch that joins between an announcement's listing and its write still sees a deletion event")
    func latchJoinsLate() async throws {
        try await Live.run { live in
            let term = try await MasterElection(live.connect(), at: live.path).campaign()
            let watch = Shared<Watch?>(nil)
            let afterListing = StepTrigger(at: 3) {
                // If the latch cannot join, the expectation below fails.
                let latch = try? await Self.joinAsLatch(live, behind: term.path)
                watch.change { $0 = latch?.watch }
            }
            try await afterListing.observe { try await term.announce("new") }
            #expect(try await watch.value?.fired().kind == .deleted)
        }
    }

    @Test("Without a LeaderLatch, an announcement keeps the leader's node and adds no other", arguments: [0, 1])
    func withoutLatch(others: Int) async throws {
        try await Live.run { live in
            let client = try await live.connect()
            let term = try await MasterElection(client, at: live.path).campaign()
            if others > 0 { _ = try await HandOverTests.candidate(live, "next") }
            try await Live.waitUntil(1 + others, contendAt: live.path, with: client)
            try await term.announce("new")
            #expect(try await client.exists(term.path)?.czxid == term.token.zxid)
            #expect(try await live.names(with: client).count == 1 + others)
            await term.resign()
        }
    }

    @Test(
        "A hand-over wakes the LeaderLatch behind the chosen candidate with a deletion event", arguments: [false, true])
    func handOver(isCandidateLatch: Bool) async throws {
        try await Live.run { live in
            let client = try await live.connect()
            let election = MasterElection(client, at: live.path)
            let term = try await election.campaign()
            let chosen = isCandidateLatch ? nil : try await HandOverTests.candidate(live, "chosen")
            if isCandidateLatch { _ = try await Self.joinAsLatch(live, behind: term.path) }
            try await Live.waitUntil(2, contendAt: live.path, with: client)
            let candidate = try await election.candidates()[1]
            let latch = try await Self.joinAsLatch(live, behind: candidate.path)
            let isTaken = try await term.handOver(to: candidate, within: .seconds(isCandidateLatch ? 0.1 : 60))
            #expect(isTaken != isCandidateLatch && term.isLeading == isCandidateLatch)
            #expect(try await latch.watch.fired().kind == .deleted)
            if let chosen { #expect(try await chosen.value.token > term.token) }
            #expect(try await Self.phantoms(live, client) == (isTaken ? [HandOver.recordName] : []))
        }
    }

    @Test("A LeaderLatch that lost its node in a failed hand-over still sees a deletion event after an announcement")
    func latchWithoutNode() async throws {
        try await Live.run { live in
            let client = try await live.connect()
            let election = MasterElection(client, at: live.path)
            let term = try await election.campaign()
            let first = try await Self.joinAsLatch(live, behind: term.path)
            let second = try await Self.joinAsLatch(live, behind: first.path)
            #expect(try await !term.handOver(to: election.candidates()[1], within: .milliseconds(50)))
            try await client.delete(second.path)
            try await term.announce("new")
            #expect(try await first.watch.fired().kind == .deleted)
        }
    }

    @Test("A hand-over finds a candidate that has rejoined with a new node since it was listed")
    func movedCandidate() async throws {
        try await Live.run { live in
            let client = try await live.connect()
            let election = MasterElection(client, at: live.path)
            let term = try await election.campaign()
            let chosen = try await HandOverTests.candidate(live, "chosen")
            try await Live.waitUntil(2, contendAt: live.path, with: client)
            let listed = try await election.candidates()[1]
            try await client.delete(listed.path)
            try await Live.waitUntil(2, contendAt: live.path, with: client)
            #expect(try await term.handOver(to: listed, within: .seconds(60)))
            #expect(try await chosen.value.token > term.token)
        }
    }

    @Test("A revocation request that would stall a LeaderLatch is skipped with a warning")
    func revocation() async throws {
        try await Live.run { live in
            let recorder = ClientRecorder()
            let client = try await live.connect(options: recorder.options)
            let term = try await MasterElection(client, at: live.path).campaign()
            let latch = try await Self.joinAsLatch(live, behind: term.path)
            let contenders = Contenders(client, at: live.path)
            #expect(try await !contenders.requestRevocation(of: contenders.list()[0]))
            await term.resign()
            #expect(try await latch.watch.fired().kind == .deleted)
            #expect(recorder.recipes.values.count { $0.level == .warning } == 1)
        }
    }

    @Test("A hand-over past a LeaderLatch keeps the waiting candidates, and the last of them deletes the record")
    func handOverPastLatch() async throws {
        try await Live.run { live in
            let client = try await live.connect()
            let election = MasterElection(client, at: live.path)
            let term = try await election.campaign()
            let latch = try await Self.joinAsLatch(live, behind: term.path)
            let passed = try await HandOverTests.candidate(live, "passed")
            try await Live.waitUntil(3, contendAt: live.path, with: client)
            let chosen = try await HandOverTests.candidate(live, "chosen")
            try await Live.waitUntil(4, contendAt: live.path, with: client)
            let before = try await election.candidates()
            #expect(try await term.handOver(to: before[3], within: .seconds(60)))
            let second = try await chosen.value
            #expect(try await latch.watch.fired().kind == .deleted)
            #expect(try await election.candidates().map(\.path) == [second.path, latch.path, before[2].path])

            // A candidate renews its term if its node is older than the record.
            #expect(try await client.exists(live.path + "/handed-over")?.mzxid == second.token.zxid)
            try await client.delete(latch.path)
            await second.resign()
            #expect(try await passed.value.token > second.token)
            #expect(try await Self.phantoms(live, client) == [])
        }
    }

    @Test("A hand-over to the only waiting candidate leaves no hand-over record")
    func handOverPastNobody() async throws {
        try await Live.run { live in
            let client = try await live.connect()
            let election = MasterElection(client, at: live.path)
            let term = try await election.campaign()
            let chosen = try await HandOverTests.candidate(live, "chosen")
            try await Live.waitUntil(2, contendAt: live.path, with: client)
            #expect(try await term.handOver(to: election.candidates()[1], within: .seconds(60)))
            #expect(try await chosen.value.token > term.token)
            #expect(try await Self.phantoms(live, client) == [])
        }
    }

    @Test("The leader after an announcement adds no child while a LeaderLatch waits, and has a lower token than it")
    func latchBehindNextLeader() async throws {
        try await Live.run { live in
            let client = try await live.connect()
            let election = MasterElection(client, at: live.path)
            let term = try await election.campaign()
            let first = try await Self.joinAsLatch(live, behind: term.path)
            let next = try await HandOverTests.candidate(live, "next")
            try await Live.waitUntil(3, contendAt: live.path, with: client)
            let last = try await Self.joinAsLatch(live, behind: election.candidates()[2].path)
            try await term.announce("new")
            await term.resign()
            try await client.delete(first.path)
            let second = try await next.value
            let waiting = try #require(try await client.exists(last.path))
            #expect(term.token < second.token && second.token < FencingToken(waiting.czxid))
            #expect(try await Self.phantoms(live, client) == [])
        }
    }

    @Test(
        "An announcement stores its token in the record if the election's node holds other data or is not writable",
        arguments: [false, true])
    func occupiedParent(isWritable: Bool) async throws {
        try await Live.run { live in
            let client = try await live.connect()
            let data = Array((isWritable ? "10.0.0.7" : "").utf8)
            let withoutWrite = [ACL([.read, .create, .delete, .admin], for: .anyone)]
            try await client.create(live.path, data, acl: isWritable ? .clientDefault : withoutWrite)
            let election = MasterElection(client, at: live.path)
            let term = try await election.campaign()
            let latch = try await Self.joinAsLatch(live, behind: term.path)
            let next = try await HandOverTests.candidate(live, "next")
            try await Live.waitUntil(3, contendAt: live.path, with: client)
            try await term.announce("new")
            #expect(try await latch.watch.fired().kind == .deleted)
            #expect(try await client.data(at: live.path).bytes == data)
            // A hand-over that is not taken must leave the note in place.
            #expect(try await !term.handOver(to: election.candidates()[1], within: .milliseconds(20)))
            let seen = try await election.leader()
            #expect(seen?.identity == "new" && seen?.token == term.token && term.isLeading)

            let recreation = FencingToken(try #require(try await client.exists(term.path)).czxid)
            try await client.deleteIfPresent(latch.path)
            await term.resign()
            #expect(try await next.value.token > recreation)
            #expect(try await Self.phantoms(live, client) == [])
        }
    }

    @Test("An observer finds the token that a leader of release a745ac62 has stored in the hand-over record")
    func earlierNote() async throws {
        try await Live.run { live in
            let client = try await live.connect()
            try await client.create(live.path, [])
            let leader = try await client.createProtected(live.path + "/latch-", mode: .ephemeralSequential).path
            try await client.setData(at: leader, to: [])
            try await client.create(live.path + "/handed-over", Array("\(NodeName(ofNodeAt: leader).text) 1".utf8))
            #expect(try await MasterElection(client, at: live.path).leader()?.token.rawValue == 1)
        }
    }
}
