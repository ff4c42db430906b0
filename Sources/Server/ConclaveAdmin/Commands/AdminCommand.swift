/// The commands of the admin port, by Apache's names. `files` is Conclave's own.
///
/// Some commands do less than Apache's:
/// - `initial_configuration` returns the output of `conf`, because the configuration file may contain passwords.
/// - `observers` returns only ids and queue sizes, so `observer_connection_stat_reset` does nothing.
/// - Conclave has no trace log, so `get_trace_mask` returns 0 and `set_trace_mask` fails.
/// - `dump`, `watches` and `watches_by_path` list only the paths that the console would show to the caller.
/// - `stat_reset` and `connection_stat_reset` reset nothing if the request comes from a browser.
enum AdminCommand: String, CaseIterable {
    case configuration, connections, dirs, dump, environment, hash, leader, monitor, observers, restore, ruok
    case files, snapshot, stats, watches, zabstate
    case resetConnections = "connection_stat_reset"
    case resetObservers = "observer_connection_stat_reset"
    case resetStatistics = "stat_reset"
    case traceMask = "get_trace_mask"
    case setTraceMask = "set_trace_mask"
    case initialConfiguration = "initial_configuration"
    case isReadOnly = "is_read_only"
    case lastSnapshot = "last_snapshot"
    case serverStatistics = "server_stats"
    case systemProperties = "system_properties"
    case votingView = "voting_view"
    case watchesByPath = "watches_by_path"
    case watchSummary = "watch_summary"

    private static let aliases: [String: AdminCommand] = [
        "conf": .configuration, "config": .configuration, "cons": .connections, "crst": .resetConnections,
        "srst": .resetStatistics, "orst": .resetObservers, "env": .environment, "envi": .environment,
        "gtmk": .traceMask, "stmk": .setTraceMask, "icfg": .initialConfiguration, "isro": .isReadOnly,
        "readOnly": .isReadOnly, "lsnp": .lastSnapshot, "lead": .leader, "mntr": .monitor, "obsr": .observers,
        "srvr": .serverStatistics, "stat": .stats, "sysp": .systemProperties, "wchc": .watches,
        "wchp": .watchesByPath, "wchs": .watchSummary, "snap": .snapshot, "rest": .restore,
    ]

    init?(name: String) {
        guard let command = AdminCommand(rawValue: name) ?? Self.aliases[name] else { return nil }
        self = command
    }

    /// Whether the command is available only while the server is serving clients.
    var needsService: Bool {
        ![.environment, .files, .traceMask, .setTraceMask, .monitor, .systemProperties, .zabstate].contains(self)
    }

    var resets: Bool { [.resetConnections, .resetStatistics].contains(self) }

    /// Whether the command discloses sessions, paths, client addresses or settings, or asks for a change. The commands
    /// that transfer data have the stricter rule that only the super user may call them.
    var isSensitive: Bool {
        [
            .configuration, .initialConfiguration, .environment, .systemProperties, .connections, .stats, .dump,
            .watches, .watchesByPath, .votingView, .resetConnections, .resetObservers, .resetStatistics, .setTraceMask,
        ].contains(self)
    }

    func response(_ object: JSONObject) -> HTTPResponse {
        .json(object.adding(["command": rawValue, "error": String?.none]))
    }

    /// Returns an HTML page that links to all commands. `base` is not escaped, so it must not contain HTML
    /// metacharacters.
    static func index(below base: String) -> HTTPResponse {
        .html(allCases.map(\.rawValue).sorted().map { "<a href=\"\(base)/\($0)\">\($0)</a><br>\n" }.joined())
    }
}
