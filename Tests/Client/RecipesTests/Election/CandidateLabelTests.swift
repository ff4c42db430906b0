import ConclaveClient
import ConclaveCore
import RecipeLayouts
import TestLanes
import Testing
import VirtualTime

@testable import Recipes

@Suite("The host and process in a candidate's name", .virtual)
struct CandidateLabelTests {
    private static let id = AttemptID(high: 1, low: 2)

    private static func process(at path: String) -> String {
        String(decoding: CandidateLabel.process(in: ArraySlice(NodeName(ofNodeAt: path).text.utf8)), as: UTF8.self)
    }

    @Test(
        "A name with any host in it is a candidate's, and keeps its id and its sequence number",
        arguments: [
            ("web-3.shop:4711", "web-3.shop:4711"), ("a-latch-0000000001:7", "a-latch-0000000001:7"),
            ("Zoë's Mac/2\n:7", "Zo__s_Mac_2_:7"),
        ])
    func names(process: String, shown: String) throws {
        let text = "_c_\(Self.id.marked.text)-\(CandidateLabel.text(for: process))latch-0000000042"
        let name = try #require(ContenderName(text))
        #expect(name.isCandidate && name.sequence == 42 && AttemptID.text(in: text) == Self.id.marked.text)
        #expect(Self.process(at: "/e/" + text) == shown)
    }

    @Test(
        "No process is read from the name of a lease, of another library's candidate or of one with an identity",
        arguments: ["_c_\(id.marked.text)-3-lease-", "_c_\(id.text)-x-latch-", "_c_\(id.marked.text)-latch-", "latch-"])
    func otherNames(prefix: String) { #expect(Self.process(at: "/e/\(prefix)0000000001").isEmpty) }

    @Test("Candidates without an identity keep their empty data and their process through a hand-over and a renewal")
    func handOver() async throws {
        try await Live.run { live in
            let client = try await live.connect()
            let (election, own) = (MasterElection(client, at: live.path), client.runtime.processIdentity)
            let first = try await HandOverTests.candidate(live, "a").value
            var waiting: [Task<LeadershipTerm, any Error>] = []
            for count in 2...3 {
                waiting.append(try await HandOverTests.candidate(live, ""))
                try await Live.waitUntil(count, contendAt: live.path, with: client)
            }
            let candidates = try await election.candidates()
            #expect(candidates.map(\.identity) == ["a", "", ""])
            #expect(candidates.map { Self.process(at: $0.path) } == ["", own, own])

            #expect(try await first.handOver(to: candidates[2], within: .seconds(60)))
            for next in waiting.reversed() {
                let term = try await next.value
                try await client.sync()
                let leader = try #require(try await election.leader())
                #expect(leader.identity.isEmpty && leader.token == term.token && Self.process(at: leader.path) == own)
                #expect(!candidates.map(\.path).contains(leader.path))
                await term.resign()
            }
        }
    }
}
