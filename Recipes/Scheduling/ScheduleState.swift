import ConclaveClient
import ConclaveCore

/// The configuration of one scheduler.
package struct ScheduleRules: Sendable {
    let timetable: Timetable
    let missed: Schedule.Missed
    let overrun: Schedule.Overrun
    let attempts: Int
    /// The name in the records of runs. If the user has given none, the scheduler sets its process's identity.
    var identity: String?
    /// The timetable stored in the schedule's state, if it differs from `timetable` and this process can parse it.
    package var former: Timetable?

    package init(
        _ timetable: Timetable, missed: Schedule.Missed, overrun: Schedule.Overrun, attempts: Int, identity: String?
    ) {
        self.timetable = timetable
        self.missed = missed
        self.overrun = overrun
        self.attempts = attempts
        self.identity = identity?.asRemark
    }

    /// How many milliseconds late a run may begin.
    var lateLimit: Int64 {
        switch missed {
        case .join: Timetable.times.upperBound
        case .catchUp(let limit), .skip(let limit): min(max(0, limit.wholeMilliseconds), Timetable.times.upperBound)
        }
    }
}

/// The data of a schedule's state node, and the logic that decides which due times are run, joined or skipped.
///
/// Times are milliseconds since 1970 by the ensemble's clock.
package struct ScheduleState: Equatable, NodeRecord {
    /// Why due times get no run.
    enum Reason: String {
        case late = "too late"
        case overrun = "the job still ran"
        case paused
        case lateAttempt = "too late for another attempt"
    }

    /// The delay in milliseconds that never counts as late for a waiting scheduler, which needs time to wake and read
    /// the ensemble's clock.
    private static let wakingTime: Int64 = 1_000
    /// The maximum number of ranges of due times that one step skips, so that every record is written before it drops
    /// out of the bounded history.
    private static let skippedRangeLimit = 3

    /// The description of the timetable from which ``next`` was computed.
    package private(set) var timetable = ""
    /// When a scheduler with a different timetable took over. Due times of ``timetable`` up to then must still be
    /// handled.
    package private(set) var changed: Int64?
    /// Says that the scheduler obeys ``ScheduleControl``. The tool of release 0.4.0 reports a failure without this key.
    package private(set) var controlled: Bool?
    /// All due times up to and including this time have been handled.
    package private(set) var done: Int64
    /// The first due time after `done`.
    package private(set) var next: Int64?
    package private(set) var runs: [Schedule.Record] = []

    package init(since start: Int64) { done = start }

    /// Decodes the state node. An empty node is a new schedule that starts at the node's creation time.
    init(_ node: NodeData, at path: String) throws(ZooKeeperError) {
        self = node.bytes.isEmpty ? Self(since: node.stat.ctime) : try Self(node.bytes, at: path, of: "a schedule")
        began(at: node.stat.mtime, FencingToken(node.stat.mzxid))
    }

    var isSound: Bool {
        let times: [Int64] = runs.flatMap {
            [$0.firstDueMilliseconds, $0.dueMilliseconds, $0.startedMilliseconds ?? 0, $0.endedMilliseconds ?? 0]
        }
        return (times + [done, next ?? 0, changed ?? 0]).allSatisfy { Timetable.times.contains($0) }
    }

    /// Records that a new scheduler has become active, which marks any unfinished run as interrupted.
    package mutating func takeOver() {
        end(.interrupted)
        controlled = true
    }

    /// Handles the due times up to `now`: records the skipped ones and claims the next run.
    ///
    /// - Parameter hasWaited: whether the scheduler was already waiting when the next due time arrived.
    /// - Returns: the run to start once this state has been written; `nil` if there is none now.
    package mutating func advance(
        to now: Int64, _ rules: ScheduleRules, _ control: ScheduleControl = .init(), hasWaited: Bool = false
    ) -> Schedule.Record? {
        compareTimetables(at: now, rules)
        let last = runs.last
        if let last, last.outcome == .interrupted, last.reason == nil, last.attempt < rules.attempts {
            if now - last.dueMilliseconds <= rules.lateLimit {
                // A pause holds back the retry of a scheduled run. But no other record may precede the retry, so a
                // pending manual run lets it start.
                guard control.pausedSince == nil || last.isManual || control.requested != nil else { return nil }
                let times = min(last.firstDueMilliseconds, last.dueMilliseconds)...last.dueMilliseconds
                return add(times, attempt: last.attempt + 1, request: last.request, rules)
            }
            runs[runs.count - 1].reason = Reason.lateAttempt.rawValue
        }
        // If the last run has delayed a due time, lateness is measured from the end of that run.
        let end = min(now, runs.last { $0.endedMilliseconds != nil }?.endedMilliseconds ?? 0)
        if rules.overrun == .skip, let next, let start = last?.startedMilliseconds, next > start {
            skip(through: end, .overrun, rules)
        }
        if let asked = control.requested {
            if now - max(asked, end) <= max(rules.lateLimit, Self.wakingTime) {
                return add(asked...asked, attempt: 1, request: control.requests, rules)
            }
            _ = add(asked...asked, attempt: 0, reason: .late, request: control.requests, rules)
        }
        let limit = max(rules.lateLimit, hasWaited ? Self.wakingTime : 0)
        for _ in 0..<Self.skippedRangeLimit {
            guard let oldest = next, oldest <= now else { break }
            if let pauseEnd = control.endOfPause(around: oldest) {
                skip(through: min(now, pauseEnd), .paused, rules)
                continue
            }
            // Due times missed before a pause are handled only after the pause has ended.
            guard control.pausedSince == nil else { break }
            let newest = lastDue(in: oldest...min(now, control.lastMoment(beforePauseAfter: oldest)), rules)
            switch rules.missed {
            case .join: return add(oldest...newest, attempt: 1, rules)
            case .catchUp: skip(through: min(newest, now - limit - 1), .late, rules)
            case .skip: skip(through: now - max(newest, end) > limit ? newest : newest - 1, .late, rules)
            }
            if let due = next, due <= newest { return add(due...due, attempt: 1, rules) }
        }
        return nil
    }

    /// Records the current run's start time and token, which are the time and zxid of the write that claimed the run.
    package mutating func began(at start: Int64, _ token: FencingToken) {
        guard let index = running else { return }
        runs[index].startedMilliseconds = start
        runs[index].token = token
    }

    /// Ends the present run, if there is one.
    package mutating func end(_ outcome: Schedule.Outcome, at end: Int64? = nil, reason: String? = nil) {
        guard let index = running else { return }
        runs[index].outcome = outcome
        runs[index].endedMilliseconds = end
        runs[index].reason = reason?.asRemark
    }

    private var running: Int? { runs.last?.outcome == .running ? runs.count - 1 : nil }

    /// Detects a change of timetable. Due times up to the moment of the change come from the former timetable, and
    /// later ones from the new timetable.
    private mutating func compareTimetables(at now: Int64, _ rules: ScheduleRules) {
        guard timetable != rules.timetable.description, let next else {
            changed = nil
            return findNext(rules)
        }
        let moment = changed ?? now
        changed = moment
        if next <= done || next > moment { findNext(rules) }
    }

    private mutating func findNext(_ rules: ScheduleRules) {
        if let changed, let owed = rules.former?.next(afterMilliseconds: done), owed <= changed {
            next = owed
            return
        }
        (timetable, done, changed) = (rules.timetable.description, max(done, changed ?? done), nil)
        next = rules.timetable.next(afterMilliseconds: done)
    }

    /// Returns the last due time in a range that starts at a due time, using the timetable to which that first due time
    /// belongs.
    private func lastDue(in stretch: ClosedRange<Int64>, _ rules: ScheduleRules) -> Int64 {
        guard let changed else { return rules.timetable.last(in: stretch) }
        return rules.former?.last(in: stretch.lowerBound...min(changed, stretch.upperBound)) ?? stretch.lowerBound
    }

    private mutating func skip(through end: Int64, _ reason: Reason, _ rules: ScheduleRules) {
        // The loop runs twice if the timetable changes within the skipped range.
        while let next, next <= end {
            var first = next
            // Merge the skips of a pause into one record, so that a long pause does not push earlier runs out of the
            // history.
            if reason == .paused, let last = runs.last, last.isSkipped(because: .paused) {
                first = min(first, runs.removeLast().firstDueMilliseconds)
            }
            _ = add(first...lastDue(in: next...end, rules), attempt: 0, reason: reason, rules)
        }
    }

    /// Appends the record of a run or a skip, and marks its due times as handled.
    ///
    /// - Parameter request: the serial number of a manual run, which does not advance the timetable.
    private mutating func add(
        _ times: ClosedRange<Int64>, attempt: Int, reason: Reason? = nil, request: Int? = nil, _ rules: ScheduleRules
    ) -> Schedule.Record {
        let record = Schedule.Record(
            firstDueMilliseconds: times.lowerBound, dueMilliseconds: times.upperBound, attempt: attempt,
            identity: rules.identity ?? "", outcome: reason == nil ? .running : .skipped, reason: reason?.rawValue,
            request: request)
        runs = runs.suffix(RecipeLimits.keptRuns.value - 1) + [record]
        if request == nil, attempt <= 1 {
            done = max(done, times.upperBound)
            findNext(rules)
        }
        return record
    }
}

extension Schedule.Record {
    func isSkipped(because reason: ScheduleState.Reason) -> Bool {
        outcome == .skipped && self.reason == reason.rawValue
    }
}
