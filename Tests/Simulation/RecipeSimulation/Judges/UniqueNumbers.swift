/// No id and no command number is issued twice. An id that is requested after another one was returned is greater. With
/// sequential nodes this holds across all clients, and with blocks it holds for each object.
///
/// ``Program`` checks that running out of numbers fails with `sequenceExhausted` and no other error. Source:
/// documentation of `SequentialIDs` and `CommandChannel`.
struct UniqueNumbers: RecipeJudge {
    static let name = "ids: no number is given out twice, and numbers grow"

    static func check(_ run: RecipeRun) -> String? {
        for place in run.scenario.places where [.ids, .idBlocks, .commands].contains(place.family) {
            let ids = run.journals.flatMap(\.journal.ids).filter { $0.path == place.path }
            let commands = run.journals.flatMap(\.journal.orders).filter { $0.path == place.path }.compactMap(\.number)
            let numbers = (ids.map(\.number) + commands.map(Int64.init)).sorted()
            if let (twice, _) = zip(numbers, numbers.dropFirst()).first(where: { $0 == $1 }) {
                return "\(place.path) gave out \(twice) twice"
            }
            // For each source, the most recently requested of the lower ids. This dictionary is never iterated.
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
