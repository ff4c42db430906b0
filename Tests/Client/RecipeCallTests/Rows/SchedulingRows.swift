import ConclaveSystem
import Recipes

func addScheduling(to table: Table) {
    let partitioner = table.recipe("Partitioner") {
        Partitioner($0.client, at: $0.path, member: "member", shares: [$0.name], settle: .zero)
    }
    let named = table.recipe("Partitioner", "by the member's name") {
        Partitioner($0.client, at: $0.path, member: $0.name, shares: ["share"], settle: .zero)
    }
    let assigned = rival { s in try await partitioner(s).run { _ in try await s.work() } }
    for (subject, blocked) in [(partitioner, assigned), (named, nil)] {
        subject.row(
            "run(until:_:), without an end", .wait, body: .runsAgain, records: .nothing, isNamed: true, blocked: blocked
        ) {
            partitioner, s in
            try await s.untilWorked { work in try await partitioner.run { _ in try await work() } }
        }
    }
    partitioner.row("run(until:_:)", .wait, body: .runsAgain, records: .nothing, blocked: assigned) { partitioner, s in
        try await s.gracefully { end, work in try await partitioner.run(until: end) { _ in try await work() } }
    }
    partitioner.row("assignment()", .read, given: assigned) { it, _ in try await check(it.assignment() != nil) }
    partitioner.row("holders(of:)", .read, given: assigned) { try await check($0.holders(of: $1.name).count == 1) }

    addCommands(to: table)
    addSchedules(to: table)
}

private func addCommands(to table: Table) {
    let channel = table.recipe("CommandChannel") { CommandChannel($0.client, at: $0.path) }
    let published: Arrangement = { try await channel($0).publish("given") }
    let commands: @Sendable (Stage) async throws -> Int = { try await channel($0).statuses().count }
    let newest: @Sendable (Stage) async throws -> Int32 = {
        try await required(channel($0.peer).statuses().last).number
    }
    let obey: Arrangement = { s in
        try await channel(s).run(as: s.name, startingAt: .oldest) { _ in
            try await s.work()
            return CommandOutcome()
        }
    }
    // A client that is known and offline, and a command that waits for it.
    let enrolled: Arrangement = { s in
        try await s.run {
            try await obey(s)
        } until: {
            try await eventually { try await !channel(s).clients().isEmpty }
        }
        try await published(s)
    }
    channel.row("publish(_:timeout:) of [UInt8]", .timedWrite, given: published, effect: commands) {
        try await $0.publish([1], timeout: $1.timeout)
    }
    channel.row("publish(_:timeout:) of String", .timedWrite, effect: commands) {
        try await $0.publish("mine", timeout: $1.timeout)
    }
    let acknowledged = WorkRecord.shown { try await channel($0).statuses().contains { !$0.acknowledged.isEmpty } }
    let obeyed = rival { s in
        try await published(s)
        try await obey(s)
    }
    channel.row(
        "run(as:startingAt:timeout:until:_:), without an end", .join, body: .runsAgain, records: acknowledged,
        given: published,
        blocked: obeyed
    ) { it, s in
        try await s.untilWorked { work in
            try await it.run(as: s.name, startingAt: .oldest, timeout: s.timeout) { _ in
                try await work()
                return CommandOutcome()
            }
        }
    }
    channel.row(
        "run(as:startingAt:timeout:until:_:)", .join, body: .runsAgain, records: acknowledged, given: published,
        blocked: obeyed
    ) {
        it, s in
        try await s.gracefully { end, work in
            try await it.run(as: s.name, startingAt: .oldest, timeout: s.timeout, until: end) { _ in
                try await work()
                return CommandOutcome()
            }
        }
    }
    channel.row("clients()", .read, given: enrolled) { channel, _ in try await check(channel.clients().count == 1) }
    channel.row("status(of:)", .read, given: published) { try await check($0.status(of: newest($1)) != nil) }
    channel.row("statuses(limit:)", .read, given: published) { it, _ in try await check(!it.statuses().isEmpty) }
    channel.row("withdraw(_:)", .write, given: published, effect: { try await -commands($0) }) {
        try await $0.withdraw(newest($1))
    }
    channel.row("prune(keeping:)", .write, given: published) {
        try await $0.prune(keeping: 0)
        try await check(commands($1.peer) == 0)
    }
    channel.row("forget(_:)", .write, given: enrolled) { try await check($0.forget($1.name)) }
    let answered: Arrangement = { s in
        try await published(s)
        s.start { try await obey(s) }
        try await eventually { try await channel(s).statuses().last?.acknowledged.count == 1 }
    }
    channel.row("progress(of:)", .wait, given: answered, blocked: enrolled) {
        try await follow($0.progress(of: newest($1))) { $0.acknowledged.count == 1 }
    }
}

private func addSchedules(to table: Table) {
    let schedule = table.recipe("Schedule") {
        Schedule($0.client, at: $0.path, try Timetable(every: .milliseconds(200)))
    }
    let running = rival { s in try await schedule(s).run { _ in try await s.work() } }
    let succeeded = WorkRecord.shown {
        try await schedule($0).status()?.runs.contains { $0.outcome == .succeeded } == true
    }
    schedule.row("run(until:_:), without an end", .wait, body: .runsAgain, records: succeeded, blocked: running) {
        schedule, s in
        try await s.untilWorked { work in try await schedule.run { _ in try await work() } }
    }
    schedule.row("run(until:_:)", .wait, body: .runsAgain, records: succeeded, blocked: running) { schedule, s in
        try await s.gracefully { end, work in try await schedule.run(until: end) { _ in try await work() } }
    }
    schedule.row("status()", .read, given: running) { schedule, _ in try await check(schedule.status() != nil) }
    schedule.row("status(_:at:)", .read, given: running) {
        try await check(Schedule.status($1.client, at: $1.path) != nil)
    }
    schedule.row("list(_:below:)", .read, given: running) {
        try await check(Schedule.list($1.client, below: $1.path) == [$1.path])
    }
    let status: @Sendable (Stage) async throws -> Schedule.Status = { try await required(schedule($0.peer).status()) }
    let paused: Arrangement = { s in
        try await running(s)
        try await schedule(s).pause()
    }
    let orders: [(name: String, given: Arrangement, isDone: @Sendable (Schedule.Status) -> Bool)] = [
        ("runNow", running, { $0.isRunRequested }), ("pause", running, { $0.pausedMilliseconds != nil }),
        ("resume", paused, { $0.pausedMilliseconds == nil }),
    ]
    for (name, given, isDone) in orders {
        schedule.row(name + "()", .write, given: given) { it, s in
            if name == "runNow" {
                try await it.runNow()
            } else if name == "pause" {
                try await it.pause()
            } else {
                try await it.resume()
            }
            try await check(isDone(status(s)))
        }
        schedule.row(name + "(_:at:)", .write, given: given) { _, s in
            switch name {
            case "runNow": try await Schedule.runNow(s.client, at: s.path)
            case "pause": try await Schedule.pause(s.client, at: s.path)
            default: try await Schedule.resume(s.client, at: s.path)
            }
            try await check(isDone(status(s)))
        }
    }

    let run = table.handle("Schedule.Run") { s in
        let first = OneShot<Schedule.Run>()
        s.start {
            try await schedule(s).run { run in
                first.fire(run)
                try await s.endWork.wait()
            }
        }
        try await eventually { first.value != nil }
        return try required(first.value)
    }
    run.row("guarded(_:)", .guardedWrite) { try await $0.guarded([.create($1.path + "-proof", [])]) }
}
