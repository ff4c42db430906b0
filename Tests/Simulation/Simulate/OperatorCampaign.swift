import ClusterSimulation

/// `simulate --operator`: many seeds of ``OperatorRun``, one seed with its trace, or the table of its planted bugs.
struct OperatorCampaign {
    let arguments: SimulateArguments

    private var planted: OperatorRun.Bug? { arguments.planted.flatMap(OperatorRun.Bug.init(rawValue:)) }

    /// - Returns: whether every promise was kept, or each planted bug found.
    func run() async -> Bool {
        let bug = arguments.planted.flatMap(OperatorBug.init(rawValue:))
        let enumeration = EnumerationCampaign(jobs: arguments.jobs, planted: bug)
        switch arguments.enumeration {
        case .all(let depth) where arguments.wantsTable: return await enumeration.table(depth: depth)
        case .all(let depth): return await enumeration.sweep(depth: depth)
        case .one(let steps): return enumeration.replay(steps, lines: arguments.lines)
        case nil: break
        }
        if let seed = arguments.replay {
            let run = OperatorRun(seed: seed, planted: planted, keepsTrace: true)
            for line in run.trace.suffix(arguments.lines) { print(line) }
            print(run.failure.map { "\($0.rule): \($0.text)" } ?? "no promise was broken")
            return run.failure == nil
        }
        return arguments.wantsTable ? table() : await sweep()
    }

    private func sweep() async -> Bool {
        var progress = Progress()
        var (done, failed, acknowledged, kept) = (0, 0, 0, 0)
        var steps: [String: Int] = [:]
        var seeds = (arguments.first..<arguments.first + arguments.seeds).makeIterator()
        let planted = planted
        await withTaskGroup(of: OperatorRun.self) { group in
            for _ in 0..<arguments.jobs {
                if let seed = seeds.next() { group.addTask { OperatorRun(seed: seed, planted: planted) } }
            }
            while let run = await group.next() {
                (done, acknowledged, kept) = (done + 1, acknowledged + run.acknowledged, kept + run.kept)
                for step in run.steps { steps[step, default: 0] += 1 }
                if let failure = run.failure {
                    failed += 1
                    progress.print("\(run.steps.joined(separator: ", ")): \(failure.rule): \(failure.text)")
                    let bug = planted.map { " --planted \($0)" } ?? ""
                    progress.print("  again: swift run -c release simulate --operator --replay \(run.seed)\(bug)")
                }
                if progress.isDue { progress.show("\(done) of \(arguments.seeds) runs, \(failed) failures") }
                guard planted == nil || failed == 0, let seed = seeds.next() else { continue }
                group.addTask { OperatorRun(seed: seed, planted: planted) }
            }
        }
        progress.print(
            "steps: " + steps.sorted { $0.key < $1.key }.map { "\($0.value) \($0.key)" }.joined(separator: ", "))
        progress.print(
            "total: \(done) runs, \(acknowledged) acknowledged writes, \(kept) of them only in files, \(failed) failures, "
                + progress.elapsed.inSeconds)
        return failed == 0
    }

    private func table() -> Bool {
        print("| Planted bug | Found by run | Promise that was broken |\n|---|---|---|")
        let found = OperatorRun.Bug.allCases.count { bug in
            for number in 0..<arguments.seeds {
                guard let failure = OperatorRun(seed: arguments.first + number, planted: bug).failure else { continue }
                print("| `\(bug)` | \(number + 1) | \(failure.rule) |")
                return true
            }
            print("| \(bug) | **not found** | |")
            return false
        }
        return found == OperatorRun.Bug.allCases.count
    }
}
