import ConclaveClient
import ConclaveCore
import Testing

@testable import Recipes

@Suite("Limits of the recipes")
struct RecipeLimitsTests {
    private static let limits = RecipeLimits.all.flatMap(\.limits)

    @Test("Every recipe limit has a unique name, a positive value, a reason and a description of what happens beyond")
    func table() {
        #expect(Set(Self.limits.map(\.name)).count == Self.limits.count)
        for limit in Self.limits {
            #expect(limit.value > 0 && limit.beyond.hasSuffix(".") && limit.reason.hasSuffix("."), "\(limit.name)")
        }
    }

    @Test("The public defaults and caps of caches, contender lists and histories match the table of limits")
    func defaults() {
        #expect(CacheLimits().nodes == RecipeLimits.cachedNodes.value)
        #expect(CacheLimits().bytes == RecipeLimits.cachedBytes.value)
        #expect(Contenders.defaultListLimit == RecipeLimits.listedContenders.value)
        #expect(ConfigurationOptions<String>(historyLimit: .max).historyLimit == RecipeLimits.history.value)
    }

    @Test("A read batch is sized so that nodes as large as the last ones fit into one reply")
    func batches() {
        var batch = ReadBatch(count: 16)
        batch.learn(100)
        #expect(batch.count == RecipeLimits.readBatch.value)
        batch.learn(RecipeLimits.readBatchBytes.value / 3)
        #expect(batch.count == 3)
        batch.learn(.max)
        #expect(batch.count == 1)
        batch.learn(nil)
        #expect(batch.count == 1)
    }
}
