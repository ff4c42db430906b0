import ConclaveCore
import ConclaveSystem

/// A session that its client has given up without hearing from a server, and that may therefore still exist.
///
/// After an outage, the servers give every session its full timeout again. The nodes of an abandoned session would
/// then block all contenders for that long, including the process that has abandoned it.
///
/// Closing the session early is as safe as its expiry, which the servers may declare at any moment: the client has
/// already reported all of the session's holds as lost.
final class AbandonedSession: Sendable {
    private let ticket: SessionTicket
    private let access: SessionAccess
    private let scopes: OpenScopes
    /// Fires when a server has confirmed that the session is over.
    private let confirmation = OneShot<Void>()

    /// Returns `nil` if the client's session is alive, was never established, or was ended by a server.
    init?(_ client: ZooKeeperClient) {
        guard client.driver.mayOutliveItsEnd else { return nil }
        (ticket, access, scopes) = (client.ticket, client.access, client.scopes)
    }

    /// Closes this session in the background, once its bodies have ended and `successor` is connected. An attempt that
    /// fails is repeated when `successor` reconnects. The work stops when `successor` ends.
    func close(beside successor: ZooKeeperClient) {
        guard confirmation.value == nil else { return }
        // The task must not keep the client, which closes its session when it is released.
        let driver = successor.driver
        let task = Task.detached(executorPreference: driver.runtime.executor) { [self] in
            try await scopes.untilEmpty()
            for await state in driver.observeStates() where state == .connected || state == .reconnected {
                guard await CloseRetry.end(ticket, through: access, beside: driver.runtime) else { continue }
                confirmation.fire(())
                return
            }
        }
        driver.isOver.observe { task.cancel() }
    }
}
