import ConclaveCore
import Testing

@Suite("Errors")
struct ErrorTests {
    @Test("A cancellation is known by one name, whoever throws it")
    func cancellation() {
        let errors: [any Error] = [CancellationError(), ZooKeeperError(.cancelled), ZooKeeperError(.closed)]
        #expect(errors.map(\.isCancellation) == [true, true, false])
    }
}
