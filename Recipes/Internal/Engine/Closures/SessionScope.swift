import ConclaveClient
import ConclaveCore
import ConclaveSystem
import Synchronization

/// Ties a user's body that holds no lock to a session: closing the client cancels the body, and waits for ``leave()``.
final class SessionScope: Sendable {
    private let path: String
    /// Fired when the client is being closed, or the body has ended.
    private let end = OneShot<Void>()
    private let ticket: OpenScopes.Ticket?
    /// The client whose `close()` currently waits for this scope, or `nil` after ``leave()``.
    private let present: Mutex<(client: ZooKeeperClient, ticket: OpenScopes.Ticket?)?>

    /// - Parameter path: the recipe's path, which errors name.
    init(of client: ZooKeeperClient, at path: String) {
        self.path = path
        let ticket = client.scopes.enter(end)
        self.ticket = ticket
        present = Mutex((client: client, ticket: ticket))
    }

    /// Moves the scope to the session that has replaced a lost one.
    func move(to next: ZooKeeperClient) {
        let old = present.withLock { present -> (ticket: OpenScopes.Ticket?, isRefused: Bool)? in
            guard let old = present, old.client !== next else { return nil }
            let ticket = next.scopes.enter(end)
            present = (client: next, ticket: ticket)
            return (old.ticket, ticket == nil)
        }
        old?.ticket?.leave()
        if old?.isRefused == true { end.fire(()) }
    }

    /// Runs the body in a child task. It may be called only once.
    ///
    /// - Throws: what the body throws; `closed` if the client was closed before the body had ended. Its outcome is
    ///   unknown if the body has begun.
    func run<R>(_ body: () async throws -> R) async throws -> R {
        guard let ticket else { throw ZooKeeperError.closing(at: path) }
        var isInTime = false
        let result = await Scope.run {
            defer { isInTime = end.fire(()) }
            return try await ticket.run(body)
        } until: { [end] () async throws(CancellationError) in
            try await end.wait()
            return true
        }
        guard isInTime || Task.isCancelled else {
            throw ZooKeeperError.closing(at: path, underlying: result.cause).afterWrite()
        }
        return try result.get()
    }

    func leave() { present.withLock { $0.take()?.ticket }?.leave() }
}
