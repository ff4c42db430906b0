import ConclaveClient
import ConclaveCore
import ConclaveSystem
import TestLanes
import Testing
import VirtualTime

@testable import Recipes

@Suite("Agreements", .virtual)
struct AgreementTests {
    /// Notes its steps.
    private struct Party: AgreementParticipant {
        let steps = Shared<[String]>([])
        var during: @Sendable (String) async throws -> Void = { _ in }

        func canCommit(_ change: ProposedChange<String>) async throws { try await step("can") }
        func prepare(_ change: ProposedChange<String>) async throws { try await step("prepare") }
        func commit(_ change: ProposedChange<String>) async throws { try await step("commit " + change.value) }
        func abort(_ change: ProposedChange<String>) async throws { try await step("abort") }

        private func step(_ name: String) async throws {
            steps.change { $0.append(name) }
            try await during(name)
        }

        /// Serves until its client is closed, at the latest.
        @discardableResult
        func serve(as name: String, _ client: ZooKeeperClient, _ path: String, concurrency: Int = 64) -> Task<
            Void, any Error
        > {
            startTask {
                try await Agreement<String>(client, at: path).participate(
                    as: name, self, concurrency: concurrency, retries: .init(firstPause: .milliseconds(1)))
            }
        }
    }

    private static let long = Duration.seconds(600)
    private static let all = ["can", "prepare", "commit x"]

