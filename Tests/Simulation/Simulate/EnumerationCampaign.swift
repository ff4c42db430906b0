import ClusterSimulation

/// `simulate --operator --enumerate`: every short sequence of operator steps, one sequence with its trace, or the table
/// of the planted bugs.
struct EnumerationCampaign {
    let jobs: Int
    let planted: OperatorBug?

    /// - Returns: whether every promise was kept.
    func sweep(depth: Int) async -> Bool {
        var (progress, printed) = (Progress(), 0)
        let report = await OperatorEnumeration(depth: depth, planted: planted, jobs: jobs).run { report in
            for failure in report.failures.dropFirst(printed) {
                progress.print("\(failure.sequence): \(failure.broken)")
            }
            printed = report.failures.count
            if progress.isDue { progress.show("\(report.states) states, \(printed) failures") }
        }
        for excuse in Excuse.allCases {
            guard let (sequences, states, example) = report.excused[excuse] else { continue }
            progress.print("excused, \(excuse): \(sequences) sequences, \(states) states, such as \(example)")
            progress.print("  " + excuse.reason)
        }
        if let first = report.failures.first {
            let bug = planted.map { " --planted \($0)" } ?? ""
            progress.print("again: swift run -c release simulate --operator --sequence \(first.sequence)\(bug)")
        }
        progress.print(
            "total: \(report.sequences) sequences of up to \(depth) steps, \(report.states) distinct states, "
                + "\(report.failures.count) failures, \(progress.elapsed.inSeconds)")
        return report.failures.isEmpty
    }

    /// - Returns: whether every promise was kept.
    func replay(_ steps: [OperatorStep], lines: Int) -> Bool {
        let (trace, excuses, broken) = OperatorEnumeration.replay(steps, planted: planted)
        for line in trace.suffix(lines) { print(line) }
        for excuse in Excuse.allCases where excuses.contains(excuse) { print("excused, \(excuse): \(excuse.reason)") }
        print(broken?.description ?? "no promise was broken")
        return broken == nil
    }

    /// - Returns: whether each planted bug was found by a sequence that keeps all promises without the bug.
    func table(depth: Int) async -> Bool {
        print("| Planted bug | Found by sequence | Promise that was broken |\n|---|---|---|")
        var isComplete = true
        for bug in OperatorBug.allCases {
            let failure = await OperatorEnumeration(depth: depth, planted: bug, jobs: jobs).run().failures.first {
                let steps = $0.sequence.split(separator: ",").compactMap { OperatorStep($0) }
                return OperatorEnumeration.replay(steps).broken == nil
            }
            let found = failure.map { "`\($0.sequence)` | \($0.broken.promise.rawValue)" }
            print("| `\(bug)` | \(found ?? "**not found** |") |")
            isComplete = isComplete && failure != nil
        }
        return isComplete
    }
}
