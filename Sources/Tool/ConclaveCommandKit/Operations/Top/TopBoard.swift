import ConclaveAdmin
import ConclaveCore
import RecipeLayouts

/// Builds the display of `conclave top` from the servers' replies.
package struct TopBoard {
    private struct Row {
        let server: String
        let status: ServerStatus
        var metrics: [Substring: Double] = [:]
        var requestRate: Double?
        var writeRate: Double?
    }

    /// A numeric column. These columns follow the server, role and zxid columns.
    private typealias Figure = (title: String, key: String, places: Int, value: Double?)

    private static let changeLimit = 8
    /// The number of four-letter words in each poll. A server counts them as requests, so they are subtracted from its
    /// rate.
    private static let wordsPerPoll = 2
    /// The columns in the order in which they are dropped on a narrow terminal. Those without any value are dropped
    /// first.
    private static let dispensable = [
        "max ms", "watches", "nodes", "avg ms", "conns", "queued", "sync ms", "write p99",
    ]

    private let servers: [String]
    private var rows: [Row] = []
    private var moment = Moment(.start, WallTime(milliseconds: 0))
    /// The recent changes of the servers' roles, oldest first.
    private var changes: [(time: Instant, text: String)] = []

    package init(servers: [String]) { self.servers = servers }

    package var hasAnswer: Bool { rows.contains { $0.status.problem == nil } }

    /// Takes the answers to `srvr` and `mntr`, both in the order of the servers.
    package mutating func take(statuses: [WordProbe.Answer], metrics: [WordProbe.Answer], at next: Moment) {
        let seconds = Double(max(1, next.now.milliseconds(since: moment.now))) / 1_000
        var fresh = zip(servers, statuses).map { Row(server: $0, status: ServerStatus($1)) }
        for index in fresh.indices {
            fresh[index].metrics = Self.numbers(in: metrics[index])
            guard index < rows.count else { continue }
            let (old, new) = (rows[index].status, fresh[index].status)
            if old.mode != new.mode { changes.append((next.now, "\(servers[index]): \(old.mode) → \(new.mode)")) }
            // Skip the rate if the counter has decreased, which happens after a restart or `srst`.
            if let before = old.received, let now = new.received, now >= before {
                fresh[index].requestRate = Double(max(0, now - before - Self.wordsPerPoll)) / seconds
            }
            fresh[index].writeRate = old.lag(behind: new.zxid).map { Double($0) / seconds }
        }
        (rows, moment, changes) = (fresh, next, changes.suffix(Self.changeLimit))
    }

    package func lines(width: Int, style: Style) -> [String] {
        let problems = rows.compactMap { row in row.status.problem.map { style.red("\(row.server): \($0.visible())") } }
        let history = changes.reversed().map {
            [style.dim("\(moment.now.milliseconds(since: $0.time) / 1_000) s ago"), $0.text]
        }
        let parts = [[headline(style)], table(width, style), problems, recipes(style), Columns.table(history)]
        return Array(parts.filter { !$0.isEmpty }.joined(separator: [""]))
    }

    package var json: JSON {
        let servers = rows.map { row in
            var members: [(key: String, value: JSON)] = [
                ("server", .string(row.server)), ("role", .string(row.status.mode.description)),
                ("problem", row.status.problem.map(JSON.string) ?? .null),
                ("zxid", row.status.zxid.map { .string($0.description) } ?? .null),
            ]
            for (_, key, places, value) in figures(row) {
                members.append((key, value.map { places == 0 ? .integer(Int64($0.rounded())) : .number($0) } ?? .null))
            }
            return JSON.object(members)
        }
        return .object([("time", .integer(moment.wall.milliseconds)), ("servers", .array(servers))])
    }

    /// The leader's row. If two servers claim to lead, this is the one with the higher zxid.
    private var leader: Row? {
        rows.filter { $0.status.mode == .leader }.max { $0.status.zxid ?? .zero < $1.status.zxid ?? .zero }
    }

    private func headline(_ style: Style) -> String {
        let modes = rows.map(\.status.mode)
        let serving = "\(modes.count(where: \.hasQuorum)) of \(rows.count) serving"
        if let leader {
            return style.bold("\(leader.server) leads epoch \(leader.status.zxid?.epoch ?? 0), \(serving)")
        }
        if modes.contains(.standalone) { return style.bold(serving) }
        guard modes.contains(where: \.hasQuorum) else { return style.red("no leader, \(serving)") }
        return style.yellow("the leader is not among these servers, \(serving)")
    }

    private func figures(_ row: Row) -> [Figure] {
        let status = row.status
        let number = { (count: Int?) in count.map { Double($0) } }
        let all: [Figure] = [
            ("behind", "behind", 0, number(status.lag(behind: leader?.status.zxid))),
            ("req/s", "requestsPerSecond", 0, row.requestRate), ("txn/s", "transactionsPerSecond", 0, row.writeRate),
            ("avg ms", "averageLatency", 2, status.averageMilliseconds),
            // Do not count the connection of this poll.
            ("conns", "connections", 0, number(status.connections.map { max(0, $0 - 1) })),
            ("queued", "outstanding", 0, number(status.outstanding)), ("nodes", "nodes", 0, number(status.nodes)),
            ("watches", "watches", 0, row.metrics["watch_count"]),
            ("write p99", "writeLatencyP99", 0, row.metrics["p99_updatelatency"]),
            ("sync ms", "averageSync", 2, row.metrics["avg_fsynctime"]),
            ("max ms", "maximumLatency", 0, status.longestMilliseconds),
        ]
        // Cap the values, so that converting them to integers cannot overflow whatever a server reports.
        return all.map { ($0.title, $0.key, $0.places, $0.value.map { min($0, 1e14) }) }
    }

    private func table(_ width: Int, _ style: Style) -> [String] {
        var cells = [["server", "role", "zxid"]]
        for row in rows {
            let (mode, name) = (row.status.mode, row.status.mode.description)
            let role = mode == .leader ? style.green(name) : mode.hasQuorum ? name : style.red(name)
            cells.append([row.server, role, row.status.zxid?.description ?? "-"])
        }
        let all = rows.map(figures)
        for (index, figure) in (all.first ?? []).enumerated() {
            let values = all.map { $0[index].value.map { DurationText.fixed($0, places: figure.places) } ?? "-" }
            let column = [figure.title] + values
            let widest = column.map(\.count).max() ?? 0
            cells = zip(cells, column).map { $0 + [String(repeating: " ", count: widest - $1.count) + $1] }
        }
        var titles = (all.first ?? []).map(\.title)
        let empty = Self.dispensable.filter { title in !all.joined().contains { $0.title == title && $0.value != nil } }
        for title in empty + Self.dispensable + titles.reversed() {
            guard TextWidth.columns(Columns.table(cells)[0]) > width else { break }
            guard let index = titles.firstIndex(of: title) else { continue }
            for row in cells.indices { cells[row].remove(at: cells[row].count - titles.count + index) }
            titles.remove(at: index)
        }
        cells[0] = cells[0].map(style.dim)
        return Columns.table(cells)
    }

    /// Returns the table of recipe totals from a Conclave server that has a quorum. A server without a quorum may have
    /// stale data.
    private func recipes(_ style: Style) -> [String] {
        let current = rows.filter(\.status.mode.hasQuorum).map(\.metrics)
        guard let metrics = current.first(where: { $0["conclave_locks"] != nil }) else { return [] }
        let used = RecipeKind.contended.map(\.rawValue).compactMap { kind -> [String]? in
            let counts = ["s", "_holders", "_waiters", "_longest_wait_seconds"].map {
                Int(metrics["conclave_\(kind)\($0)"] ?? 0)
            }
            guard counts[0] > 0 else { return nil }
            let wait =
                counts[2] == 0 ? "-" : counts[3] < 60 ? "\(counts[3]) s" : DurationText.format(.seconds(counts[3]))
            return [kind + "s"] + counts.prefix(3).map { "\($0)" } + [wait]
        }
        let states = [
            ("waiters", "waiting"), ("holders", "running"), ("paused_items", "paused"), ("dead_letters", "dead"),
        ]
        let items = states.compactMap { key, word in metrics["conclave_queue_\(key)"].map { (count: Int($0), word) } }
        let line = "queue items: " + items.map { "\($0) \($1)" }.joined(separator: ", ")
        return
            (used.isEmpty ? [] : Columns.table([["", "in use", "hold", "wait", "longest wait"].map(style.dim)] + used))
            + (items.count == states.count && items.contains { $0.count > 0 } ? [line] : [])
    }

    private static func numbers(in answer: WordProbe.Answer) -> [Substring: Double] {
        guard case .text(let text) = answer else { return [:] }
        var numbers: [Substring: Double] = [:]
        for line in text.split(separator: "\n") where line.hasPrefix("zk_") {
            let parts = line.dropFirst(3).split(separator: "\t")
            if parts.count == 2 { numbers[parts[0]] = ServerStatus.number(parts[1]) }
        }
        return numbers
    }
}