    @Test(
        "All participants commit although one commit fails at first, and a repeated proposal runs no step again",
        .alsoOnSockets)
    func commit() async throws {
        try await Live.run { live in
            let once = OneShot<Void>()
            let (a, b) = (Party(), Party { if $0 == "commit x", once.fire(()) { throw InvalidConfiguration("busy") } })
            a.serve(as: "a", try await live.connect(), live.path)
            b.serve(as: "b", try await live.connect(), live.path)
            let side = Agreement<String>(try await live.connect(), at: live.path)
            for names in [["a", "b"], ["b", "a", "a"]] {
                #expect(try await side.propose("x", id: "1", to: names, timeout: Self.long) == .committed)
                try await side.waitUntilCarriedOut("1")
            }
            #expect(a.steps.value == Self.all && b.steps.value == Self.all + ["commit x"])
            #expect(try await side.abort("1") == .committed)
            await #expect(throws: ZooKeeperError(.nodeExists, path: live.path + "/changes/1")) {
                try await side.propose("y", id: "1", to: ["a", "b"])
            }
        }
    }

    @Test("A change aborts and names a participant that is stuck in an earlier commit, until an operator frees it")
    func stuck() async throws {
        try await Live.run { live in
            let party = Party { if $0 == "commit bad" { throw InvalidConfiguration("never") } }
            party.serve(as: "a", try await live.connect(), live.path, concurrency: 1)
            let side = Agreement<String>(try await live.connect(), at: live.path)
            #expect(try await side.propose("bad", id: "1", to: ["a"], timeout: Self.long) == .committed)
            let reason = "a did not answer within 20 ms; a has not finished the commit of 1"
            #expect(
                try await side.propose("x", id: "2", to: ["a"], timeout: .milliseconds(20)) == .aborted(reason: reason))
            await #expect(throws: ZooKeeperError(.notEmpty, path: live.path + "/changes/1")) {
                try await side.forget("1")
            }
            try await side.forget(participant: "a", in: "1")
            #expect(try await side.propose("x", id: "3", to: ["a"], timeout: Self.long) == .committed)
            #expect(try await side.status(of: "1")?.decision == .committed)
        }
    }

    @Test("A participant skips a queued change from which an operator has removed it")
    func forgottenWhileWaiting() async throws {
        try await Live.run { live in
            let side = Agreement<String>(try await live.connect(), at: live.path)
            let first = Party { if $0.hasPrefix("commit") { try await OneShot<Void>().wait() } }
                .serve(as: "a", try await live.connect(), live.path)
            for id in ["1", "2", "3"] { _ = try await side.propose(id, id: id, to: ["a"], timeout: Self.long) }
            first.cancel()
            _ = await first.result
            let party = Party { if $0 == "commit 1" { try await side.forget(participant: "a", in: "2") } }
            party.serve(as: "a", try await live.connect(), live.path, concurrency: 1)
            try await side.waitUntilCarriedOut("3")
            #expect(party.steps.value == ["commit 1", "commit 3"])
        }
    }

    @Test("Forgetting an absent participant aborts its open change, and only then can the change's id be reused")
    func forget() async throws {
        try await Live.run { live in
            let side = Agreement<String>(try await live.connect(), at: live.path)
            let proposal = startTask { try await side.propose("x", id: "1", to: ["typo"], timeout: Self.long) }
            try await until { try await side.status(of: "1") != nil }
            await #expect(throws: ZooKeeperError(.notEmpty, path: live.path + "/changes/1")) {
                try await side.forget("1")
            }
            try await side.forget(participant: "typo")
            #expect(try await proposal.value == .aborted(reason: "typo was forgotten"))
            #expect(try await side.unfinished() == [])
            try await side.forget("1")
            Party().serve(as: "a", try await live.connect(), live.path)
            #expect(try await side.propose("x", id: "1", to: ["a"], timeout: Self.long) == .committed)
        }
    }

    @Test("A step that exceeds its time limit aborts the change, which completes although the abort step would fail")
    func timeLimit() async throws {
        try await Live.run { live in
            let hung = OneShot<Void>()
            let party = Party {
                if $0 == "abort" { throw InvalidConfiguration("never") }
                if hung.fire(()) { try await OneShot<Void>().wait() }
            }
            let side = Agreement<String>(try await live.connect(), at: live.path)
            startTask {
                try await side.participate(as: "a", party, identity: "host-7", timeLimit: .seconds(1), concurrency: 1)
            }
            let first = try await side.propose("x", id: "1", to: ["a"], timeout: Self.long)
            #expect(first == .aborted(reason: "a cannot commit: exceeded its time limit of 1 s"))
            try await side.waitUntilCarriedOut("1")
            #expect(try await side.processes(of: "a").map(\.identity) == ["host-7"])
        }
    }

    @Test(
        "When one participant refuses a change, the other's running step is cancelled and both abort",
        arguments: ["can", "prepare"])
    func refusal(_ step: String) async throws {
        try await Live.run { live in
            let began = OneShot<Void>()
            let slow = Party { if $0 == step, began.fire(()) { try await OneShot<Void>().wait() } }
            let unwilling = Party {
                guard $0 == step else { return }
                try await began.wait()
                throw InvalidConfiguration("sold out")
            }
            slow.serve(as: "a", try await live.connect(), live.path)
            unwilling.serve(as: "b", try await live.connect(), live.path)
            let side = Agreement<String>(try await live.connect(), at: live.path)
            let decision = try await side.propose("x", id: "1", to: ["a", "b"], timeout: Self.long)
            #expect(decision == .aborted(reason: "b cannot \(step == "can" ? "commit" : "prepare"): sold out"))
            try await side.waitUntilCarriedOut("1")
            for party in [slow, unwilling] { #expect(party.steps.value.suffix(2) == [step, "abort"]) }
        }
    }

    @Test("An absent participant is named in the abort and aborts when it returns; a late vote is not recorded")
    func absence() async throws {
        try await Live.run { live in
            let client = try await live.connect()
            let side = Agreement<String>(client, at: live.path)
            let decision = try await side.propose("x", id: "1", to: ["a"], timeout: .milliseconds(5))
            #expect(decision == .aborted(reason: "a did not answer within 5 ms"))
            #expect(try await side.status(of: "1")?.waitingFor == ["a"])

            async let second = side.propose("x", id: "2", to: ["a"], timeout: Self.long)
            while try await side.unfinished() != ["1", "2"] {}
            let ballot = Ballot(AgreementNodes(path: live.path, history: 1, acl: .open), "2", client)
            let open = try await ballot.read()
            _ = try await side.abort("2", reason: "no")
            try await DistributedLock(client, at: live.path + "/l").withLock {
                try await ballot.vote(in: open, as: "a", $0.hold)
            }
            #expect(try await ballot.read().stat.numChildren == 0)
            #expect(try await second == .aborted(reason: "no"))

            let party = Party()
            party.serve(as: "a", client, live.path)
            for id in ["1", "2"] { try await side.waitUntilCarriedOut(id) }
            #expect(party.steps.value == ["abort", "abort"])
        }
    }

    @Test("A participant that crashes at any step and restarts reaches the same outcome as the other participant")
    func deaths() async throws {
        try await Live.run { live in
            let steady = try await live.connect()
            var outcomes: Set<String> = []
            for step in 0...70 {
                let (path, a) = (live.path + "/\(step)", Party())
                let (side, doomed) = (Agreement<String>(steady, at: path), try await live.connect())
                // Step 0 is no request: it dies while it prepares.
                let b = Party { if step == 0, $0 == "prepare" { await doomed.close() } }
                a.serve(as: "a", steady, path)
                let trigger = StepTrigger(at: step) { await doomed.close() }
                let first = await trigger.observe { b.serve(as: "b", doomed, path) }
                startTask { if case .failure = await first.result { b.serve(as: "b", steady, path) } }
                let decision = try await side.propose("x", id: "1", to: ["a", "b"], timeout: Self.long)
                try await side.waitUntilCarriedOut("1")
                let end = decision == .committed ? "commit x" : "abort"
                for party in [a, b] {
                    #expect(Set(party.steps.value).subtracting(["can", "prepare"]) == [end], "step \(step)")
                }
                outcomes.insert(end)
                guard trigger.hasFired else { break }
            }
            #expect(outcomes.count == 2)
        }
    }

    @Test("Twenty concurrent changes commit on three participants of concurrency 1, with 12 to 16 transactions each")
    func many() async throws {
        try await Live.run { live in
            let (client, names, writes) = (try await live.connect(), ["a", "b", "c"], Shared(0))
            let side = Agreement<String>(client, at: live.path)
            let count: @Sendable (String) async -> Void = {
                if $0.hasPrefix("send transaction") { writes.change { $0 += 1 } }
            }
            try await ClientStep.$observer.withValue(count) {
                for name in names { Party().serve(as: name, try await live.connect(), live.path, concurrency: 1) }
                for round in [0..<1, 1..<21] {
                    writes.change { $0 = 0 }
                    try await withThrowingDiscardingTaskGroup { group in
                        for id in round {
                            group.addTask {
                                _ = try await side.propose("x", id: "\(id)", to: names, timeout: Self.long)
                                let decision = try await side.waitUntilCarriedOut("\(id)")
                                #expect(decision == .committed)
                            }
                        }
                    }
                }
            }
            #expect((20 * 12...20 * 16).contains(writes.value))
        }
    }

    @Test("A participant refuses a change that it cannot decode, and an orphaned inbox entry does not block it")
    func damage() async throws {
        try await Live.run { live in
            let (client, party) = (try await live.connect(), Party())
            try await client.ensurePath(live.path + "/inboxes/a/orphan")
            party.serve(as: "a", client, live.path, concurrency: 1)
            let side = Agreement<[UInt8]>(client, at: live.path)
            let decision = try await side.propose([0xFF], id: "1", to: ["a"], timeout: Self.long)
            #expect(decision == .aborted(reason: "a cannot commit: the change is not of the type that it expects"))
            try await side.waitUntilCarriedOut("1")
            #expect(try await side.unfinished() == ["orphan"] && party.steps.value.isEmpty)
        }
    }

    @Test("A proposal may have 100 participants; more, none, an invalid name or an invalid id is refused")
    func limits() async throws {
        try await Live.run { live in
            let side = Agreement<String>(try await live.connect(), at: live.path)
            let hundred = (1...100).map { "p\($0)" }
            for (id, names) in [("1", []), ("1", hundred + ["x"]), ("a/b", ["a"]), ("1", [".."]), ("", ["a"])] {
                await #expect(throws: ZooKeeperError(.badArguments, path: live.path)) {
                    try await side.propose("", id: id, to: names)
                }
            }
            Party { if $0 == "can" { throw InvalidConfiguration("no") } }.serve(
                as: "p100", try await live.connect(), live.path)
            #expect(try await side.propose("", id: "1", to: hundred, timeout: Self.long) != .committed)
            #expect(try await side.status(of: "1")?.participants.count == 100)
        }
    }
}
