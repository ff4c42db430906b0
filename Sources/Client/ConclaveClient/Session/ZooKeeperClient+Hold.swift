import ConclaveCore
import ConclaveSession
import ConclaveWire
import Synchronization

extension ZooKeeperClient {
    /// The end of the *hold window*: the time until which the session and its ephemeral nodes are certain to exist.
    ///
    /// The value is `send time of the last answered ping or write + session timeout − margin`, on a clock that keeps
    /// running while the host is suspended. Each answered ping moves it forward, with a lag of one ping on Apache's
    /// servers; see ``Options/holdMargin``. It is in the past once the window has closed or the session has ended.
    public var validUntil: ContinuousClock.Instant {
        // Read this clock first, so that a pause between the two clock readings makes the result earlier, which is
        // safe.
        let here = runtime.continuousNow
        return here.advanced(by: max(.seconds(-1 << 30), driver.validUntil.duration(since: driver.runtime.sessionNow)))
    }

    /// The highest zxid that this session has seen in a reply or watch event.
    package var lastZxidSeen: Zxid { driver.lastZxidSeen }

    /// Whether ``validUntil`` counts from the last answered ping, as on Conclave's servers.
    package var confirmsPings: Bool { driver.state.withLock { $0.machine.confirmsPings } }

    /// The data of a receipt whose release the servers may announce early. It is empty unless they are Conclave's.
    package var earlyReceiptData: [UInt8] { confirmsPings ? EarlyRelease.receiptData : [] }

    /// Whether ``confirmsPings`` is still undecided on this connection. The reply to any request decides it.
    package var awaitsConfirmation: Bool { driver.state.withLock { $0.machine.awaitsConfirmation } }

    /// Whether the session is certain to be alive now, because ``validUntil`` is in the future.
    public var isHolding: Bool { driver.runtime.sessionNow < driver.validUntil }

    /// Waits until the hold window has closed or the session has ended. Returns immediately if that is already the
    /// case.
    ///
    /// Any number of tasks may wait. The window may open again after
    /// ``ZooKeeperClient/ZooKeeperClient.HoldEnd/lapsed``, when a server answers.
    public func holdEnd() async throws(CancellationError) -> ZooKeeperClient.HoldEnd { try await driver.holdEnd() }
}
