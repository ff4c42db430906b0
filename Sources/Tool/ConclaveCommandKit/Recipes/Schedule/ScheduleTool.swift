import ConclaveArguments
import ConclaveClient
import ConclaveCore
import ConclaveSystem
import Recipes

/// `conclave schedule`: runs a command at due times, once in the cluster.
package enum ScheduleTool: ToolCommand {
    static let zone = OptionSpecification(
        "--zone", value: "NAME", help: "time zone of TIMES, such as Europe/Berlin (default: UTC, on every host)")
    static let missed = OptionSpecification(
        "--missed", value: "RULE", offers: .words(["join", "catch-up", "skip"]),
        help: "how to handle missed runs: join them into one (default), catch-up on each, or skip them")
    static let late = OptionSpecification(
        "--late", value: "TIME",
        help: "how late a run or its retry may begin (default: 7d with --missed catch-up, 1m with --missed skip)")
    static let overrun = OptionSpecification(
        "--overrun", value: "RULE", offers: .words(["delay", "skip"]),
        help: "how to handle runs that fall due while COMMAND is running: delay (default) or skip")
    static let attempts = OptionSpecification(
        "--attempts", value: "NUMBER",
        help: "start a run up to this many times if its host dies or is stopped meanwhile (default: 1)")
    static let timeLimit = OptionSpecification("--time-limit", value: "TIME", help: StepCommand.timeLimitHelp)
    static let drain = OptionSpecification(
        "--drain", value: "TIME",
        help:
            "after a signal, let COMMAND run this long or until a second signal (default: forward signals)"
    )
    static let handOver = OptionSpecification(
        "--hand-over-after", value: "NUMBER",
        help: "hand over to another host after this many consecutive failures; 0 for never (default: 3)")

    /// The options that apply only when running as a scheduler, and not to any of the actions.
    private static let serving = [
        missed, late, overrun, attempts, timeLimit, handOver, drain, LockTool.identity, LockTool.grace,
    ]

    package static let specification = CommandSpecification(
        "schedule", summary: "run a command on a cron schedule, once in the cluster",
        usage: "TIMES PATH [OPTIONS] -- COMMAND …",
        examples: """
            conclave schedule '0 3 * * *' /jobs/nightly --zone Europe/Berlin --time-limit 2h -- ./nightly.sh
            conclave schedule '@every 90s' /jobs/poll -- ./poll.sh
            conclave schedule status /jobs/nightly || ./alert.sh
            """,
        details: """
            Run the same command line on several hosts. One is the active scheduler and runs COMMAND at each due time, \
            and another takes over if it dies. Schedulers survive failed runs and outages, and stop on a signal.

            TIMES is a cron expression in quotes: minute, hour, day, month and weekday. In an expression with six \
            fields, the first field gives the seconds. CRON_TZ=ZONE may precede the expression. TIMES may also be a \
            short form such as @daily, or an interval. Intervals count from 1970, so '@every 7d' means Thursdays at \
            0:00 UTC.

            \(LockTool.supervision)

            COMMAND is stopped if this scheduler is no longer the active one. It receives these environment variables:
              CONCLAVE_FENCING_TOKEN  a number that increases with each run
              CONCLAVE_DUE            the due time, in seconds since 1970
              CONCLAVE_DUE_MS         the due time, in milliseconds since 1970
              CONCLAVE_FIRST_DUE      the earliest due time, if missed runs were joined
              CONCLAVE_ATTEMPT        the attempt number, starting at 1
              CONCLAVE_MANUAL         1 after 'conclave schedule run', else 0
            """,
        form: .runsCommand, besides: ScheduleActions.all,
        options: [zone] + serving + [ServiceClient.quiet] + ScheduleActions.options + ConnectionOptions.all,
        arguments: 2...Int.max, statuses: ConnectionOptions.statuses + ScheduleActions.statuses)

    package static func run(_ arguments: Arguments, _ context: ToolContext) async throws -> Int32 {
        guard arguments.command == nil else { return try await serve(arguments, context) }
        if let idle = (serving + (arguments.action == "next" ? [] : [zone])).first(where: arguments.has) {
            throw UsageError("\(idle.name) is for the form with COMMAND, not for \(arguments.action)")
        }
        return try await ScheduleActions.run(arguments, context)
    }

    private static func serve(_ arguments: Arguments, _ context: ToolContext) async throws -> Int32 {
        guard arguments.positional.count == 2 else {
            throw UsageError("too many arguments before --; put TIMES in quotes, as in '0 3 * * *'")
        }
        if arguments.positional[0].hasPrefix("/") {
            throw UsageError("TIMES comes before PATH; expected: \(specification.usage)")
        }
        let timetable = try timetable(arguments, at: 0)
        let (missed, overrun) = (try missedRule(arguments), try overrunRule(arguments))
        let path = try arguments.path(at: 1)
        let attempts = try arguments.integer(attempts, in: 1...1_000_000) ?? 1
        let failures = try arguments.integer(handOver, in: 0...1_000_000) ?? 3
        let limit = try arguments.positiveDuration(timeLimit)
        let (service, closing) = (ServiceClient(arguments, context), OneShot<Void>())
        let command = ScheduledCommand(
            words: arguments.command ?? [], path: path, grace: try arguments.duration(LockTool.grace),
            drain: try arguments.duration(drain), service: service, context: context)
        try ProgramPath.check(command.words, along: context.environment["PATH"])
        try await service.run { client in
            var schedule = Schedule(
                client, at: path, timetable, missed: missed, overrun: overrun, attempts: attempts, timeLimit: limit,
                handOverAfter: failures == 0 ? nil : failures, identity: LockTool.identity(arguments))
            schedule.trustsCancelledJob = true
            schedule.observer = { service.say("\(path) \(ScheduleText.outlook($0))") }
            try await schedule.run(closing: closing) {
                try await command.perform($0, on: client.session, closing: closing)
            }
        }
        return context.interrupts.last.map(ExitCode.signal) ?? ExitCode.success
    }

    static func timetable(_ arguments: Arguments, at index: Int) throws(UsageError) -> Timetable {
        do {
            return try Timetable(arguments.positional[index], zone: arguments.text(zone))
        } catch {
            throw UsageError(error.message)
        }
    }

    private static func missedRule(_ arguments: Arguments) throws(UsageError) -> Schedule.Missed {
        let limit = try arguments.duration(late)
        switch arguments.text(missed) ?? "join" {
        case "catch-up": return limit.map { .catchUp(within: $0) } ?? .catchUp()
        case "skip": return limit.map { .skip(after: $0) } ?? .skip()
        case "join" where limit == nil: return .join
        case "join": throw UsageError("--late needs --missed catch-up or --missed skip")
        case let other: throw UsageError("--missed must be join, catch-up or skip, not \"\(other)\"")
        }
    }

    private static func overrunRule(_ arguments: Arguments) throws(UsageError) -> Schedule.Overrun {
        switch arguments.text(overrun) ?? "delay" {
        case "delay": .delay
        case "skip": .skip
        case let other: throw UsageError("--overrun must be delay or skip, not \"\(other)\"")
        }
    }
}
