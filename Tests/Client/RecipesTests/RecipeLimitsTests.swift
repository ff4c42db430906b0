import ConclaveClient
import ConclaveCore
import Testing

@testable import Recipes

@Suite("Limits of the recipes")
struct RecipeLimitsTests {
    private static let limits = RecipeLimits.all.flatMap(\.limits)

    @Test("Every limit has a name of its own, a reason, and says what happens beyond it")
    func table() {
        #expect(Set(Self.limits.map(\.name)).count == Self.limits.count)
        for limit in Self.limits {
            #expect(limit.value > 0 && limit.beyond.hasSuffix(".") && limit.reason.hasSuffix("."), "\(limit.name)")
        }
    }

    @Test("What programs see has the same values")
    func defaults() {
        #expect(CacheLimits().nodes == RecipeLimits.cachedNodes.value)
        #expect(CacheLimits().bytes == RecipeLimits.cachedBytes.value)
        #expect(Contenders.defaultListLimit == RecipeLimits.listedContenders.value)
        #expect(ConfigurationOptions<String>(historyLimit: .max).historyLimit == RecipeLimits.history.value)
    }

    @Test("Items that fail wait four times as long each time, consumers twice as long; both have an end")
    func pauses() {
        let pauses = RetryPauses()
        #expect((1...5).map { pauses.pause(afterDelivery: $0) } == [1, 4, 16, 64, 256].map { .seconds($0) })
        #expect(pauses.pause(afterDelivery: .max) == .seconds(300))
        #expect((1...3).map { pauses.rest(afterFailures: $0) } == [100, 200, 400].map { .milliseconds($0) })
        #expect(pauses.rest(afterFailures: .max) == .seconds(30))
        #expect(RetryPauses.none.pause(afterDelivery: .max) == .zero)
        #expect(RetryPauses.none.rest(afterFailures: .max) == .zero)
    }

    @Test("As many nodes are read at once as fit into an answer, if they are like the last ones")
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
