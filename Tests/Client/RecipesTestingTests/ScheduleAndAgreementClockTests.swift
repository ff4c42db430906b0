import ConclaveCore
import ConclaveSystem
import Recipes
import RecipesTesting
import TestLanes
import Testing

@Suite("Schedules and agreements on a test clock", .live)
struct ScheduleAndAgreementClockTests {
    /// Tells its steps, and never ends the one that the change names.
    private struct Party: AgreementParticipant {
        let channel = AsyncStream<String>.makeStream()
        var steps: AsyncStream<String> { channel.stream }

        func prepare(_ change: ProposedChange<String>) async throws { try await step("prepare", change) }
        func commit(_ change: ProposedChange<String>) async throws { try await step("commit", change) }
        func abort(_ change: ProposedChange<String>) async throws { try await step("abort", change) }

        private func step(_ name: String, _ change: ProposedChange<String>) async throws {
            channel.continuation.yield(name)
            if change.value == name { try await OneShot<Void>().wait() }
        }
    }

    @Test("A nightly job runs exactly once per night across the change to daylight saving time")
    func nights() async throws {
        try await withTestEnsemble(servers: 1) { ensemble in
            // 2027-03-26 12:00 UTC.
            let start: Int64 = 1_806_062_400_000
            ensemble.clock.setTimeOfDay(milliseconds: start)
            let table = try Timetable("30 2 * * *", timeZone: "CET-1CEST,M3.5.0,M10.5.0/3")
            let schedule = Schedule(try ensemble.ensembleClient(options: .patient), at: "/nightly", table)
            let (runs, report) = AsyncStream<Int64>.makeStream()
            let task = Task { try await schedule.run { report.yield(($0.dueMilliseconds - start) / 60_000) } }
            for minutes: Int64 in [13 * 60 + 30, 37 * 60, 60 * 60 + 30] {
                try await ensemble.clock.untilWaiting()
                try await ensemble.advance(by: .seconds(86_400))
                #expect(await runs.first { _ in true } == minutes)
            }
            task.cancel()
            try await task.value
        }
    }

    @Test("If an agreement's coordinator dies, a participant aborts at the timeout and not before")
    func deadCoordinator() async throws {
        try await withTestEnsemble(servers: 1) { ensemble in
            let (party, doomed) = (Party(), try await ensemble.connect(options: .patient))
            let side = Agreement<String>(try await ensemble.connect(options: .patient), at: "/a")
            Task { try await side.participate(as: "p", party) }
            let proposal = Task {
                try await Agreement<String>(doomed, at: "/a").propose(
                    "prepare", id: "1", to: ["p"], timeout: .seconds(3_600))
            }
            #expect(await party.steps.first { _ in true } == "prepare")
            await doomed.close()
            _ = await proposal.result
            try await ensemble.clock.untilWaiting()
            try await ensemble.advance(by: .seconds(3_000))
            #expect(try await side.status(of: "1")?.phase == .preparing)
            try await ensemble.advance(by: .seconds(600))
            #expect(await party.steps.first { _ in true } == "abort")
            #expect(try await side.status(of: "1")?.decision == .aborted(reason: "p did not prepare within 3600000 ms"))
        }
    }

    @Test("A proposal made while all servers are down fails with operationTimeout, meaning an unknown outcome")
    func outage() async throws {
        try await withTestEnsemble(servers: 1) { ensemble in
            let client = try await ensemble.connect(options: .patient)
            await ensemble.quorum.killAll()
            let proposal = Task { try await Agreement<String>(client, at: "/a").propose("", id: "1", to: ["p"]) }
            for _ in 0..<2 {
                try await ensemble.clock.untilWaiting()
                try await ensemble.advance(by: .seconds(10))
            }
            await #expect(throws: ZooKeeperError(.operationTimeout, path: "/a/changes/1")) { try await proposal.value }
        }
    }

    @Test("A change that is proposed again keeps the timeout of its first proposal")
    func secondProposal() async throws {
        try await withTestEnsemble(servers: 1) { ensemble in
            let side = Agreement<String>(try await ensemble.connect(options: .patient), at: "/a")
            let first = Task { try await side.propose("x", id: "1", to: ["p"], timeout: .seconds(3_600)) }
            try await until { try await side.status(of: "1") != nil }
            first.cancel()
            _ = await first.result
            let second = Task { try await side.propose("x", id: "1", to: ["p"], timeout: .seconds(1)) }
            for _ in 0..<3 {
                // The second proposal sleeps this long only after it has adopted the first proposal's timeout.
                try await ensemble.clock.untilWaiting(longerThan: .seconds(600))
                // These reads use the proposal's session, so the server answers them after the proposal's requests.
                for _ in 0..<5 { #expect(try await side.status(of: "1")?.decision == nil) }
                try await ensemble.advance(by: .seconds(10))
            }
            Task { try await side.participate(as: "p", Party()) }
            #expect(try await second.value == .committed)
        }
    }

    @Test("An agreement prunes old changes, except a change that a participant has prepared but not carried out")
    func forgetting() async throws {
        try await withTestEnsemble(servers: 1) { ensemble in
            let client = try await ensemble.connect(options: .patient)
            let side = Agreement<String>(client, at: "/a", history: 1)
            Task { try await Agreement<String>(client, at: "/a", history: .max).participate(as: "p", Party()) }
            _ = try await side.propose("commit", id: "stuck", to: ["p"], timeout: .seconds(100))
            _ = try await side.propose("", id: "done", to: ["p"], timeout: .seconds(100))
            try await side.waitUntilCarriedOut("done")
            _ = try await side.propose("", id: "unheard", to: ["nobody"], timeout: .milliseconds(1))
            #expect(try await client.children(of: "/a/changes").names == ["done", "stuck", "unheard"])
            try await ensemble.advance(by: .seconds(200))
            _ = try await side.propose("", id: "new", to: ["nobody"], timeout: .milliseconds(1))
            #expect(try await client.children(of: "/a/changes").names == ["new", "stuck"])
            #expect(try await side.unfinished() == ["new", "stuck"])
        }
    }
}
