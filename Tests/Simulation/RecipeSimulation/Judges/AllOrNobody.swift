import ConclaveCore
import Recipes

/// A change has one decision, which every participant follows. It is committed only if all participants have prepared,
/// and no vote is accepted after the decision. A participant that has begun to prepare eventually carries the decision
/// out.
///
/// `Program` checks after every event that no participant waits too long. Source: documentation of `Agreement`.
struct AllOrNobody: RecipeJudge {
    static let name = "agreement: all commit or nobody does"

    static func check(_ run: RecipeRun) -> String? {
        let steps = Dictionary(grouping: run.journals.flatMap(\.journal.steps), by: \.path)
        guard !steps.isEmpty else { return nil }
        let writes = Dictionary(grouping: run.history.writes, by: \.path)
        for (path, steps) in steps.sorted(by: { $0.key < $1.key }) {
            let decisions = (writes[path] ?? []).compactMap { write -> (record: ChangeRecord, zxid: Zxid)? in
                guard let record = try? ChangeRecord(configurationBytes: write.value) else { return nil }
                return record.phase == .committed || record.phase == .aborted ? (record, write.zxid) : nil
            }
            guard let (record, zxid) = decisions.first else { return "\(path) was never decided" }
            let isCommitted = record.phase == .committed
            if let other = steps.first(where: { $0.kind == (isCommitted ? .aborting : .committing) }) {
                return "\(path) was \(record.phase), and \(other.name ?? "its coordinator") was \(other.kind)"
            }
            guard decisions.allSatisfy({ $0.record.phase == record.phase }) else {
                return "\(path) was decided both ways"
            }
            if let late = run.history.lives(below: path).first(where: { $0.created > zxid }) {
                return "the vote \(late.path) was taken after the decision"
            }
            for name in record.participants {
                let own = steps.filter { $0.name == name }.map(\.kind)
                if isCommitted, !own.contains(.prepared) {
                    return "\(path) was committed, and \(name) had not prepared"
                }
                if own.count(where: { $0 == .preparing }) > 1 { return "\(name) prepared \(path) twice" }
                if own.contains(.preparing), !own.contains(.carriedOut) { return "\(name) never carried out \(path)" }
            }
        }
        return nil
    }
}
