import ConclaveCore
import RecipeLayouts
import Recipes

/// A value that was reported as published was published exactly once, and every revision has an entry in the history.
/// Subscribers see only real revisions, in order, and eventually see the last one.
///
/// Every publication has a unique value, by which it is recognised. Source: documentation of `SharedConfiguration`.
struct Revisions: RecipeJudge {
    static let name = "configuration: what is published is a revision once, and seen in order"

    private struct Revision {
        let zxid: Zxid
        let version: Int32
        let value: [UInt8]
    }

    static func check(_ run: RecipeRun) -> String? {
        for place in run.scenario.places where place.family == .configuration && !place.isShared {
            var revisions: [Revision] = []
            // The node is made once and never deleted.
            for write in run.history.writes where write.path == place.path {
                revisions.append(.init(zxid: write.zxid, version: Int32(revisions.count), value: write.value))
            }
            let finding =
                published(run, place, revisions) ?? recorded(run, place, revisions) ?? seen(run, place, revisions)
            if let finding { return finding }
        }
        return nil
    }

    private static func published(_ run: RecipeRun, _ place: Scenario.Place, _ revisions: [Revision]) -> String? {
        var left = revisions
        for publication in run.journals.flatMap(\.journal.publications) where publication.path == place.path {
            let made = left.filter { $0.value == publication.value }
            left.removeAll { $0.value == publication.value }
            guard made.count <= 1 else {
                return "a value was published \(made.count) times, at last by \(made[1].zxid)"
            }
            if let revision = made.first {
                switch publication.expected {
                case .nothing where revision.version != 0, .version(revision.version):
                    return "\(revision.zxid) made version \(revision.version), expecting \(publication.expected)"
                case .version(let version) where revision.version != version + 1:
                    return "\(revision.zxid) made version \(revision.version) of \(version)"
                default: break
                }
            }
            guard let told = publication.zxid else { continue }
            guard let revision = made.first else { return "\(told) was said to have published a value and has not" }
            guard revision.zxid == told else { return "\(revision.zxid) published what was told of \(told)" }
        }
        return left.first.map { "\($0.zxid) made version \($0.version), which nobody has published" }
    }

    private static func recorded(_ run: RecipeRun, _ place: Scenario.Place, _ revisions: [Revision]) -> String? {
        let history = place.path + "/history"
        let entries = run.history.writes.filter { RecipeHistory.parent(of: $0.path) == history }
        guard entries.count == revisions.count else {
            return "\(revisions.count) revisions, and \(entries.count) entries of the history"
        }
        for (revision, entry) in zip(revisions, entries) {
            let path = history + "/" + VersionName(revision.version).text
            guard entry.zxid == revision.zxid, entry.path == path, entry.value == revision.value else {
                return
                    "version \(revision.version) of \(revision.zxid) stands in the history as \(entry.path) of \(entry.zxid)"
            }
        }
        let kept = run.history.lives(below: history).filter { $0.deleted == nil }.map(\.path)
        let wanted = revisions.suffix(place.historyLimit).map { history + "/" + VersionName($0.version).text }
        return kept == wanted ? nil : "the history has kept \(kept), and not \(wanted)"
    }

    private static func seen(_ run: RecipeRun, _ place: Scenario.Place, _ revisions: [Revision]) -> String? {
        for (journal, isAlive) in run.journals {
            var last: [SessionID: Int] = [:]
            for seen in journal.sightings where seen.path == place.path {
                let (told, mzxid) = (seen.revision, seen.revision.zxid)
                guard let index = revisions.firstIndex(where: { $0.zxid == mzxid }),
                    revisions[index].value == told.value, Int(told.version) == index
                else { return "client \(journal.process) was told of a revision of \(mzxid) that never was" }
                let before = last[seen.session]
                guard index > before ?? -1 else {
                    return "client \(journal.process) went back to the revision of \(mzxid)"
                }
                let skipped = before.map { index - $0 - 1 } ?? 0
                guard told.skipped == skipped, !told.recreated else {
                    return "\(told.skipped) revisions before \(mzxid) were said to be skipped, and \(skipped) were"
                }
                last[seen.session] = index
            }
            guard isAlive, let look = journal.finalSyncZxid else { continue }
            let newest = revisions.lastIndex { $0.zxid <= look }
            guard last[journal.follower] ?? -1 >= newest ?? -1 else {
                return "client \(journal.process) follows \(place.path) and was not told of version \(newest ?? 0)"
            }
        }
        return nil
    }
}
