import ConclaveCore
import Testing

@Suite("Errors")
struct CancellationErrorTests {
    @Test("isCancellation is true for CancellationError and the cancelled code, and false for the closed code")
    func cancellation() {
        let errors: [any Error] = [CancellationError(), ZooKeeperError(.cancelled), ZooKeeperError(.closed)]
        #expect(errors.map(\.isCancellation) == [true, true, false])
    }
}
