import ConclaveCore
import Recipes

/// Consoles show no more than a worker has done. A worker's last report stays on the board, and every console shows it
/// in the end.
///
/// The last report may be missing only if the process was killed, or if its session ended and it has no
/// `EnsembleClient`. Source: documentation of `ProgressBoard`.
struct BoardReports: RecipeJudge {
    static let name = "progress: reports are true, and the last one is never left out"

    static func check(_ run: RecipeRun) -> String? {
        for place in run.scenario.places where place.family == .progress {
            if let finding = shown(run, place) ?? recorded(run, place) { return finding }
        }
        return nil
    }

    private static func shown(_ run: RecipeRun, _ place: Scenario.Place) -> String? {
        // This dictionary is never iterated, so its order cannot affect the result.
        let work = Dictionary(run.journals.flatMap(\.journal.work).map { ($0.name, $0) }) { first, _ in first }
        for view in run.journals.flatMap(\.journal.views) where view.path == place.path {
            for worker in view.workers {
                let (report, truth) = (worker.report, work[worker.name])
                // A worker whose client is being closed fails before its body begins.
                let (done, state) = (truth?.done ?? 0, truth?.state ?? .failed)
                let isTrue =
                    report.state == .running ? report.done <= done : report.state == state && report.done == done
                guard isTrue else { return "\(worker.name) was shown as \(report.state) with \(report.done) units" }
            }
        }
        return nil
    }

    private static func recorded(_ run: RecipeRun, _ place: Scenario.Place) -> String? {
        for (journal, isAlive) in run.journals where isAlive {
            for work in journal.work where work.path == place.path {
                guard run.scenario.isLasting || work.session == journal.session else { continue }
                guard let record = run.history.lives(of: place.path + "/" + work.name).last, record.deleted == nil,
                    record.owner == .none, let report = try? ProgressBoard.Report(configurationBytes: record.value),
                    report.state == work.state, report.done == work.done
                else { return "\(work.name) has \(work.state) with \(work.done) units, and the board does not say so" }
                if let finding = told(work, at: record.created, run) { return finding }
            }
        }
        return nil
    }

    private static func told(_ work: BoardWork, at recorded: Zxid, _ run: RecipeRun) -> String? {
        for (journal, isAlive) in run.journals {
            guard isAlive, let look = journal.finalSyncZxid, recorded <= look else { continue }
            let view = journal.views.last { $0.path == work.path && $0.follower == journal.follower }
            let shown = view?.workers.first { $0.name == work.name }
            guard let shown, shown.state != .lost, shown.report.state == work.state else {
                return "client \(journal.process) does not show that \(work.name) has \(work.state)"
            }
        }
        return nil
    }
}
