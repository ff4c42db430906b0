import ConclaveClient
import ConclaveCore
import ConclaveSystem
import TestFixtures
import TestLanes
import Testing

@testable import Recipes

@Suite("Alarms of the system runtime", .live)
struct AlarmTests {
    @Test("A cancelled alarm releases what it has captured at once, and a due alarm fires")
    func alarms() async throws {
        let runtime = try SystemRuntime()
        weak var captured: Shared<Int>?
        let alarm = {
            let state = Shared(0)
            captured = state
            return runtime.alarm(at: runtime.now.advanced(by: .seconds(3_600))) { state.change { $0 += 1 } }
        }()
        #expect(captured != nil)
        alarm.cancel()
        #expect(captured == nil)
        let due = runtime.now.advanced(by: .milliseconds(1))
        let fired = try await awaitCallback { done in _ = runtime.alarm(at: due) { done(runtime.now) } }
        #expect(fired >= due)
    }
}
