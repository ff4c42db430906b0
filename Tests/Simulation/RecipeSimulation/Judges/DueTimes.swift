import ConclaveCore
import ConclaveSimulator
import Recipes

/// Every due time is handled once and in order, according to the schedule's rules. Every run has its own claim and its
/// own fencing token.
///
/// The end of the simulation waits until no time is overdue, which checks that too. Source: documentation of
/// `Schedule`.
struct DueTimes: RecipeJudge {
    static let name = "schedule: no due time twice, none left out"

    private static let interval = ScheduleSetting.intervalMilliseconds
    private static let lateAttempt = "too late for another attempt"

    /// The records of a schedule, rebuilt from all writes to its nodes.
    private struct Ledger {
        /// The latest version of each record, with the zxid of the transaction that first wrote it.
        private(set) var records: [(record: Schedule.Record, claim: Zxid)] = []
        private(set) var start: Int64?
        private(set) var control = ScheduleControl()
        private var lastWrite = Zxid.zero
        private var wasPaused = false

        /// - Returns: what is wrong with the write, or `nil` if it is valid.
        mutating func take(_ value: [UInt8], at path: String, _ zxid: Zxid, _ place: Scenario.Place) -> String? {
            if path == place.runOutput, value != Array("\(FencingToken(lastWrite))".utf8) {
                return "\(zxid) is a guarded write of a run that was over"
            }
            if path == Schedule.controlPath(place.path) {
                guard let new = try? ScheduleControl(configurationBytes: value) else {
                    return "\(zxid) wrote no orders"
                }
                let isKnown = records.contains { $0.record.request == control.requests }
                if control.requested != nil, new.requested == nil, !isKnown { return "\(zxid) has dropped a request" }
                (control, wasPaused) = (new, wasPaused || new.pausedSince != nil)
            }
            guard path == Schedule.statePath(place.path) else { return nil }
            guard let state = try? ScheduleState(configurationBytes: value) else { return "\(zxid) wrote no state" }
            (start, lastWrite) = (start ?? state.done, zxid)
            var new = state.runs[...]
            if let last = records.last?.record {
                new = new.drop {
                    ($0.firstDueMilliseconds, $0.attempt) != (last.firstDueMilliseconds, last.attempt)
                        || $0.request != last.request
                }
                let mayChange = last.outcome == .running || last.reason == "paused"
                guard let same = new.popFirst(), mayChange || same == last || same.reason == lateAttempt else {
                    return "\(zxid) has lost or changed the run for \(last.dueMilliseconds)"
                }
                records[records.count - 1].record = same
            }
            for record in new {
                if let wrong = objection(to: record) { return "\(zxid) \(wrong)" }
                records.append((record, zxid))
            }
            return nil
        }

        private func objection(to record: Schedule.Record) -> String? {
            if record.reason == "paused", !wasPaused { return "skipped times for a pause that nobody made" }
            guard let request = record.request else {
                let isForced = record.attempt > 1 && control.requested != nil
                return record.outcome == .running && control.pausedSince != nil && !isForced
                    ? "began a run in a pause" : nil
            }
            guard record.attempt <= 1 else { return nil }
            let isAsked = control.requested != nil && request == control.requests
            return isAsked && !records.contains { $0.record.request == request }
                ? nil : "began a run that nobody asked for"
        }
    }

    static func check(_ run: RecipeRun) -> String? {
        for place in run.scenario.places where place.family == .schedule {
            let jobs = run.journals.flatMap(\.journal.runs).filter { $0.path == place.path }
            var ledger = Ledger()
            for write in run.history.writes where !write.value.isEmpty {
                if let wrong = ledger.take(write.value, at: write.path, write.zxid, place) { return wrong }
            }
            let (records, start) = (ledger.records, ledger.start)
            let calls = run.journals.map(\.journal.runRequests).reduce(0, +)
            if ledger.control.requests > calls { return "\(calls) calls asked for \(ledger.control.requests) runs" }
            let setting = ScheduleSetting(place)
            let clocksJumped = run.faults[.wallForward] + run.faults[.wallBackward] > 0
            if let wrong = fences(jobs, records) ?? order(records.map(\.record), from: start ?? 0, setting) {
                return wrong
            }
            if !clocksJumped, let wrong = times(records.map(\.record), setting) { return wrong }
        }
        return nil
    }

    private static func fences(_ jobs: [JobRun], _ records: [(record: Schedule.Record, claim: Zxid)]) -> String? {
        // The order of this dictionary is never used, so it cannot affect the result.
        var byToken = Dictionary(grouping: jobs, by: \.token)
        for (record, claim) in records where record.outcome != .skipped {
            let found = byToken.removeValue(forKey: claim) ?? []
            guard found.count <= 1,
                found.allSatisfy({ $0.due == record.dueMilliseconds && $0.attempt == record.attempt })
            else {
                return "the fence \(claim) was given for \(record.dueMilliseconds) and used for \(found.map(\.due))"
            }
            if record.outcome == .succeeded || record.outcome == .failed, found.first?.hasEnded != true {
                return "\(record.dueMilliseconds) is recorded as done, and no job has done it"
            }
        }
        return byToken.keys.min().map { "a job ran under \($0), which claimed no new run" }
    }

    private static func order(_ records: [Schedule.Record], from start: Int64, _ setting: ScheduleSetting) -> String? {
        var (last, done): (Schedule.Record?, Int64) = (nil, start)
        for record in records {
            defer { last = record }
            if let last, last.outcome == .interrupted, last.attempt < setting.attempts,
                last.reason != lateAttempt || setting.missed == .join
            {
                guard record.dueMilliseconds == last.dueMilliseconds, record.attempt == last.attempt + 1 else {
                    return "the interrupted run for \(last.dueMilliseconds) was not repeated"
                }
                continue
            }
            if record.isManual { continue }
            let expected = (done / interval + 1) * interval
            done = record.dueMilliseconds
            guard record.firstDueMilliseconds == expected, last?.outcome != .running else {
                return
                    "\(record.firstDueMilliseconds) came where \(expected) was due, after a run that is \(last?.outcome.rawValue ?? "none")"
            }
            let isJoined = record.outcome != .skipped && record.dueMilliseconds != expected
            if setting.missed == .join ? record.outcome == .skipped && record.reason != "paused" : isJoined {
                return "\(expected) got no run as agreed"
            }
        }
        return nil
    }

    private static func times(_ records: [Schedule.Record], _ setting: ScheduleSetting) -> String? {
        if let early = records.first(where: { $0.startedMilliseconds ?? .max < $0.dueMilliseconds }) {
            return "the run for \(early.dueMilliseconds) began early"
        }
        guard case .catchUp(let limit) = setting.missed else { return nil }
        for (skipped, next) in zip(records, records.dropFirst()) where skipped.reason == "too late" {
            guard let now = next.startedMilliseconds, now - skipped.dueMilliseconds <= limit.wholeMilliseconds else {
                continue
            }
            return "\(skipped.dueMilliseconds) was skipped, and should have been caught up"
        }
        return nil
    }
}
