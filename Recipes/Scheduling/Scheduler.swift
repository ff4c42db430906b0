import ConclaveClient
import ConclaveCore
import ConclaveSystem

/// The active scheduler, which writes the decisions of ``ScheduleState``, sleeps until the next due time, and runs the
/// job.
///
/// Every write checks the scheduler's lock and the state node's version. The `mtime` in each reply serves as a reading
/// of the ensemble's clock.
struct Scheduler: Sendable {
    /// The result of a successful write of the state node.
    private struct Written: Sendable {
        let stat: Stat
        /// The approximate time of the write on this process's clock.
        let moment: Instant
    }

    /// The content and version of the control node, in which operators request pauses and manual runs.
    private struct ControlNode {
        let control: ScheduleControl
        let version: Int32
    }

    typealias Job = (Schedule.Run) async throws -> Void

    let schedule: Schedule
    let hold: Hold
    let shutdown: GracefulShutdown

    private var client: ZooKeeperClient { hold.client }
    private var path: String { Schedule.statePath(schedule.path) }
    private var controlPath: String { Schedule.controlPath(schedule.path) }

    /// Runs the schedule. Returns when this process should release the lock, at a shutdown or after repeated failures.
    func run(_ job: Job) async throws {
        let attempt = Attempt(client, schedule.path, schedule.schedulers.acl)
        for round in 1... {
            do {
                try await attempt.make(path, [])
                let node = try await attempt.repeating { () throws(ZooKeeperError) in try await client.data(at: path) }
                return try await keep(node, attempt, job)
            } catch let error as ZooKeeperError where error.code == .badVersion || error.code == .noNode {
                // One of the schedule's nodes was changed or removed manually, so reload the state.
                guard round < RecipeLimits.attempts.value else { throw error }
            }
        }
    }

    private func keep(_ node: NodeData, _ attempt: Attempt, _ job: Job) async throws {
        var state = try ScheduleState(node, at: path)
        let rules = rules(for: state)
        state.takeOver()
        var controlNode = try await readControl(attempt)
        var written = try await write(state, over: node.stat)
        var (hasWaited, failures) = (false, 0)
        // Whether the schedule was paused when the observer was last called; `nil` before the first call.
        var reportedPause: Bool?
        while !shutdown.isRequested {
            var new = state
            let claimed = new.advance(to: written.stat.mtime, rules, controlNode.control, hasWaited: hasWaited)
            let hasMoved = new != state
            let rest = controlNode.control.settled(by: new)
            var isStale = rest != controlNode.control
            if hasMoved || isStale {
                guard let decided = try await write(new, over: written.stat, checking: controlNode, leaving: rest)
                else {
                    controlNode = try await readControl(attempt)
                    written = try await write(state, over: written.stat)
                    continue
                }
                reportSkipped(new.runs.filter { !state.runs.contains($0) })
                (state, written) = (new, decided)
            }
            if let claimed {
                failures = try await perform(claimed, written, &state, job) == .failed ? failures + 1 : 0
                // Record the run's outcome even if this task is cancelled.
                written = try await client.runToEnd { [state, written] () async throws(ZooKeeperError) in
                    try await write(state, over: written.stat)
                }
                hasWaited = false
                if await handsOver(after: failures) { return }
                guard isStale else { continue }
            } else if !isStale {
                let time = (state.next ?? .max) - written.stat.mtime
                // If another time is due, continue at once, unless the last step made no progress: that time is then
                // waiting for a pause to end.
                if time <= 0, hasMoved { continue }
                let status = Schedule.Status(state, rest, schedulers: [], at: written.stat.mtime)
                if reportedPause != (rest.pausedSince != nil) { schedule.observer?(status) }
                reportedPause = rest.pausedSince != nil
                let pause = time > 0 ? min(.milliseconds(time), RecipeLimits.clockReading) : RecipeLimits.clockReading
                guard let wasWoken = try await sleep(until: written.moment.advanced(by: pause), attempt) else { return }
                (hasWaited, isStale) = (true, wasWoken)
            }
            if isStale { controlNode = try await readControl(attempt) }
            written = try await write(state, over: written.stat)
        }
    }

    /// Returns this scheduler's rules with its identity, adding the stored timetable as `former` if it differs.
    private func rules(for state: ScheduleState) -> ScheduleRules {
        var rules = schedule.rules
        rules.identity = rules.identity ?? hold.client.runtime.processIdentity
        guard !state.timetable.isEmpty, state.timetable != rules.timetable.description else { return rules }
        // If the former timetable cannot be parsed, only its first overdue time, `state.next`, is handled.
        rules.former = try? Timetable(state.timetable)
        tell(.differs, "the timetable changes from \(state.timetable) to \(rules.timetable)")
        return rules
    }

    /// Reads the control node, creating it if necessary, and sets a watch that wakes ``sleep(until:_:)``.
    private func readControl(_ attempt: Attempt) async throws(ZooKeeperError) -> ControlNode {
        let node = try await attempt.repeating { () throws(ZooKeeperError) in
            do throws(ZooKeeperError) {
                return try await attempt.watchData(at: controlPath)
            } catch {
                guard error.code == .noNode else { throw error }
                try await attempt.make(controlPath, [])
                return try await attempt.watchData(at: controlPath)
            }
        }
        return ControlNode(control: try ScheduleControl(node, at: controlPath), version: node.stat.version)
    }

