import ConclaveClient
import ConclaveCore
import ConclaveSystem
import TestLanes
import Testing
import VirtualTime

@testable import Recipes

@Suite("Master election", .virtual)
struct MasterElectionTests {
    @Test("The first candidate leads, and the second leads with a higher token after the first resigns", .alsoOnSockets)
    func succession() async throws {
        try await Live.run { live in
            let first = MasterElection(try await live.connect(), at: live.path, identity: "one")
            let second = MasterElection(try await live.connect(), at: live.path, identity: "two")
            #expect(try await first.leader() == nil)
            let term = try await first.campaign()
            #expect(term.isLeading)
            #expect(try await second.leader()?.identity == "one")
            #expect(try await second.tryCampaign() == nil)
            try await term.announce("one, port 80")
            #expect(try await second.leader()?.identity == "one, port 80")
            await term.resign()
            let next = try await second.campaign()
            #expect(next.token > term.token)
            #expect(!term.isLeading)
            #expect(try await first.candidates().map(\.identity) == ["two"])
            await next.resign()
        }
    }

    @Test("run() throws when its session expires; the successor leads, and campaigns again if its node is deleted")
    func failover() async throws {
        try await Live.run { live in
            let leader = try await live.connect()
            let led = OneShot<FencingToken>()
            let doomed = startTask {
                try await MasterElection(leader, at: live.path).run { term in
                    led.fire(term.token)
                    try await OneShot<Void>().wait()
                    return .stop
                }
            }
            let old = try await led.wait()
            let terms = Shared<[FencingToken]>([])
            let successor = startTask { [other = try await live.connect()] in
                try await MasterElection(other, at: live.path).run { term in
                    let count = terms.change { terms in
                        terms.append(term.token)
                        return terms.count
                    }
                    guard count < 3 else { return .stop }
                    // The first two terms are lost because somebody removes the node.
                    try await other.delete(term.path)
                    try await OneShot<Void>().wait()
                    return .stop
                }
            }
            try await Live.expire(leader)
            try await successor.value
            let seen = terms.value
            #expect(seen.count == 3)
            #expect(([old] + seen) == ([old] + seen).sorted())
            await Live.poke(leader)
            await #expect(throws: ZooKeeperError.self) { try await doomed.value }
        }
    }

    @Test("MasterElection.run() leads again on competeAgain, and ends with the error that its body throws")
    func runAgain() async throws {
        struct Failure: Error {}
        try await Live.run { live in
            let election = MasterElection(try await live.connect(), at: live.path)
            let count = Shared(0)
            await #expect(throws: Failure.self) {
                try await election.run { _ in
                    if count.change({ count in
                        count += 1; return count
                    }) == 3 {
                        throw Failure()
                    }
                    return .competeAgain
                }
            }
            #expect(count.value == 3)
            #expect(try await election.candidates().isEmpty)
        }
    }

    @Test("The roles stream yields candidate, leader, deposed and candidate again, and leaving it ends the candidacy")
    func roles() async throws {
        try await Live.run { live in
            let client = try await live.connect()
            let election = MasterElection(client, at: live.path)
            var seen: [String] = []
            for try await role in election.roles {
                switch role {
                case .candidate: seen.append("candidate")
                case .leader(let term):
                    seen.append("leader")
                    try await client.delete(term.path)
                case .deposed(let loss): seen.append("deposed \(loss == .nodeRemoved)")
                }
                if seen.count == 5 { break }
            }
            #expect(seen == ["candidate", "leader", "deposed true", "candidate", "leader"])
            await election.waitUntilClean()
            #expect(try await election.candidates().isEmpty)
        }
    }

    @Test("Cancelling the iteration over an election's roles resigns the leadership")
    func rolesCancelled() async throws {
        try await Live.run { live in
            let election = MasterElection(try await live.connect(), at: live.path)
            let leading = OneShot<Void>()
            let iteration = startTask {
                for try await role in election.roles { if case .leader = role { leading.fire(()) } }
            }
            try await leading.wait()
            iteration.cancel()
            try await iteration.value
            await election.waitUntilClean()
            #expect(try await election.candidates().isEmpty)
        }
    }

    @Test("The leaders stream reports no leader, the new leader, its announcement and its resignation")
    func leaders() async throws {
        try await Live.run { live in
            let election = MasterElection(try await live.connect(), at: live.path, identity: "a")
            let follower = MasterElection(try await live.connect(), at: live.path)
            var iterator = follower.leaders.makeAsyncIterator()
            #expect(try await iterator.next() == .some(nil))
            let term = try await election.campaign()
            #expect(try await iterator.next()??.identity == "a")
            try await term.announce("b")
            #expect(try await iterator.next()??.identity == "b")
            await term.resign()
            #expect(try await iterator.next() == .some(nil))
        }
    }

    @Test("A first-come election has one leader, shows it to observers, and elects a waiter when it resigns")
    func simple() async throws {
        try await Live.run { live in
            let client = try await live.connect()
            let election = MasterElection(client, at: live.path, order: .firstCome, identity: "one")
            var leaders = election.leaders.makeAsyncIterator()
            #expect(try await leaders.next() == .some(.none))
            let term = try await election.campaign()
            #expect(try await leaders.next()??.identity == "one")
            #expect(try await election.tryCampaign() == nil)
            #expect(try await election.candidates().map(\.token) == [term.token])
            try await term.announce("uno")
            #expect(try await leaders.next()??.identity == "uno")
            let other = MasterElection(try await live.connect(), at: live.path, order: .firstCome, identity: "two")
            let waiting = startTask { try await other.campaign() }
            await term.resign()
            let next = try await waiting.value
            #expect(next.token > term.token)
            await next.resign()
            #expect(try await election.leader() == nil)
        }
    }
}
