import ConclaveClient
import ConclaveCore
import ConclaveSimulator
import Recipes

/// The settings of the schedulers at one place.
struct ScheduleSetting {
    static let intervalMilliseconds: Int64 = 100

    let missed: Schedule.Missed
    let overrun: Schedule.Overrun
    let attempts: Int

    init(_ place: Scenario.Place) {
        // Catching up is limited, because clocks jump by up to a day and no scheduler could make up for that.
        missed =
            place.limit <= 2
            ? .catchUp(within: .seconds(10)) : place.limit == 3 ? .join : .skip(after: .milliseconds(60))
        overrun = place.limit == 4 ? .skip : .delay
        attempts = place.limit == 2 ? .max : place.limit == 3 ? 2 : 1
    }
}

/// One run of a schedule, as its job saw it.
struct JobRun: Sendable {
    let path: String
    let due: Int64
    let attempt: Int
    let token: Zxid
    let isManual: Bool
    var hasEnded = false
}

/// The error with which a job or a participant fails at random.
struct InjectedFailure: Error {}

extension SessionWorkload {
    /// Runs a scheduler, which is stopped and restarted now and then. At the end it runs until nothing is overdue.
    func keepSchedule(_ place: Scenario.Place) async throws {
        let setting = ScheduleSetting(place)
        let schedule = Schedule(
            sessions, at: place.path, try Timetable(every: .milliseconds(ScheduleSetting.intervalMilliseconds)),
            missed: setting.missed, overrun: setting.overrun, attempts: setting.attempts)
        await program.busy {
            while !program.isFinishing, !isOver {
                _ = await withRandomInterruption { patience in
                    try await schedule.run(until: { await program.pause(patience?.wholeMilliseconds ?? 60_000) }) {
                        try await work($0, place)
                    }
                }
                await program.rest()
            }
            _ = await judged {
                try await schedule.run(until: { await untilCaughtUp(schedule) }) { try await work($0, place) }
            }
        }
    }

    private func work(_ run: Schedule.Run, _ place: Scenario.Place) async throws {
        let number = program.journal.runs.count
        program.journal.runs.append(
            JobRun(
                path: place.path, due: run.dueMilliseconds, attempt: run.attempt, token: run.token.zxid,
                isManual: run.isManual))
        await program.pause(program.chance { $0.magnitude(1...250) })
        try Task.checkCancellation()
        if !program.isFinishing {
            // Write in a separate task, so that some writes arrive after the job has ended.
            program.aside {
                _ = await judged { try await run.guarded([.setData(place.runOutput, Array("\(run.token)".utf8))]) }
            }
        }
        program.journal.runs[number].hasEnded = true
        if program.chance({ $0.chance(perMille: 100) }) { throw InjectedFailure() }
    }

    /// Returns once every time that was due at the moment of the call has been handled.
    private func untilCaughtUp(_ schedule: Schedule) async {
        var target = Int64.max
        while !isOver, !Task.isCancelled {
            // Errors are ignored, because the loop repeats the calls.
            if let now = try? await client.setData(at: Self.beatPath, to: []).mtime {
                target = min(target, now)
                let status = try? await schedule.status()
                // The operator that paused the schedule may have died.
                if status?.pausedMilliseconds != nil { try? await schedule.resume() }
                if let status, status.nextMilliseconds ?? 0 > target, !status.isRunRequested { return }
            }
            for _ in 0..<5 { await program.rest() }
        }
    }

    /// Now and then an operator pauses the schedule for a while, or asks for a run.
    func operateSchedule(_ place: Scenario.Place) async {
        await dismiss(at: Schedule.schedulersPath(place.path))
        guard program.chance({ $0.below(3_000) < scenario.restMilliseconds }) else { return }
        // A call that fails may or may not have taken effect. The judge reads the outcome from the history.
        if program.chance({ $0.chance(perMille: 500) }) {
            program.journal.runRequests += 1
            try? await Schedule.runNow(sessions, at: place.path)
        } else {
            try? await Schedule.pause(sessions, at: place.path)
            await program.pause(program.chance { $0.magnitude(1...1_000) })
            try? await Schedule.resume(sessions, at: place.path)
        }
    }

    /// Now and then deletes the node of the contender that is on duty, as an operator might.
    func dismiss(at lock: String) async {
        guard program.chance({ $0.below(8_000) < scenario.restMilliseconds }) else { return }
        _ = await judged {
            if let first = try await Contenders(sessions, at: lock).list(limit: 1).first {
                try await client.delete(first.path)
            }
        }
    }
}
