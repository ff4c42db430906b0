import ConclaveCore
import RecipeLayouts
import Recipes

/// A version of a set of values is published atomically, on top of the version that its publisher had read. A reader
/// sees exactly one version.
///
/// Each publication sets a unique value, by which it is recognised. Source: documentation of `ConfigurationSet`.
struct Versions: RecipeJudge {
    static let name = "configuration sets: every version is published and read whole, over the one before"

    private struct Version {
        let zxid: Zxid
        let number: Int
        let values: [String: [UInt8]]
    }

    static func check(_ run: RecipeRun) -> String? {
        for place in run.scenario.places where place.family == .configurationSet {
            let versions = versions(run, place)
            if let finding = switched(run, place, versions) ?? read(run, place, versions) { return finding }
        }
        return nil
    }

    private static func versions(_ run: RecipeRun, _ place: Scenario.Place) -> [Version] {
        // This dictionary is never iterated, so its order cannot affect the result.
        var values: [Zxid: [String: [UInt8]]] = [:]
        for write in run.history.writes {
            let version = RecipeHistory.parent(of: write.path)
            guard RecipeHistory.parent(of: version) == place.path else { continue }
            values[write.zxid, default: [:]][RecipeHistory.name(of: write.path)] = write.value
        }
        return run.history.writes.filter { $0.path == place.path }.compactMap { write in
            // The pointer node is created empty, so its first write names no version.
            VersionName(String(decoding: write.value, as: UTF8.self)).map {
                Version(zxid: write.zxid, number: Int($0.version), values: values[write.zxid] ?? [:])
            }
        }
    }

    private static func switched(_ run: RecipeRun, _ place: Scenario.Place, _ versions: [Version]) -> String? {
        let attempts = run.journals.flatMap(\.journal.switches).filter { $0.path == place.path }
        var before: [String: [UInt8]] = [:]
        for version in versions {
            let own = attempts.filter { $0.after == version.values }
            guard let attempt = own.first, own.count == 1 else {
                return "\(version.zxid) published version \(version.number), which \(own.count) have asked for"
            }
            guard attempt.before == before else {
                return "\(version.zxid) published over one version what was made of another"
            }
            before = version.values
        }
        for attempt in attempts {
            guard let told = attempt.published else { continue }
            guard versions.contains(where: { $0.zxid == told && $0.values == attempt.after }) else {
                return "\(told) was said to have published a version and has not"
            }
        }
        return nil
    }

    private static func read(_ run: RecipeRun, _ place: Scenario.Place, _ versions: [Version]) -> String? {
        for (journal, _) in run.journals {
            for snapshot in journal.snapshots where snapshot.path == place.path {
                let read = snapshot.snapshot
                guard let version = versions.first(where: { $0.zxid == read.zxid }), version.number == read.number,
                    version.values == read.values
                else { return "client \(journal.process) read version \(read.number) of \(read.zxid) as it never was" }
            }
        }
        return nil
    }
}
