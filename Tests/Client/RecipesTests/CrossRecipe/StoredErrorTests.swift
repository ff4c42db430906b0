import ConclaveClient
import ConclaveCore
import ConclaveSystem
import TestFixtures
import TestLanes
import Testing
import VirtualTime

@testable import Recipes

/// Other clients can read what a recipe stores about an error, so it must reveal no more than the log does.
@Suite("The text of an error that a recipe stores", .virtual)
struct StoredErrorTests {
    private struct Refused: Error { let password = "made-up" }

    private struct Refuser: AgreementParticipant {
        func prepare(_ change: ProposedChange<String>) async throws { throw Refused() }
        func commit(_ change: ProposedChange<String>) async throws {}
        func abort(_ change: ProposedChange<String>) async throws {}
    }

    @Test("A schedule's record of a failed run has the same text as the event, without the error's fields")
    func schedule() async throws {
        try await Live.run { live in
            let (recorder, closing) = (ClientRecorder(), OneShot<Void>())
            let client = try await live.connect(options: recorder.options)
            let schedule = Schedule(client, at: live.path, try Timetable("@every 1s"))
            try await schedule.run(closing: closing) { _ in
                closing.fire(())
                throw Refused()
            }
            #expect(try await schedule.status()?.runs.map(\.reason) == ["Refused"])
            #expect(recorder.recipes.values.filter { $0.kind == .failed }.map(\.reason) == ["Refused"])
        }
    }

    @Test("The acknowledgement of a failed command leaves out the error's fields")
    func command() async throws {
        try await Live.run { live in
            let channel = CommandChannel(try await live.connect(), at: live.path)
            let number = try await channel.publish("reload")
            let run = startTask { try await channel.run(as: "a", startingAt: .oldest) { _ in throw Refused() } }
            defer { run.cancel() }
            try await CommandChannelTests.waitUntilKnown("a", channel)
            let status = try await CommandChannelTests.waitUntilComplete(number, channel)
            #expect(status.acknowledged.first?.result == CommandChannel.Reply("Refused", failed: true))
        }
    }

    @Test("The reason of an aborted change leaves out the fields of the participant's error")
    func agreement() async throws {
        try await Live.run { live in
            let agreement = Agreement<String>(try await live.connect(), at: live.path)
            let run = startTask { try await agreement.participate(as: "a", Refuser()) }
            defer { run.cancel() }
            let decision = try await agreement.propose("x", id: "1", to: ["a"], timeout: .seconds(600))
            #expect(decision == .aborted(reason: "a cannot prepare: Refused"))
        }
    }
}
