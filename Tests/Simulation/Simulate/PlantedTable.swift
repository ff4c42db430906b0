import ClusterSimulation
import ConclaveSimulator

/// Prints a table of every planted bug and the number of runs that it took to find it. This shows that the simulator
/// can find bugs.
///
/// For each bug the profiles take turns, one seed each, from the first seed on, as in a sweep over all profiles. The
/// number therefore says how small a sweep would have sufficed. The same code always gives the same table.
struct PlantedTable {
    private struct Row: Sendable {
        let index: Int
        let bug: String
        var found: (run: UInt64, profile: String, seed: UInt64, rule: String)?
        var time = Duration.zero
    }

    /// The runs that find the rarest bugs, which are tried first to save minutes. If a change makes such a run miss its
    /// bug, all runs are searched, and the table shows the new number.
    private static let knownRuns: [String: UInt64] = [
        "takesFailedSyncForDone": 268, "electsTheStale": 72, "overstaysLease": 247, "votesWithEmptyDisk": 48,
        "revivesSessions": 95, "removesByName": 43, "closesBeforeRepairs": 268, "countsRefusals": 7,
        "keepsAfterMissedMoves": 34,
    ]
    /// The known runs with `--services`, where a bug can have the same name as one of the cluster's.
    private static let knownServiceRuns: [String: UInt64] = ["tellsLongerTimeout": 207]

    let arguments: SimulateArguments
    private let bugs: [String]

    init(_ arguments: SimulateArguments) {
        self.arguments = arguments
        bugs = arguments.hasJudges || arguments.recipes != nil ? arguments.bugs : PlantedBug.consensus.map(\.rawValue)
    }

    /// - Returns: whether each bug was found.
    func run() async -> Bool {
        var progress = Progress()
        var rows: [Row] = []
        await withTaskGroup(of: Row.self) { group in
            var next = 0
            func begin() {
                guard next < bugs.count else { return }
                let (index, arguments) = (next, arguments)
                let bug = bugs[next]
                next += 1
                group.addTask { Self.find(bug, index, arguments) }
            }
            for _ in 0..<arguments.jobs { begin() }
            while let row = await group.next() {
                rows.append(row)
                let time = progress.elapsed.inSeconds
                if progress.isDue { progress.show("\(rows.count) of \(bugs.count) bugs, \(time)") }
                begin()
            }
        }
        show(rows.sorted { $0.index < $1.index }, progress)
        return rows.allSatisfy { $0.found != nil }
    }

    private static func find(_ bug: String, _ index: Int, _ arguments: SimulateArguments) -> Row {
        var arguments = arguments
        arguments.planted = bug
        if PlantedBug(rawValue: bug) == .handsOnGaps {
            // This bug needs several servers to have been away, one after another, while the others went on.
            arguments.profiles = [.absences]
            arguments.servers = 5
        }
        if PlantedBug(rawValue: bug) == .overstaysLease {
            // This bug gets as many runs as the others, but all with one profile.
            arguments.seeds *= UInt64(arguments.profiles.count)
            arguments.profiles = [.leaders]
        }
        if [.revivesSessions, .countsHoldFromAnswer].contains(PlantedBug(rawValue: bug)) {
            arguments.seeds *= UInt64(arguments.profiles.count)
            arguments.profiles = [.expiries]
        }
        if PlantedBug(rawValue: bug) == .trustsEveryFollower { arguments.profiles = [.synchronisations] }
        if PlantedBug(rawValue: bug)?.needsMoves == true { arguments.profiles = [.lastWords] }
        if PlantedBug(rawValue: bug)?.needsPhysics == true { arguments.profiles = [.physics] }
        if PlantedBug(rawValue: bug)?.needsSlowDisks == true { arguments.profiles = [.slowDisks] }
        let runs = arguments.profiles.map { arguments.runner($0) }
        var row = Row(index: index, bug: bug)
        let start = ContinuousClock.now
        let all = 0..<arguments.seeds * UInt64(runs.count)
        let knownRun = (arguments.isServices ? knownServiceRuns : knownRuns)[bug]
        let known = knownRun.map { ($0 - 1..<$0).clamped(to: all) } ?? 0..<0
        for run in [known, all].joined() {
            let (turn, profile) = run.quotientAndRemainder(dividingBy: UInt64(runs.count))
            let seed = arguments.first + turn
            guard let violation = runs[Int(profile)](seed).violation else { continue }
            row.found = (run + 1, arguments.profiles[Int(profile)].name, seed, violation.rule)
            break
        }
        row.time = start.duration(to: .now)
        return row
    }

    private func show(_ rows: [Row], _ progress: Progress) {
        progress.print("| Planted bug | Found by run | Profile, seed | Promise that was broken |")
        progress.print("|---|---|---|---|")
        for row in rows {
            guard let found = row.found else {
                progress.print("| \(row.bug) | **not found** in \(row.time.inSeconds) | | |")
                continue
            }
            progress.print("| `\(row.bug)` | \(found.run) | \(found.profile), \(found.seed) | \(found.rule) |")
        }
        let found = rows.count { $0.found != nil }
        progress.print("total: \(found) of \(rows.count) planted bugs found, \(progress.elapsed.inSeconds)")
    }
}
