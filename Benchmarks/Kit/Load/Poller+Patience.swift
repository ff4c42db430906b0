import ConclaveCore
import ConclaveSystem

extension SystemPoller {
    /// Whether an event comes in time. A single wait may end early, at the deadline of an earlier one.
    package mutating func hasEvents(withinMilliseconds patience: Int64) throws(SystemError) -> Bool {
        let deadline = SystemClock.now().advanced(byMilliseconds: patience)
        repeat { try wait(until: deadline) } while eventCount == 0 && SystemClock.now() < deadline
        return eventCount > 0
    }
}