    /// Sleeps until `end` or until a watch fires. Returns whether the control node may have changed; `nil` at a
    /// shutdown.
    private func sleep(until end: Instant, _ attempt: Attempt) async throws(ZooKeeperError) -> Bool? {
        try await shutdown.interrupting { () async throws(ZooKeeperError) in
            do throws(ZooKeeperError) {
                return try await attempt.wait(upTo: max(.zero, end.duration(since: client.runtime.now))) != nil
            } catch {
                try await attempt.recover(from: error)
                return true
            }
        }
    }

    private func perform(
        _ record: Schedule.Record, _ claim: Written, _ state: inout ScheduleState, _ job: Job
    ) async throws -> Schedule.Outcome {
        try hold.confirm()
        let run = Schedule.Run(
            dueMilliseconds: record.dueMilliseconds, firstDueMilliseconds: record.firstDueMilliseconds,
            attempt: record.attempt, token: FencingToken(claim.stat.mzxid), isManual: record.isManual, hold: hold,
            check: .check(path, version: claim.stat.version))
        state.began(at: claim.stat.mtime, run.token)
        var (outcome, failure): (Schedule.Outcome, (any Error)?) = (.succeeded, nil)
        let warning = OverrunWarning(recipe: .schedule, path: schedule.path)
        do {
            try await client.within(RecipeStep(.run, of: .schedule, at: schedule.path)) {
                try await TimeLimit.run(schedule.timeLimit, on: client, warning: warning, expiry: run.expiry) {
                    try await job(run)
                }
            }
            // A cancelled job may have left out a part of its work.
            if !schedule.trustsCancelledJob { try Task.checkCancellation() }
        } catch {
            let isInterrupted = await shutdown.isStop(error, on: client)
            (outcome, failure) = isInterrupted ? (.interrupted, nil) : (.failed, error)
        }
        let time = client.runtime.now.duration(since: claim.moment)
        let reason = failure?.descriptionForEvents.asRemark
        state.end(outcome, at: claim.stat.mtime + time.wholeMilliseconds, reason: reason)
        if let reason {
            client.tell(
                RecipeEvent(
                    .failed, of: .schedule, at: schedule.path, after: time, token: run.token.rawValue, reason: reason)
            )
        }
        return outcome
    }

    /// Returns whether to hand over to a standby, because the job has failed too often in a row on this host.
    private func handsOver(after failures: Int) async -> Bool {
        guard let limit = schedule.handOverAfter, failures >= max(1, limit), !shutdown.isRequested else { return false }
        // If the listing fails, stay active and check again after the next failure, which is reported like this one.
        guard let names = try? await client.children(of: schedule.schedulers.path).names,
            names.compactMap(ContenderName.init).count > 1
        else { return false }
        tell(.failed, "hands over to a standby after \(failures) \(failures == 1 ? "failure" : "failures in a row")")
        return true
    }

    /// Reports skipped due times to the instruments, except those skipped during a pause, which are expected.
    private func reportSkipped(_ records: [Schedule.Record]) {
        for record in records where record.outcome != .running && !record.isSkipped(because: .paused) {
            tell(.skipped, record.reason)
        }
    }

    private func tell(_ kind: RecipeEvent.Kind, _ reason: String?) {
        client.tell(RecipeEvent(kind, of: .schedule, at: schedule.path, reason: reason))
    }

    /// Atomically writes the new state and the operators' remaining requests. Returns `nil` if an operator has changed
    /// the control node since it was read.
    private func write(
        _ state: ScheduleState, over stat: Stat, checking controlNode: ControlNode, leaving rest: ScheduleControl
    ) async throws(ZooKeeperError) -> Written? {
        let operation: WriteOperation =
            rest == controlNode.control
            ? .check(controlPath, version: controlNode.version)
            : .setData(controlPath, rest.bytes, version: controlNode.version)
        do {
            return try await write(state, over: stat, with: [operation])
        } catch {
            guard error.code == .badVersion, error.path == controlPath else { throw error }
            return nil
        }
    }

    private func write(
        _ state: ScheduleState, over stat: Stat, with others: [WriteOperation] = []
    ) async throws(ZooKeeperError) -> Written {
        let (attempt, bytes) = (Attempt(client, schedule.path), state.bytes)
        while true {
            let sent = client.runtime.now
            do throws(ZooKeeperError) {
                let results = try await hold.guarded([.setData(path, bytes, version: stat.version)] + others)
                guard case .dataSet(let new)? = results.first else {
                    throw ZooKeeperError(.protocolViolation, path: path)
                }
                return Written(stat: new, moment: client.runtime.now)
            } catch {
                try await attempt.recover(from: error)
            }
            // The reply was lost. If the next version holds these bytes, the write was applied: a successor cannot have
            // claimed the same run, because its first write claims nothing.
            let node = try await attempt.repeating { () throws(ZooKeeperError) in try await client.data(at: path) }
            if node.stat.version == stat.version &+ 1, node.bytes == bytes {
                return Written(stat: node.stat, moment: sent)
            }
        }
    }
}
