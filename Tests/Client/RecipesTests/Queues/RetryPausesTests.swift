import ConclaveClient
import ConclaveCore
import Testing

@testable import Recipes

@Suite("Retry pauses of queue consumers")
struct RetryPausesTests {
    @Test("Retry pauses grow fourfold per delivery of an item and twofold per fruitless retry, up to a maximum")
    func pauses() {
        let pauses = RetryPauses()
        #expect((1...5).map { pauses.pause(afterDelivery: $0) } == [1, 4, 16, 64, 256].map { .seconds($0) })
        #expect(pauses.pause(afterDelivery: .max) == .seconds(300))
        #expect((1...3).map { pauses.interval(afterRetries: $0) } == [100, 200, 400].map { .milliseconds($0) })
        #expect(pauses.interval(afterRetries: .max) == .seconds(30))
        #expect(RetryPauses.none.pause(afterDelivery: .max) == .zero)
        #expect(RetryPauses.none.interval(afterRetries: .max) == .zero)
    }
}
