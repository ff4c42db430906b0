import ConclaveCore
import ConclaveSystem

extension SystemPoller {
    /// Waits for an event, and returns whether one came in time. It loops because a single wait may end early, at the
    /// deadline of an earlier wait.
    package mutating func hasEvents(withinMilliseconds patience: Int64) throws(SystemError) -> Bool {
        let deadline = SystemClock.now().advanced(byMilliseconds: patience)
        repeat { try wait(until: deadline) } while eventCount == 0 && SystemClock.now() < deadline
        return eventCount > 0
    }
}
