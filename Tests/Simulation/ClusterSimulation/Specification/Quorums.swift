/// Decides which sets of servers are quorums. It avoids the product's own arithmetic, so that a mistake there shows.
///
/// The published model has only majorities, which correspond to one group in which every server has the weight 1.
struct Quorums: Hashable, Sendable {
    struct Voter: Hashable, Sendable {
        let server: Int
        let weight: Int64
    }

    let groups: [[Voter]]

    func isVoter(_ server: Int) -> Bool { groups.contains { $0.contains { $0.server == server } } }

    /// Returns whether the servers that satisfy `isTrue` have more than half of the weight in more than half of the
    /// groups. Groups without any weight do not count.
    func agree(_ isTrue: (Int) -> Bool) -> Bool {
        var lead = 0
        for group in groups where group.contains(where: { $0.weight > 0 }) {
            lead += group.reduce(0) { $0 + (isTrue($1.server) ? $1.weight : -$1.weight) } > 0 ? 1 : -1
        }
        return lead > 0
    }
}
