import ConclaveClient
import ConclaveCore
import ConclaveSimulator
import Recipes

/// What the schedulers of a place were told.
struct ScheduleSetting {
    static let intervalMilliseconds: Int64 = 100

    let missed: Schedule.Missed
    let overrun: Schedule.Overrun
    let attempts: Int

    init(_ place: Scenario.Place) {
        // Clocks jump by up to a day, which nobody could catch up with.
        missed =
            place.limit <= 2
            ? .catchUp(within: .seconds(10)) : place.limit == 3 ? .join : .skip(after: .milliseconds(60))
        overrun = place.limit == 4 ? .skip : .delay
        attempts = place.limit == 2 ? .max : place.limit == 3 ? 2 : 1
    }
}

/// A run as its job saw it.
struct JobRun: Sendable {
    let path: String
    let due: Int64
    let attempt: Int
    let token: Zxid
    let isManual: Bool
    var hasEnded = false
}

/// What a job or a participant throws when it does not feel like it.
struct Reluctance: Error {}

extension Play {
    /// Is a scheduler: stopped and started again now and then, and in the end until nothing is overdue.
    func keepSchedule(_ place: Scenario.Place) async throws {
        let setting = ScheduleSetting(place)
        let schedule = Schedule(
            sessions, at: place.path, try Timetable(every: .milliseconds(ScheduleSetting.intervalMilliseconds)),
            missed: setting.missed, overrun: setting.overrun, attempts: setting.attempts)
        await program.busy {
            while !program.isFinishing, !isOver {
                _ = await impatiently { patience in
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
            // Beside the job, so that some come after its end.
            program.aside {
                _ = await judged { try await run.guarded([.setData(place.runOutput, Array("\(run.token)".utf8))]) }
            }
        }
        program.journal.runs[number].hasEnded = true
        if program.chance({ $0.chance(perMille: 100) }) { throw Reluctance() }
    }

    /// Returns when every time has been dealt with that was due when it was called.
    private func untilCaughtUp(_ schedule: Schedule) async {
        var target = Int64.max
        while !isOver, !Task.isCancelled {
            // Whatever fails is asked again.
            if let now = try? await client.setData(at: Self.beatPath, to: []).mtime {
                target = min(target, now)
                let status = try? await schedule.status()
                // Its operator may have died.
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
        // What fails has happened or not; the judge reads which.
        if program.chance({ $0.chance(perMille: 500) }) {
            program.journal.runRequests += 1
            try? await Schedule.runNow(sessions, at: place.path)
        } else {
            try? await Schedule.pause(sessions, at: place.path)
            await program.pause(program.chance { $0.magnitude(1...1_000) })
            try? await Schedule.resume(sessions, at: place.path)
        }
    }

    /// Now and then an operator deletes the node of whoever is on duty.
    func dismiss(at lock: String) async {
        guard program.chance({ $0.below(8_000) < scenario.restMilliseconds }) else { return }
        _ = await judged {
            if let first = try await Contenders(sessions, at: lock).list(limit: 1).first {
                try await client.delete(first.path)
            }
        }
    }
}
