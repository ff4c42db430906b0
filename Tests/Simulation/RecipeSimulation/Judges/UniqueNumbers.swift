/// No id and no number of a command is given out twice. An id that is drawn after another one was returned is greater:
/// from sequential nodes for all clients, in blocks for one object.
///
/// That numbers end with `sequenceExhausted` and no other error is judged by ``Program``. Source: documentation of
/// `SequentialIDs` and `CommandChannel`.
struct UniqueNumbers: RecipeJudge {
    static let name = "ids: no number is given out twice, and numbers grow"

    static func check(_ run: RecipeCase) -> String? {
        for place in run.scenario.places where [.ids, .idBlocks, .commands].contains(place.family) {
            let ids = run.journals.flatMap(\.journal.ids).filter { $0.path == place.path }
            let commands = run.journals.flatMap(\.journal.orders).filter { $0.path == place.path }.compactMap(\.number)
            let numbers = (ids.map(\.number) + commands.map(Int64.init)).sorted()
            if let (twice, _) = zip(numbers, numbers.dropFirst()).first(where: { $0 == $1 }) {
                return "\(place.path) gave out \(twice) twice"
            }
            // Of each source the lower id that was asked for last. Asked for single sources only.
            var latest: [UInt64: DrawnID] = [:]
            for id in ids.sorted(by: { $0.number < $1.number }) {
                let source = place.family == .idBlocks ? id.source : 0
                if let lower = latest[source], lower.began > id.ended {
                    return "\(place.path) gave out \(lower.number) after \(id.number)"
                }
                if id.began > latest[source]?.began ?? 0 { latest[source] = id }
            }
        }
        return nil
    }
}
