import ConclaveCore
import ConclaveSession
import Synchronization

extension ZooKeeperClient {
    /// Until when this client may believe that its session, and what the session owns, exists.
    ///
    /// `send time of the last answered ping or write + session timeout − margin`, on a clock that goes on
    /// while the machine sleeps. Answered pings move it forward, on Apache's servers one ping later: see
    /// ``Options/holdMargin``. In the past when it has lapsed and when the session is over.
    public var validUntil: ContinuousClock.Instant {
        // In this order: a pause between the two readings makes the answer earlier, not later.
        let here = ContinuousClock.now
        return here.advanced(by: max(.seconds(-1 << 30), driver.validUntil.duration(since: driver.runtime.sessionNow)))
    }

    /// The newest state that an answer has shown to this session.
    package var lastZxidSeen: Zxid { driver.lastZxidSeen }

    /// Whether ``validUntil`` counts from the last answered ping, as on Conclave's servers.
    package var confirmsPings: Bool { driver.state.withLock { $0.machine.confirmsPings } }

    /// Whether the session may be believed in now.
    public var isHolding: Bool { driver.runtime.sessionNow < driver.validUntil }

    /// Returns when the hold window has closed or the session is over; at once if that is so already.
    ///
    /// Any number of tasks may wait. The window may open again after ``HoldEnd/lapsed``, when a server answers.
    public func holdEnd() async throws(CancellationError) -> HoldEnd { try await driver.holdEnd() }
}
