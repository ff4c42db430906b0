import ConclaveArguments
import ConclaveClient
import ConclaveCore
import ConclaveSystem
import Recipes

/// `conclave members`: lists, watches or joins a group.
package enum MembersTool: ToolCommand {
    static let json = OptionSpecification("--json", help: "print one JSON object per line")
    static let count = OptionSpecification(
        "--count", value: "NUMBER", for: ["watch health": "exit after this many lines"])
    static let payload = OptionSpecification(
        "--payload", value: "TEXT", takesBytes: true, for: ["join": "text to publish with the member's name"])
    static let party = OptionSpecification("--party", for: ["join": "create the kind of node that kazoo's Party uses"])
    static let beat = OptionSpecification("--beat", value: "TIME", for: ["join": "send a heartbeat this often"])
    static let timeout = OptionSpecification(
        "--timeout", value: "TIME",
        for: ["join": "if another member has the name, wait at most this long (default: no limit)"])
    static let suspect = OptionSpecification(
        "--suspect-after", value: "TIME", for: ["health": "a member without a heartbeat for this long is suspect"])
    static let dead = OptionSpecification(
        "--dead-after", value: "TIME", for: ["health": "a member without a heartbeat for this long is dead"])

    package static let specification = CommandSpecification(
        "members", summary: "list, watch or join a group",
        actions: [
            .init("list", "PATH", arguments: 1...1, help: "print the members"),
            .init(
                "watch", "PATH", arguments: 1...1,
                help: "print the members, then a line for each one that joins, leaves or changes"),
            .init(
                "health", "PATH", arguments: 1...1,
                help: "print whether each member is alive, suspect or dead, then each change of state"),
            .init("join", "PATH NAME", arguments: 2...2, help: "make NAME a member until this process exits"),
        ],
        examples: """
            conclave members join /groups/workers host-7 --payload 10.0.0.7:9000 --beat 1s &
            conclave members health /groups/workers --suspect-after 3s
            """,
        details: """
            The health action judges members by their heartbeats if you give --suspect-after or --dead-after. Without \
            them a member is dead when its session has ended. The watch, health and join actions resume after an \
            outage.

            Groups of Curator (GroupMember) and kazoo (Party) work too.
            """,
        options: [json, count, payload, party, beat, timeout, suspect, dead] + ConnectionOptions.all,
        rejectsUnusedOptions: true,
        statuses: ConnectionOptions.statuses + [
            (ExitCode.notAcquired, "join: timed out because another member has the name")
        ])

    package static func run(_ arguments: Arguments, _ context: ToolContext) async throws -> Int32 {
        let action = arguments.action
        let limit = try arguments.integer(count, in: 1...Int.max)
        let times = (
            beat: try arguments.duration(beat), timeout: try arguments.duration(timeout),
            suspect: try arguments.duration(suspect), dead: try arguments.duration(dead)
        )
        let path = try arguments.path(at: 1, allowsRoot: true)
        let naming: Group.Naming = arguments.has(party) ? .party : .member
        if action == "list" {
            return try await ConnectionOptions.withClient(arguments, context) { client in
                show(try await Group(client, at: path, naming: naming).members(), arguments, context)
                return ExitCode.success
            }
        }
        var shown = 0
        // The timeout applies only to the first join. After an outage, this member's node from the previous session may
        // still exist for a while.
        var joinTimeout = times.timeout
        return try await ConnectionOptions.withSessions(arguments, context) { client in
            let group = Group(client, at: path, naming: naming)
            switch action {
            case "watch":
                try await watch(group, &shown, limit, arguments, context)
            case "health":
                let monitor = HeartbeatMonitor(client, at: path, suspectAfter: times.suspect, deadAfter: times.dead)
                try await health(monitor, &shown, limit, arguments, context)
            default:
                let (name, timeout) = (arguments.positional[2], joinTimeout)
                joinTimeout = nil
                try await group.withMembership(
                    as: name, payload: arguments.bytes(payload) ?? [], timeout: timeout,
                    beatingEvery: times.beat
                ) { member in
                    context.console.report("joined \(member.path)")
                    _ = try await member.lost()
                }
            }
            return ExitCode.success
        }
    }

    private static func show(_ members: [GroupMember], _ arguments: Arguments, _ context: ToolContext) {
        if arguments.has(json) {
            for member in members { context.console.line(object(member, []).text) }
            return
        }
        let style = context.console.style
        let now = SystemClock.wallTime().milliseconds
        let head = ["identity", "member for", "session", "payload"].map(style.dim)
        let rows = members.map { member in
            [
                member.identity, DurationText.format(.milliseconds(max(0, now - member.joinedMilliseconds))),
                "\(member.session)", DataText.preview(member.payload),
            ]
        }
        for line in Columns.table(context.console.isTerminal ? [head] + rows : rows) { context.console.line(line) }
    }

    private static func watch(
        _ group: Group, _ shown: inout Int, _ limit: Int?, _ arguments: Arguments, _ context: ToolContext
    ) async throws {
        for try await change in group.changes {
            for (word, members) in [("left", change.left), ("joined", change.joined), ("changed", change.changed)] {
                for member in members {
                    if arguments.has(json) {
                        context.console.line(object(member, [("event", .string(word))]).text)
                    } else {
                        let text = [word, member.identity, DataText.preview(member.payload)]
                        context.console.line(text.filter { !$0.isEmpty }.joined(separator: " "))
                    }
                    shown += 1
                    if shown == limit { return }
                }
            }
        }
    }

    private static func health(
        _ monitor: HeartbeatMonitor, _ shown: inout Int, _ limit: Int?, _ arguments: Arguments, _ context: ToolContext
    ) async throws {
        for try await report in monitor.reports {
            for health in report.changed {
                if arguments.has(json) {
                    let more: [(key: String, value: JSON)] = [
                        ("condition", .string(word(health.condition))),
                        ("lastBeat", .integer(health.lastBeatMilliseconds)),
                    ]
                    context.console.line(object(health.member, more).text)
                } else {
                    let time = DateText.precise(health.lastBeatMilliseconds)
                    context.console.line("\(health.member.identity) \(word(health.condition)), last heard \(time)")
                }
                shown += 1
                if shown == limit { return }
            }
        }
    }

    private static func word(_ condition: HeartbeatMonitor.Health.Condition) -> String {
        switch condition {
        case .alive: "alive"
        case .suspect: "suspect"
        case .dead(.gone): "gone"
        case .dead(.silent): "dead"
        }
    }

    private static func object(_ member: GroupMember, _ more: [(key: String, value: JSON)]) -> JSON {
        var members = more
        members += [("name", .string(member.name)), ("identity", .string(member.identity))]
        if let text = String(validating: member.payload, as: UTF8.self) {
            members.append(("payload", .string(text)))
        } else {
            members.append(("payloadBase64", .string(Base64.encode(member.payload))))
        }
        members += [
            ("session", .string(member.session.description)), ("joined", .integer(member.joinedMilliseconds)),
            ("written", .integer(member.writtenMilliseconds)),
        ]
        return .object(members)
    }
}
