import ConclaveClient
import ConclaveCore

/// What a scheduler was told to do.
package struct ScheduleRules: Sendable {
    let timetable: Timetable
    let missed: Schedule.Missed
    let overrun: Schedule.Overrun
    let attempts: Int
    let identity: String
    /// The timetable that the state names, if that is another one and can be read here.
    package var former: Timetable?

    package init(
        _ timetable: Timetable, missed: Schedule.Missed, overrun: Schedule.Overrun, attempts: Int, identity: String
    ) {
        self.timetable = timetable
        self.missed = missed
        self.overrun = overrun
        self.attempts = attempts
        self.identity = identity.asRemark
    }

    /// How many milliseconds late a run may begin.
    var lateLimit: Int64 {
        switch missed {
        case .join: Timetable.times.upperBound
        case .catchUp(let limit), .skip(let limit): min(max(0, limit.wholeMilliseconds), Timetable.times.upperBound)
        }
    }
}

/// The node of a schedule, and every decision about it: what runs, what is joined, what is skipped.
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

    /// So many milliseconds are no lateness for a scheduler that was waiting: it has to wake, and to read the clock.
    private static let wakingTime: Int64 = 1_000
    /// So many stretches are skipped in one step at most, so that every record is written before it is forgotten.
    private static let stretchesAtOnce = 3

    /// The one that ``next`` belongs to.
    package private(set) var timetable = ""
    /// When a scheduler came with another timetable. The times of ``timetable`` up to then are still owed.
    package private(set) var changed: Int64?
    /// Whether its last writer heeds ``ScheduleControl``. Earlier releases drop the key.
    package private(set) var controlled: Bool?
    /// No time up to this one is due any more.
    package private(set) var done: Int64
    /// The first due time after that.
    package private(set) var next: Int64?
    package private(set) var runs: [Schedule.Record] = []

    package init(since start: Int64) { done = start }

    /// An empty node is a schedule that began when the node was made.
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

    /// A scheduler begins its duty.
    package mutating func takeOver() {
        end(.interrupted)
        controlled = true
    }

    /// Deals with what is due.
    ///
    /// - Parameter hasWaited: whether the scheduler was there before the next time came.
    /// - Returns: the run that begins when this state has been written; `nil` if there is none now.
    package mutating func advance(
        to now: Int64, _ rules: ScheduleRules, _ control: ScheduleControl = .init(), hasWaited: Bool = false
    ) -> Schedule.Record? {
        compareTimetables(at: now, rules)
        let last = runs.last
        if let last, last.outcome == .interrupted, last.reason == nil, last.attempt < rules.attempts {
            if now - last.dueMilliseconds <= rules.lateLimit {
                // Nothing may be recorded before the attempt, so a run that is asked for brings it forward.
                guard control.pausedSince == nil || last.isManual || control.requested != nil else { return nil }
                let times = min(last.firstDueMilliseconds, last.dueMilliseconds)...last.dueMilliseconds
                return add(times, attempt: last.attempt + 1, request: last.request, rules)
            }
            runs[runs.count - 1].reason = Reason.lateAttempt.rawValue
        }
        // What the last run has delayed is late only from the end of that run.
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
        for _ in 0..<Self.stretchesAtOnce {
            guard let oldest = next, oldest <= now else { break }
            if let pauseEnd = control.endOfPause(around: oldest) {
                skip(through: min(now, pauseEnd), .paused, rules)
                continue
            }
            // What was missed before a pause waits for its end.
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

    /// Notes what only the write that claimed the present run can tell: its time and its zxid.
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

    /// Another timetable applies from now on: its earlier times were never due, and those of the former one were.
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

    /// The last due time of a stretch that begins with one, by the timetable of that one.
    private func lastDue(in stretch: ClosedRange<Int64>, _ rules: ScheduleRules) -> Int64 {
        guard let changed else { return rules.timetable.last(in: stretch) }
        return rules.former?.last(in: stretch.lowerBound...min(changed, stretch.upperBound)) ?? stretch.lowerBound
    }

    private mutating func skip(through end: Int64, _ reason: Reason, _ rules: ScheduleRules) {
        // Twice if the timetable changes on the way.
        while let next, next <= end {
            var first = next
            // A long pause is one record, and leaves the runs before it to be seen.
            if reason == .paused, let last = runs.last, last.isSkipped(because: .paused) {
                first = min(first, runs.removeLast().firstDueMilliseconds)
            }
            _ = add(first...lastDue(in: next...end, rules), attempt: 0, reason: reason, rules)
        }
    }

    /// - Parameter request: the number of a run that was asked for, which is no time of the timetable.
    private mutating func add(
        _ times: ClosedRange<Int64>, attempt: Int, reason: Reason? = nil, request: Int? = nil, _ rules: ScheduleRules
    ) -> Schedule.Record {
        let record = Schedule.Record(
            firstDueMilliseconds: times.lowerBound, dueMilliseconds: times.upperBound, attempt: attempt,
            identity: rules.identity, outcome: reason == nil ? .running : .skipped, reason: reason?.rawValue,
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
