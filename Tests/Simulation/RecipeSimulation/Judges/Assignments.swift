import ConclaveCore
import Recipes

/// Every assignment of shares is written by a member during its term, builds on the previous assignment, and is the one
/// that `SharePlan` computes for owners that were members.
///
/// It is therefore complete and balanced, and moves as few shares as possible. Source: documentation of `Partitioner`.
struct Assignments: RecipeJudge {
    static let name = "partitioner: assignments follow each other, whole, balanced and under a term"

    static func check(_ run: RecipeRun) -> String? {
        for place in run.scenario.places where place.family == .partition {
            let nodes = PartitionNodes(at: place.path)
            let members = run.history.lives(below: nodes.members)
            let candidates = run.history.lives(below: nodes.assigner).compactMap { life in
                ContenderName(RecipeHistory.name(of: life.path)).map { (life: life, name: $0) }
            }
            var before = Partitioner.Assignment(generation: 0, owners: [:])
            for write in run.history.writes where write.path == nodes.assignment {
                guard let assignment = try? Partitioner.Assignment(configurationBytes: write.value) else {
                    return "\(write.zxid) wrote no assignment"
                }
                guard assignment.generation == before.generation + 1 else {
                    return "\(write.zxid) made generation \(assignment.generation) of \(before.generation)"
                }
                let owners = Set(assignment.owners.values).sorted()
                for owner in owners
                where !members.contains(where: { $0.created < write.zxid && RecipeHistory.name(of: $0.path) == owner })
                {
                    return "\(write.zxid) gave shares to \(owner), who has never been a member"
                }
                guard assignment.owners == SharePlan.assign(PartitionNodes.shares, to: owners, keeping: before.owners)
                else { return "\(write.zxid) made \(assignment.owners) of \(before.owners)" }
                let first = candidates.filter { $0.life.isThere(at: write.zxid) }.min { $0.name < $1.name }
                let isUnderTerm = first?.life.owner == write.session
                guard isUnderTerm else { return "\(write.zxid) assigned shares without a term" }
                before = assignment
            }
        }
        return nil
    }
}
