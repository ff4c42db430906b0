import ConclaveClient
import ConclaveCore
import ConclaveSystem

/// The scheduler on duty: writes what ``ScheduleState`` decides, sleeps, and runs the job.
///
/// Every write is guarded by the duty and by the node's version. Its answer tells the ensemble's time.
struct Scheduler: Sendable {
    /// A write that was performed.
    private struct Written: Sendable {
        let stat: Stat
        /// About when, by the own clock.
        let moment: Instant
    }

    /// The node of the operators, as it was read.
    private struct Orders {
        let control: ScheduleControl
        let version: Int32
    }

    typealias Job = (Schedule.Run) async throws -> Void

    static let recipe = "schedule"

    let schedule: Schedule
    let hold: Hold
    let closing: OneShot<Void>

    private var client: ZooKeeperClient { hold.client }
    private var path: String { Schedule.statePath(schedule.path) }
    private var controlPath: String { Schedule.controlPath(schedule.path) }

    /// Returns when the duty is to be given up.
    func run(_ job: Job) async throws {
        let attempt = Attempt(client, schedule.path, schedule.schedulers.acl)
        for round in 1... {
            do {
                try await attempt.make(path, [])
                let node = try await attempt.repeating { () throws(ZooKeeperError) in try await client.data(at: path) }
                return try await keep(node, attempt, job)
            } catch let error as ZooKeeperError where error.code == .badVersion || error.code == .noNode {
                // Somebody has changed or removed a node by hand.
                guard round < RecipeLimits.attempts.value else { throw error }
            }
        }
    }

    private func keep(_ node: NodeData, _ attempt: Attempt, _ job: Job) async throws {
        var state = try ScheduleState(node, at: path)
        let rules = rules(for: state)
        state.takeOver()
        var orders = try await readOrders(attempt)
        var written = try await write(state, over: node.stat)
        var (hasWaited, failures) = (false, 0)
        // Whether it was paused when the observer last heard of it.
        var told: Bool?
        while closing.value == nil {
            var new = state
            let claimed = new.advance(to: written.stat.mtime, rules, orders.control, hasWaited: hasWaited)
            let hasMoved = new != state
            let rest = orders.control.settled(by: new)
            var isStale = rest != orders.control
            if hasMoved || isStale {
                guard let decided = try await write(new, over: written.stat, heeding: orders, leaving: rest) else {
                    orders = try await readOrders(attempt)
                    written = try await write(state, over: written.stat)
                    continue
                }
                tellSkipped(new.runs.filter { !state.runs.contains($0) })
                (state, written) = (new, decided)
            }
            if let claimed {
                failures = try await perform(claimed, written, &state, job) == .failed ? failures + 1 : 0
                // Also when the scheduler is cancelled.
                written = try await client.runToEnd { [state, written] () async throws(ZooKeeperError) in
                    try await write(state, over: written.stat)
                }
                hasWaited = false
                if await handsOver(after: failures) { return }
                guard isStale else { continue }
            } else if !isStale {
                let time = (state.next ?? .max) - written.stat.mtime
                // What is due and has not moved waits for the end of a pause.
                if time <= 0, hasMoved { continue }
                let status = Schedule.Status(state, rest, schedulers: [], at: written.stat.mtime)
                if told != (rest.pausedSince != nil) { schedule.observer?(status) }
                told = rest.pausedSince != nil
                let pause = time > 0 ? min(.milliseconds(time), RecipeLimits.clockReading) : RecipeLimits.clockReading
                guard let isCalled = try await sleep(until: written.moment.advanced(by: pause), attempt) else { return }
                (hasWaited, isStale) = (true, isCalled)
            }
            if isStale { orders = try await readOrders(attempt) }
            written = try await write(state, over: written.stat)
        }
    }

