import BenchmarkKit
import ConclaveCore
import ConclaveSystem
import Testing

struct PatienceTests {
    @Test("A poller that is woken early without events still waits for its full timeout")
    func early() throws {
        var poller = try SystemPoller()
        defer { poller.close() }
        let begin = SystemClock.now()
        poller.waker.signal()
        let hasEvents = try poller.hasEvents(withinMilliseconds: 20)
        #expect(!hasEvents && SystemClock.now().milliseconds(since: begin) >= 20)
    }
}
