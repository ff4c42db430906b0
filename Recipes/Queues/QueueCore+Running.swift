import ConclaveClient
import ConclaveCore
import Synchronization

/// How long a call waits for an item, for room, or for a connection.
enum QueuePatience: Sendable {
    case once
    case until(Deadline)

    var waits: Bool {
        switch self {
        case .once: false
        case .until: true
        }
    }
}

/// How transactions are run for callers who may leave.
extension QueueCore {
    /// Waits for a connection if there is none. Callers do this before they send a transaction, because until then a
    /// cancellation can take effect at once.
    func awaitConnection() async throws(ZooKeeperError) {
        if Task.isCancelled { throw ZooKeeperError(.cancelled, path: settings.path) }
        let state = client.state
        guard client.lacksConnection || state == .connecting || state.isOver else { return }
        try await client.awaitConnection(for: settings.path)
    }

    /// Returns the deadline of a call. A non-blocking call ends as soon as there is no connection.
    func deadline(_ patience: QueuePatience) -> Deadline {
        switch patience {
        case .once: Deadline(whileConnected: client, path: settings.path)
        case .until(let deadline): deadline
        }
    }

    /// Turns `cancelled` into `deadlineExceeded` if the deadline caused the cancellation. Other errors are unchanged.
    func explained(_ error: ZooKeeperError, _ expiry: Expiry) -> ZooKeeperError {
        guard error.code == .cancelled else { return error }
        let code: ZooKeeperError.Code = expiry.isSet ? .deadlineExceeded : .cancelled
        // Name a skipped item in the message, so that the user learns why a non-empty queue delivered nothing.
        let passedOver = state.withLock { $0.window.passedOver }.min()
        return ZooKeeperError(
            code, path: settings.path,
            message: passedOver.map {
                "\(code.explanation); \($0.text) leaves no room for a claim and can only be taken"
            })
    }
}
