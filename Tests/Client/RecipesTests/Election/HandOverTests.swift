import ConclaveClient
import ConclaveCore
import ConclaveSystem
import TestLanes
import Testing
import VirtualTime

@testable import Recipes

@Suite("Hand-over of leadership", .virtual)
struct HandOverTests {
    /// A candidacy in a task of its own.
    static func candidate(_ live: Live, _ name: String) async throws -> Task<LeadershipTerm, any Error> {
        let election = MasterElection(try await live.connect(), at: live.path, identity: name)
        return startTask { try await election.campaign() }
    }

    @Test("A hand-over makes the chosen candidate lead ahead of the others, and tokens grow with every term")
    func handOver() async throws {
        try await Live.run { live in
            let client = try await live.connect()
            let election = MasterElection(client, at: live.path, identity: "a")
            let first = try await election.campaign()
            var waiting: [Task<LeadershipTerm, any Error>] = []
            for name in ["b", "c", "d"] {
                waiting.append(try await Self.candidate(live, name))
                try await Live.waitUntil(waiting.count + 1, contendAt: live.path, with: client)
            }
            let chosen = try #require(try await election.candidates().first { $0.identity == "d" })
            #expect(try await first.handOver(to: chosen, within: .seconds(60)))
            #expect(!first.isLeading && first.loss == nil)
            let second = try await waiting[2].value
            #expect(second.token > first.token)
            #expect(try await election.candidates().map(\.identity) == ["d", "b", "c"])
            // One that comes after the hand-over, and two that came before it.
            let late = try await Self.candidate(live, "e")
            try await Live.waitUntil(4, contendAt: live.path, with: client)
            var tokens = [first.token, second.token]
            await second.resign()
            for next in [waiting[0], waiting[1], late] {
                let term = try await next.value
                #expect(try await term.guarded([]).isEmpty)
                #expect(try await term.sequencer.isValid(using: client))
                tokens.append(term.token)
                await term.resign()
            }
            #expect(zip(tokens, tokens.dropFirst()).allSatisfy { $0 < $1 })
            // A later leader that took no part in the hand-over removes its nodes.
            let last = try await election.campaign()
            #expect(last.token > tokens[4])
            await election.waitUntilClean()
            await last.resign()
            #expect(try await live.names(with: client).isEmpty)
        }
    }

    @Test("A hand-over to a candidate that has left or does not respond fails, and the leader keeps leading")
    func notTaken() async throws {
        try await Live.run { live in
            let client = try await live.connect()
            let other = try await live.connect()
            let election = MasterElection(client, at: live.path)
            let term = try await election.campaign()
            // A node that looks like a candidate's and is nobody's, and one of another library.
            let deaf = try await other.createProtected(live.path + "/latch-", mode: .ephemeralSequential)
            let list = try await election.candidates()
            #expect(list.map(\.path) == [term.path, deaf.path])
            #expect(try await !term.handOver(to: list[1], within: .milliseconds(20)))
            #expect(term.isLeading)
            try await other.delete(deaf.path)
            #expect(try await !term.handOver(to: list[1]))
            #expect(term.isLeading)
            _ = await #expect(throws: ZooKeeperError.self) { try await term.handOver(to: list[0]) }
            await term.resign()
            _ = await #expect(throws: ZooKeeperError.self) { try await term.handOver(to: list[1]) }
        }
    }

    @Test("A leader can hand over to another candidate of the same client")
    func sameClient() async throws {
        try await Live.run { live in
            let client = try await live.connect()
            let election = MasterElection(client, at: live.path)
            let term = try await election.campaign()
            let other = startTask { try await MasterElection(client, at: live.path).campaign() }
            try await Live.waitUntil(2, contendAt: live.path, with: client)
            let isTaken = try await term.handOver(to: try await election.candidates()[1], within: .seconds(60))
            try #require(isTaken)
            let next = try await other.value
            #expect(next.isLeading && next.token > term.token && term.loss == nil)
            await next.resign()
        }
    }

    @Test("A candidate accepts a hand-over offer that arrives between its listing and its watches")
    func offerUnseen() async throws {
        try await Live.run { live in
            let client = try await live.connect()
            let other = try await live.connect()
            let election = MasterElection(client, at: live.path)
            let term = try await election.campaign()
            let handing = Shared<Task<Bool, any Error>?>(nil)
            let offering: @Sendable (String) async -> Void = { step in
                guard step.hasPrefix("answer getChildren"), handing.value == nil else { return }
                await ClientStep.$observer.withValue(nil) {
                    let task = startTask {
                        try await term.handOver(to: try await election.candidates()[1], within: .seconds(60))
                    }
                    handing.change { $0 = task }
                    var names: [String]? = []
                    while let seen = names, !seen.contains(where: HandOver.isOffer) {
                        names = try? await client.children(of: live.path).names
                    }
                }
            }
            let next = try await ClientStep.$observer.withValue(offering) {
                try await MasterElection(other, at: live.path).campaign()
            }
            let task = try #require(handing.value)
            #expect(try await task.value)
            #expect(next.isLeading && next.token > term.token && term.loss == nil)
            await next.resign()
        }
    }
}
