/// Which sets of servers decide. The product's own arithmetic is not used, so that a mistake in it shows.
///
/// The model has majorities only: one group in which everybody weighs 1.
struct Quorums: Hashable, Sendable {
    struct Voter: Hashable, Sendable {
        let server: Int
        let weight: Int64
    }

    let groups: [[Voter]]

    func isVoter(_ server: Int) -> Bool { groups.contains { $0.contains { $0.server == server } } }

    /// Whether those of whom something is true have most of the weight in most of the groups that have any.
    func agree(_ isTrue: (Int) -> Bool) -> Bool {
        var lead = 0
        for group in groups where group.contains(where: { $0.weight > 0 }) {
            lead += group.reduce(0) { $0 + (isTrue($1.server) ? $1.weight : -$1.weight) } > 0 ? 1 : -1
        }
        return lead > 0
    }
}
