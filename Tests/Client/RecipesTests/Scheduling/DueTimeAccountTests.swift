import ConclaveCore
import TestLanes
import Testing

@testable import Recipes

/// Replaces schedulers with others that have different timetables and rules, while operators pause the schedule and
/// request runs. The records are compared with an independent model of the behaviour that the manual describes.
@Suite("Every due time is accounted for")
struct DueTimeAccountTests {
    private struct World {
        private static let minute: Int64 = 60_000
        private static let expressions = [
            "@every 7m", "@every 1h", "*/20 * * * *", "30 2 * * * CET-1CEST,M3.5.0,M10.5.0/3",
            "15 */2 * * * <+1030>-10:30<+11>-11,M10.1.0,M4.1.0", "15 */2 * * *",
            "0,30 1-3 * * * EST5EDT,M3.2.0,M11.1.0",
        ]

        private var random: SeededRandom
        /// 2027-03-10, before the clocks change in all three zones.
        private var now: Int64 = 1_804_636_800_000
        private var state = ScheduleState(since: 1_804_636_800_000)
        private var control = ScheduleControl()
        private var rules: ScheduleRules

        /// Which timetable applied after which moment.
        private var eras: [(after: Int64, timetable: Timetable)]
        private var pauses: [Range<Int64>] = []
        /// Every record that was ever written, as it was written last.
        private(set) var records: [Schedule.Record] = []
        private(set) var requests = 0
        var changes: Int { eras.count - 1 }
        var pauseCount: Int { pauses.count }

        init(seed: UInt64) throws {
            random = SeededRandom(seed: seed)
            let timetable = try Timetable(Self.expressions[0])
            rules = ScheduleRules(timetable, missed: .join, overrun: .delay, attempts: 1, identity: "")
            eras = [(now, timetable)]
            try decide()
        }

        mutating func step() throws {
            switch Int.random(in: 0..<20, using: &random) {
            case 0: try operate { try $0.pause() }
            case 1, 2: try operate { $0.resume() }
            case 3: try operate { $0.requestRun() }
            case 4, 5: try replaceScheduler()
            case 6...10: now += time(upTo: 5)
            default: now = max(now, min(state.next ?? now, now + 300 * Self.minute))
            }
            // Now and then several things happen before the scheduler looks.
            if Int.random(in: 0..<5, using: &random) > 0 { try decide() }
        }

        /// Ends the pause, and lets the scheduler do all that is owed.
        mutating func finish() throws {
            try operate { $0.resume() }
            while state.next ?? .max <= now || control.requested != nil { try decide(isInstant: true) }
        }

        /// The times that were due, by the ledger.
        var dueTimes: [Int64] {
            zip(eras, eras.dropFirst().map(\.after) + [now]).flatMap { era, end in
                sequence(first: era.after, next: era.timetable.next(afterMilliseconds:)).dropFirst().prefix {
                    $0 <= end
                }
            }
        }

        func isPaused(at time: Int64) -> Bool { pauses.contains { $0.contains(time) } }

        private mutating func time(upTo minutes: Int64) -> Int64 {
            Int64.random(in: 1...minutes * Self.minute, using: &random)
        }

        private mutating func operate(_ order: (inout ScheduleControl) throws -> Void) throws {
            // Within one millisecond the ledger could not tell what came first.
            now += 1
            let before = control
            try order(&control)
            control = try ScheduleControl(control.bytes, at: "/", of: "")
            control.written(at: now)
            if before.requested == nil, control.requested != nil { requests += 1 }
            if before.pausedSince == nil, control.pausedSince != nil { pauses.append(now..<Int64.max) }
            if let from = before.pausedSince, control.pausedSince == nil { pauses[pauses.count - 1] = from..<now }
        }

