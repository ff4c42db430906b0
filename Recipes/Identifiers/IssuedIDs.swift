/// Notices that the ids of one generator have started again, as they do when its path is deleted.
///
/// Concurrent calls may end in any order. So an id must exceed the *floor* of its call, which is the highest id issued
/// before the call began, and must differ from the ids issued since.
struct IssuedIDs {
    private var highest: Int64 = -1
    /// The number of calls in progress for each floor.
    private var floors: [Int64: Int] = [:]
    private var recent: Set<Int64> = []
    private var pruneCount = 0
    private var hasRestarted = false

    /// Records the start of a call, and returns its floor.
    mutating func begin() -> Int64 {
        floors[highest, default: 0] += 1
        return highest
    }

    /// Returns whether a call may issue an id. After one refusal, every id is refused.
    mutating func accept(_ id: Int64, floor: Int64) -> Bool {
        hasRestarted = hasRestarted || id <= floor || !recent.insert(id).inserted
        highest = max(highest, id)
        return !hasRestarted
    }

    mutating func end(floor: Int64) {
        floors[floor] = floors[floor].flatMap { $0 > 1 ? $0 - 1 : nil }
        guard recent.count > pruneCount else { return }
        let lowest = floors.keys.min() ?? highest
        recent = recent.filter { $0 > lowest }
        pruneCount = 2 * recent.count + floors.count + 64
    }
}
