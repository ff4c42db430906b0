import ConclaveClient
import ConclaveCore

/// One of the types that implement a queue in one session; see ``QueueCore``. The extension has what they all need.
protocol QueuePart: Sendable {
    var client: ZooKeeperClient { get }
    var settings: QueueSettings { get }
}

extension QueuePart {
    var nodes: QueueNodes { QueueNodes(items: settings.path) }

    /// Creates an ``Attempt`` on demand. Only calls that wait or recover from an error need one.
    func makeAttempt() -> Attempt { Attempt(client, settings.path, settings.acl) }

    /// Reconnects and syncs after a lost connection, and rethrows any other error.
    func recover(from error: ZooKeeperError) async throws(ZooKeeperError) {
        try await makeAttempt().recover(from: error)
    }

    /// Returns the ACL for the lasting nodes that all clients of the queue need. If the queue is open to everybody, so
    /// are these nodes, even if their creator has a login.
    func sharedACL() async throws(ZooKeeperError) -> [ACL] {
        do throws(ZooKeeperError) {
            let open = try await client.acl(of: nodes.items).acl.filter {
                $0.identity == .anyone && $0.permissions.isSuperset(of: [.read, .write, .create, .delete])
            }
            return open.isEmpty ? settings.acl : open
        } catch let error where error.code == .noNode || error.isRefusal {
            return settings.acl
        }
    }

    /// Reports an error that no call of the queue throws.
    func report(_ error: any Error, _ consequence: @autoclosure () -> String) {
        client.report(error, of: .queue, at: settings.path, consequence())
    }

    /// Waits for a connection if there is none. Callers do this before they send a transaction, because until then a
    /// cancellation can take effect at once.
    func awaitConnection() async throws(ZooKeeperError) {
        if Task.isCancelled { throw ZooKeeperError(.cancelled, path: settings.path) }
        let state = client.state
        guard client.lacksConnection || state == .connecting || state.isOver else { return }
        try await client.awaitConnection(for: settings.path)
    }

    /// Runs one put, take or claim within its deadline. A non-blocking call ends as soon as there is no connection.
    func call<R: Sendable>(
        _ waitPolicy: QueueWaitPolicy, timeoutMessage: @escaping @Sendable () -> String? = { nil },
        _ work: @escaping @Sendable (Expiry) async throws(ZooKeeperError) -> R
    ) async throws(ZooKeeperError) -> R {
        let deadline =
            switch waitPolicy {
            case .once: Deadline(whileConnected: client, path: settings.path)
            case .until(let deadline): deadline
            }
        return try await deadline.limit { [self] (expiry: Expiry) async throws(ZooKeeperError) -> R in
            do throws(ZooKeeperError) {
                return try await work(expiry)
            } catch {
                guard error.code == .cancelled else { throw error }
                throw expiry.error(at: settings.path, on: client, timeoutMessage()).afterWrite(if: error.mayHaveWritten)
            }
        }
    }
}

/// How long a call waits for an item, for room, or for a connection.
enum QueueWaitPolicy: Sendable {
    case once
    case until(Deadline)

    var waits: Bool {
        switch self {
        case .once: false
        case .until: true
        }
    }
}

extension ZooKeeperError {
    /// Whether the servers have refused a queue's bookkeeping, and would refuse it again.
    var isRefusal: Bool { [.noAuth, .invalidACL, .quotaExceeded, .badArguments, .nodeExists].contains(code) }

    /// This error without the statement that a write may have happened. It is for a queue's own bookkeeping, whose
    /// interruption neither puts nor takes an item.
    var withoutWrite: ZooKeeperError { ZooKeeperError(code, path: path, message: message) }
}
