import ConclaveCore
import Testing

@testable import Recipes

@Suite("The state machine of a schedule")
struct ScheduleStateTests {
    private var state = ScheduleState(since: 50)

    private static func rules(
        _ missed: Schedule.Missed = .join, _ overrun: Schedule.Overrun = .delay, attempts: Int = 1, every: Int = 100
    ) throws -> ScheduleRules {
        ScheduleRules(
            try Timetable(every: .milliseconds(every)), missed: missed, overrun: overrun, attempts: attempts,
            identity: "")
    }

    /// The times of the run that begins now, if one does.
    private mutating func run(
        at now: Int64, until end: Int64? = nil, _ rules: ScheduleRules, _ outcome: Schedule.Outcome = .succeeded
    ) -> ClosedRange<Int64>? {
        guard let record = state.advance(to: now, rules) else { return nil }
        state.began(at: now, FencingToken(rawValue: 1))
        state.end(outcome, at: end ?? now)
        return record.firstDueMilliseconds...record.dueMilliseconds
    }

    private var skipped: [ClosedRange<Int64>] {
        state.runs.filter { $0.outcome == .skipped }.map { $0.firstDueMilliseconds...$0.dueMilliseconds }
    }

    @Test("A schedule runs nothing early or twice even if the clock goes back, and joins missed times into one run")
    mutating func join() throws {
        let rules = try Self.rules()
        let runs = [99, 100, 100, 20, 199, 1_000_000_000_050].map { run(at: $0, rules) }
        #expect(runs == [nil, 100...100, nil, nil, nil, 200...1_000_000_000_000])
    }

    @Test("The catch-up policy runs missed times oldest first, and skips those outside its window")
    mutating func catchUp() throws {
        let rules = try Self.rules(.catchUp(within: .milliseconds(200)))
        let runs = [500, 500, 500, 500].map { run(at: $0, rules) }
        #expect(runs == [300...300, 400...400, 500...500, nil] && skipped == [100...200])
    }

    @Test("The skip policy skips late due times, except one that the previous run has delayed")
    mutating func skip() throws {
        let rules = try Self.rules(.skip(after: .milliseconds(10)))
        let runs = [run(at: 211, rules), run(at: 410, until: 580, rules), run(at: 581, rules)]
        #expect(runs == [nil, 400...400, 500...500] && skipped == [100...200, 300...300])
    }

    @Test("With overrun set to skip, due times during a run are skipped, and older ones are still caught up")
    mutating func overrun() throws {
        let rules = try Self.rules(.catchUp(), .skip)
        let runs = [
            run(at: 100, until: 350, rules), run(at: 350, rules), run(at: 550, until: 650, rules), run(at: 650, rules),
        ]
        #expect(runs == [100...100, nil, 400...400, 500...500] && skipped == [200...300])
    }

    @Test("An interrupted run is retried up to the attempt limit, but a failed run is not retried")
    mutating func attempts() throws {
        let rules = try Self.rules(attempts: 2)
        let runs =
            [100, 110, 120].map { run(at: $0, rules, .interrupted) } + [200, 210].map { run(at: $0, rules, .failed) }
        #expect(runs == [100...100, 100...100, nil, 200...200, nil])
    }

    @Test("An interrupted run is not retried once it is later than the skip policy allows")
    mutating func lateAttempt() throws {
        let rules = try Self.rules(.skip(after: .milliseconds(10)), attempts: 5)
        let runs = [100, 110, 111, 105].map { run(at: $0, rules, .interrupted) }
        #expect(runs == [100...100, 100...100, nil, nil] && state.runs.last?.reason == "too late for another attempt")
    }

    @Test(
        "With no lateness allowed, a run starts just after its due time only if the scheduler was waiting for it",
        arguments: [Schedule.Missed.skip(after: .zero), .catchUp(within: .zero)])
    mutating func lateZero(_ missed: Schedule.Missed) throws {
        let rules = try Self.rules(missed, every: 10_000)
        #expect(state.advance(to: 10_007, rules) == nil)
        #expect(state.advance(to: 21_001, rules, hasWaited: true) == nil)
        #expect(state.advance(to: 30_007, rules, hasWaited: true)?.dueMilliseconds == 30_000)
    }

    @Test(
        "After a timetable change, missed times of the old timetable still run, but no past times of the new one",
        arguments: [true, false])
    mutating func overdueAtChange(isReadable: Bool) throws {
        let old = try Self.rules(every: 1_000)
        var new = try Self.rules(.catchUp(), every: 300)
        new.former = isReadable ? old.timetable : nil
        let runs = [run(at: 60, old)] + [2_500, 2_600, 2_650, 2_700].map { run(at: $0, new) }
        #expect(runs == [nil, 1_000...1_000, isReadable ? 2_000...2_000 : nil, nil, 2_700...2_700])
    }

    @Test("A new timetable applies only from the moment of the change, and the state keeps the last ten runs")
    mutating func newTimetable() throws {
        let (old, new) = (try Self.rules(every: 10_000), try Self.rules(.catchUp()))
        let runs = [run(at: 60, old), run(at: 5_050, new), run(at: 5_100, new)]
        #expect(runs == [nil, nil, 5_100...5_100])
        while run(at: 9_000, new) != nil {}
        #expect(state.runs.count == 10 && state.next == 9_100)
    }
}
