import Testing

@testable import ConclaveSimulator

struct RolloutTests {
    @Test("The rollout checker rejects a reused server id, two member lists of one version, and an undeployed list")
    func rolloutJudge() {
        func rule(after lists: (version: Int64, hosts: [Int64: Int])...) -> String? {
            var rollout = Rollout(seed: 1)
            return lists.map { list in
                rollout.adopted(list.hosts.mapValues { Rollout.Name(host: $0, generation: 0) }, version: list.version)
            }.last??.rule
        }
        let (first, renumbered): ([Int64: Int], [Int64: Int]) = ([1: 0, 2: 1, 3: 2], [1: 0, 2: 1, 4: 2])
        #expect(rule(after: (0, first), (5, renumbered)) == nil)
        #expect(rule(after: (5, renumbered), (9, first)) == "an id is never used again")
        #expect(rule(after: (0, renumbered)) == "one list is in force at a time")
        #expect(rule(after: (5, [1: 0, 2: 1])) == "only a deployed list comes into force")
    }
}
