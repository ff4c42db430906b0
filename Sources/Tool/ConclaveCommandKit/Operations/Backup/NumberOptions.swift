import ConclaveArguments
import ConclaveBackup
import ConclaveCore
import ConclaveStorage
import ConclaveSystem

/// The options with which `restore` and `data recover` keep ids, sequence numbers and fencing tokens from repeating, and
/// the report of what they do to those numbers.
struct NumberOptions {
    static let ids = OptionSpecification(
        "--ids", value: "PATH", repeats: true,
        help: "do not roll back the id counters at and below PATH; \"none\" rolls back all counters")
    static let margin = OptionSpecification(
        "--margin", value: "COUNT",
        help: "sequence numbers to skip, to cover those issued after the data (default: \(RestoreOptions().margin))")
    static let above = OptionSpecification("--above", value: "TOKEN", help: "make new fencing tokens exceed TOKEN too")
    /// The maximum number of paths listed in one row of the report. A dry run lists all.
    private static let pathLimit = 10

    private(set) var idPaths: [NodePath]
    private(set) var margin = RestoreOptions().margin
    private(set) var above = Zxid.zero
    private let namesIDs: Bool
    private let isDry: Bool

    init(_ arguments: Arguments, isDry: Bool) throws(UsageError) {
        (namesIDs, self.isDry) = (arguments.has(Self.ids), isDry)
        idPaths = arguments.texts(Self.ids).filter { $0 != "none" }.map { NodePath($0) }
        if let count = try arguments.integer(Self.margin, in: 1...1_000_000_000) { margin = Int64(count) }
        if let text = arguments.text(Self.above) {
            guard let zxid = RestorePointText.zxid(text) else {
                throw UsageError("--above must be a token or a zxid, not \"\(text)\"")
            }
            above = zxid
        }
        for path in idPaths {
            if let violation = path.violation {
                throw UsageError("--ids \"\(path)\" is not a valid path: \(violation)")
            }
        }
    }

    /// Requires the user to say which counters generate ids. An ordinary counter, such as a stock level, must be rolled
    /// back and an id counter must not, but their nodes look the same.
    ///
    /// - Parameter source: what messages call the data, such as "the backup".
    func checkCounters(_ report: RestoreReport, in source: String) throws(ToolFailure) {
        guard namesIDs || isDry || report.otherCounters.isEmpty else {
            throw ToolFailure(
                "these nodes look like counters: \(text(report.otherCounters))\n"
                    + "name those that give out ids with --ids PATH, or pass --ids none; nothing was written")
        }
        let found = Set((report.raisedCounters + report.notAdded).flatMap { sequence(first: $0, next: \.parent) })
        for path in idPaths where !found.contains(path) {
            throw ToolFailure("--ids \(path): \(source) has no counter there; nothing was written")
        }
    }

    func rows(_ report: RestoreReport, in source: String) -> [[String]] {
        let lists = [
            ("ids move on", report.raisedCounters), ("counters go back", report.otherCounters),
            ("made for their numbers", report.added), ("numbers start anew", report.notAdded),
            ("numbers used up", report.exhausted),
        ]
        let rows = [
            ["nodes", report.nodes.grouped],
            [
                "sessions ended",
                "\(report.endedSessions.grouped) (ephemeral nodes: \(report.removedEphemerals.grouped))",
            ],
            ["tokens", "above \(report.zxid.rawValue) (\(report.zxid))"],
            ["sequence numbers", "\(Int(report.record.margin).grouped) above the highest in \(source)"],
        ]
        let clock = FirstEpoch.clockWarning(at: SystemClock.wallTime()).map { [["warning", $0]] } ?? []
        return rows + clock + lists.filter { !$0.1.isEmpty }.map { [$0.0, text($0.1)] }
    }

    private func text(_ paths: [NodePath]) -> String {
        let limit = isDry ? Int.max : Self.pathLimit
        return paths.prefix(limit).map { $0.text.visible() }.joined(separator: ", ")
            + (paths.count > limit ? " and \(paths.count - limit) more (--dry-run names all)" : "")
    }
}
