import Recipes

/// The types, and what they conform to.
@available(*, deprecated)
func nameAddedTimedJobs() {
    let _: [any CustomStringConvertible.Type] = [Timetable.self]
    let _: [any Decodable.Type] = [Schedule.Outcome.self, Schedule.Record.self]
    let _: [any Encodable.Type] = [Schedule.Outcome.self, Schedule.Record.self]
    let _: [any Hashable.Type] = [
        Schedule.Missed.self, Schedule.Outcome.self, Schedule.Overrun.self, Schedule.Record.self, Timetable.self,
    ]
    let _: [any RawRepresentable.Type] = [Schedule.Outcome.self]
    let _: [any Sendable.Type] = [
        Schedule.self, Schedule.Missed.self, Schedule.Outcome.self, Schedule.Overrun.self, Schedule.Record.self,
        Schedule.Run.self, Schedule.Status.self, Timetable.self,
    ]
}

@available(*, deprecated)
func useSchedule() async throws {
    _ = Schedule(
        value() as any SessionSource, at: value() as String, value() as Timetable, missed: value() as Schedule.Missed,
        overrun: value() as Schedule.Overrun, attempts: value() as Int, identity: value() as String,
        acl: value() as [ACL])
    _ = Schedule(
        value() as EnsembleClient, at: "a", value() as Timetable, missed: .join, overrun: .skip, attempts: 1,
        identity: "a", acl: .clientDefault)
    _ = Schedule(value() as EnsembleClient, at: "a", value() as Timetable)
    let it: Schedule = value()
    try await it.run { (_: Schedule.Run) in try await later() }
    try await it.run { _ in try await later() }
    try await it.run(until: { try await later() }, { (_: Schedule.Run) in try await later() })
    try await it.run(until: { try await later() }, { _ in try await later() })
    do throws(ZooKeeperError) {
        let _: Schedule.Status? = try await it.status()
        let _: Schedule.Status? = try await Schedule.status(value() as any SessionSource, at: value() as String)
        let _: Schedule.Status? = try await Schedule.status(value() as EnsembleClient, at: "a")
    } catch { let _: ZooKeeperError = error }
}

@available(*, deprecated)
func useScheduleMissed() {
    let it: Schedule.Missed = value()
    let _: [Schedule.Missed] = [
        .catchUp(within: value() as Duration), .catchUp(within: .seconds(1)), .catchUp(), .join,
        .skip(after: value() as Duration), .skip(after: .seconds(1)), .skip(),
    ]
    switch it {
    case .catchUp(let part):
        let _: Duration = part
    case .join: break
    case .skip(let part):
        let _: Duration = part
    }
}

@available(*, deprecated)
func useScheduleOutcome() {
    let _: Schedule.Outcome? = Schedule.Outcome(rawValue: value() as String)
    let _: Schedule.Outcome? = Schedule.Outcome(rawValue: "a")
    let it: Schedule.Outcome = value()
    let _: [Schedule.Outcome] = [.running, .succeeded, .failed, .interrupted, .skipped]
    switch it {
    case .running: break
    case .succeeded: break
    case .failed: break
    case .interrupted: break
    case .skipped: break
    }
}

@available(*, deprecated)
func useScheduleOverrun() {
    let it: Schedule.Overrun = value()
    let _: [Schedule.Overrun] = [.delay, .skip]
    switch it {
    case .delay: break
    case .skip: break
    }
}

@available(*, deprecated)
func useScheduleRecord() throws {
    _ = try Schedule.Record(from: value() as any Decoder)
    let it: Schedule.Record = value()
    let _: Int64 = it.firstDueMilliseconds
    let _: Int64 = it.dueMilliseconds
    let _: Int = it.attempt
    let _: String = it.identity
    let _: Schedule.Outcome = it.outcome
    let _: String? = it.reason
    let _: FencingToken? = it.token
    let _: Int64? = it.startedMilliseconds
    let _: Int64? = it.endedMilliseconds
}

@available(*, deprecated)
func useScheduleRun() async {
    let it: Schedule.Run = value()
    let _: Int64 = it.dueMilliseconds
    let _: Int64 = it.firstDueMilliseconds
    let _: Int = it.attempt
    let _: FencingToken = it.token
    do throws(ZooKeeperError) {
        let _: [OperationResult] = try await it.guarded(value() as [WriteOperation])
        try await it.guarded([.delete("/a")])
    } catch { let _: ZooKeeperError = error }
}

@available(*, deprecated)
func useScheduleStatus() {
    let it: Schedule.Status = value()
    let _: String = it.timetable
    let _: Int64? = it.nextMilliseconds
    let _: [Schedule.Record] = it.runs
    let _: [Contender] = it.schedulers
}

@available(*, deprecated)
func useTimetable() {
    let it: Timetable = value()
    let _: String = it.description
    let _: Int64? = it.next(afterMilliseconds: value() as Int64)
    let _: Int64? = it.next(afterMilliseconds: 1)
    do throws(ZooKeeperError) {
        _ = try Timetable(value() as String, timeZone: value() as String)
        _ = try Timetable("a", timeZone: "a")
        _ = try Timetable("a")
        _ = try Timetable(every: value() as Duration)
        _ = try Timetable(every: .seconds(1))
    } catch { let _: ZooKeeperError = error }
}
