import ConclaveCore
import Recipes

/// A monitor calls a member suspect or dead only if the monitor has been connected for the required time since the
/// member's last beat. It calls a member gone only if the member's node is gone.
///
/// Source: documentation of `HeartbeatMonitor`.
struct Silences: RecipeJudge {
    static let name = "heartbeats: time without a connection is not silence"

    static func check(_ run: RecipeRun) -> String? {
        for place in run.scenario.places where place.family == .heartbeats {
            for (journal, _) in run.journals {
                for suspicion in journal.suspicions where suspicion.path == place.path {
                    if let finding = check(suspicion, journal.connected, place, run) { return finding }
                }
            }
        }
        return nil
    }

    private static func check(
        _ suspicion: Suspicion, _ connected: ConnectedTime, _ place: Scenario.Place, _ run: RecipeRun
    ) -> String? {
        let (member, condition) = (suspicion.health.member, suspicion.health.condition)
        let node = place.path + "/" + member.name
        guard let life = run.history.life(of: node, created: member.incarnation) else {
            return "\(node) was called \(condition) and was never a member"
        }
        if condition == .dead(.gone) {
            return life.isThere(at: suspicion.seenAt) ? "\(node) was called gone at \(suspicion.seenAt)" : nil
        }
        let beats = run.history.writes.filter { $0.path == node && $0.zxid >= life.created }
        guard beats.indices.contains(Int(member.version)) else { return "\(node) never had version \(member.version)" }
        let nanoseconds = suspicion.connected - connected.total(before: beats[Int(member.version)].zxid)
        let silence = (nanoseconds + 999_999) / 1_000_000
        let needed = condition == .suspect ? place.suspectMilliseconds : place.deadMilliseconds
        return silence >= needed
            ? nil : "\(node) was called \(condition) after \(silence) ms with a connection, of \(needed) ms"
    }
}