        private mutating func replaceScheduler() throws {
            now += time(upTo: Bool.random(using: &random) ? 2 : 900)
            let timetable = try Timetable(Self.expressions.randomElement(using: &random) ?? "")
            let limit = Duration.milliseconds(time(upTo: 200))
            rules = ScheduleRules(
                timetable,
                missed: [.join, .catchUp(within: limit), .skip(after: limit)].randomElement(using: &random) ?? .join,
                overrun: Bool.random(using: &random) ? .delay : .skip, attempts: Int.random(in: 1...3, using: &random),
                identity: "")
            // A timetable that has not come to apply, because times of its predecessor are owed, never does.
            var moment = now
            if eras.count > 1, let last = eras.last {
                let done = records.last { !$0.isManual }?.dueMilliseconds ?? 0
                let former = eras[eras.count - 2]
                let owed = former.timetable.next(afterMilliseconds: max(done, former.after)) ?? .max
                if owed <= last.after { moment = eras.removeLast().after }
            }
            if eras.last?.timetable != timetable { eras.append((moment, timetable)) }
            if state.timetable != timetable.description { rules.former = try Timetable(state.timetable) }
            state.takeOver()
            try decide()
        }

        private mutating func decide(isInstant: Bool = false) throws {
            let lastEnd = records.compactMap(\.endedMilliseconds).last ?? 0
            let claimed = state.advance(to: now, rules, control)
            let isForced = control.requested != nil
            control = control.settled(by: state)
            try note()
            guard let claimed else { return }
            #expect(claimed.dueMilliseconds <= now)
            #expect(!isPaused(at: now) || claimed.isManual || claimed.attempt > 1 && isForced)
            let since = claimed.attempt > 1 ? claimed.dueMilliseconds : max(claimed.dueMilliseconds, lastEnd)
            #expect(now - since <= max(rules.lateLimit, 1_000))
            state.began(at: now, FencingToken(rawValue: 1))
            if !isInstant { now += time(upTo: Int.random(in: 0..<8, using: &random) == 0 ? 120 : 1) }
            let outcomes: [Schedule.Outcome] = [.succeeded, .succeeded, .succeeded, .failed, .interrupted]
            state.end(outcomes.randomElement(using: &random) ?? .succeeded, at: now)
            try note()
        }

        /// Writes the state, and reads the records that everybody sees.
        private mutating func note() throws {
            state = try ScheduleState(state.bytes, at: "/", of: "")
            var new = state.runs[...]
            if let last = records.popLast() {
                new = new.drop {
                    ($0.firstDueMilliseconds, $0.attempt) != (last.firstDueMilliseconds, last.attempt)
                        || $0.request != last.request
                }
                try #require(!new.isEmpty, "records were forgotten before they were written")
            }
            records += new
        }
    }

    @Test("Under random pauses and timetable changes, each due time is run, joined or skipped once")
    func ledger() throws {
        var total = (times: 0, changes: 0, pauses: 0, requests: 0)
        for seed in 1...effort(UInt64(3), full: 12) {
            var world = try World(seed: seed)
            for _ in 0..<700 { try world.step() }
            try world.finish()
            var owed = world.dueTimes[...]
            total = (
                total.times + owed.count, total.changes + world.changes, total.pauses + world.pauseCount,
                total.requests + world.requests
            )
            for record in world.records where record.attempt <= 1 && !record.isManual {
                let times = owed.prefix { $0 <= record.dueMilliseconds }
                owed = owed.dropFirst(times.count)
                try #require(
                    times.first == record.firstDueMilliseconds && times.last == record.dueMilliseconds,
                    "seed \(seed): \(record)")
                if record.outcome != .skipped {
                    #expect(!times.contains(where: world.isPaused), "seed \(seed): \(record)")
                }
                if record.reason == "paused" { #expect(times.allSatisfy(world.isPaused), "seed \(seed): \(record)") }
            }
            #expect(owed.isEmpty, "seed \(seed)")
            let answered = world.records.filter { $0.attempt <= 1 }.compactMap(\.request)
            #expect(answered == Array(1...world.requests), "seed \(seed)")
        }
        #expect(total.times >= effort(2_500, full: 10_000), "\(total)")
        #expect(min(total.changes, total.pauses, total.requests) >= effort(50, full: 200), "\(total)")
    }
}