    /// The own rules, with the timetable that they replace.
    private func rules(for state: ScheduleState) -> ScheduleRules {
        var rules = schedule.rules
        guard !state.timetable.isEmpty, state.timetable != rules.timetable.description else { return rules }
        // Without it only the first of its overdue times is known.
        rules.former = try? Timetable(state.timetable)
        tell(.differs, "the timetable changes from \(state.timetable) to \(rules.timetable)")
        return rules
    }

    /// Reads what operators have asked for, and leaves a watch for ``sleep(until:_:)``.
    private func readOrders(_ attempt: Attempt) async throws(ZooKeeperError) -> Orders {
        let node = try await attempt.repeating { () throws(ZooKeeperError) in
            do throws(ZooKeeperError) {
                return try await attempt.watchData(at: controlPath)
            } catch {
                guard error.code == .noNode else { throw error }
                try await attempt.make(controlPath, [])
                return try await attempt.watchData(at: controlPath)
            }
        }
        return Orders(control: try ScheduleControl(node, at: controlPath), version: node.stat.version)
    }

    /// - Returns: whether an operator may have asked for something; `nil` if the scheduler is to end.
    private func sleep(until end: Instant, _ attempt: Attempt) async throws(ZooKeeperError) -> Bool? {
        try await Duty.unless(closing) { () async throws(ZooKeeperError) in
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
        var (outcome, reason): (Schedule.Outcome, String?) = (.succeeded, nil)
        do {
            try await client.within(RecipeStep(.run, of: Self.recipe, at: schedule.path)) {
                try await TimeLimit.run(schedule.timeLimit, on: client.runtime, expiry: run.expiry) {
                    try await job(run)
                }
            }
        } catch {
            let isInterrupted = await Duty.isStop(error, closing, on: client.runtime)
            (outcome, reason) = isInterrupted ? (.interrupted, nil) : (.failed, "\(error)")
        }
        let time = client.runtime.now.duration(since: claim.moment)
        state.end(outcome, at: claim.stat.mtime + time.wholeMilliseconds, reason: reason)
        if let reason {
            client.tell(
                RecipeEvent(
                    .failed, of: Self.recipe, at: schedule.path, after: time, token: run.token.rawValue,
                    reason: reason.asRemark))
        }
        return outcome
    }

    /// Whether another host is to try its luck.
    private func handsOver(after failures: Int) async -> Bool {
        guard let limit = schedule.handOverAfter, failures >= max(1, limit), closing.value == nil else { return false }
        // Who cannot find out keeps the duty, and asks again after the next failure.
        guard let names = try? await client.children(of: schedule.schedulers.path).names,
            names.compactMap(ContenderName.init).count > 1
        else { return false }
        tell(.failed, "gives the duty away after \(failures) \(failures == 1 ? "failure" : "failures in a row")")
        return true
    }

    /// Times of a pause are no news.
    private func tellSkipped(_ records: [Schedule.Record]) {
        for record in records where record.outcome != .running && !record.isSkipped(because: .paused) {
            tell(.skipped, record.reason)
        }
    }

    private func tell(_ kind: RecipeEvent.Kind, _ reason: String?) {
        client.tell(RecipeEvent(kind, of: Self.recipe, at: schedule.path, reason: reason))
    }

    /// Writes a decision together with what is left of the orders; `nil` if an operator came in between.
    private func write(
        _ state: ScheduleState, over stat: Stat, heeding orders: Orders, leaving rest: ScheduleControl
    ) async throws(ZooKeeperError) -> Written? {
        let operation: WriteOperation =
            rest == orders.control
            ? .check(controlPath, version: orders.version) : .setData(controlPath, rest.bytes, version: orders.version)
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
            // No successor can have written the same claim: its first write claims nothing.
            let node = try await attempt.repeating { () throws(ZooKeeperError) in try await client.data(at: path) }
            if node.stat.version == stat.version &+ 1, node.bytes == bytes {
                return Written(stat: node.stat, moment: sent)
            }
        }
    }
}
