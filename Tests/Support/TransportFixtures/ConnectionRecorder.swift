import ConclaveTransport
import TestLanes
import Testing

package enum ConnectionEvent: Equatable, Sendable {
    case received(Int)
    case ended
    case drained
    case closed(CloseReason)
}

/// Records what a connection tells its delegate, and calls the test's handlers.
package final class ConnectionRecorder: ConnectionDelegate, Sendable {
    package let log = Heard<ConnectionEvent>()
    private let onReceive: @Sendable (Connection, [UInt8]) -> Void
    private let onEnd: @Sendable (Connection) -> Void

    package init(
        onReceive: @escaping @Sendable (Connection, [UInt8]) -> Void = { _, _ in },
        onEnd: @escaping @Sendable (Connection) -> Void = { $0.finish() }
    ) {
        self.onReceive = onReceive
        self.onEnd = onEnd
    }

    package func connection(_ connection: Connection, received bytes: Span<UInt8>) {
        log.put(.received(bytes.count))
        onReceive(connection, bytes.withUnsafeBufferPointer { Array($0) })
    }

    package func connectionReachedEnd(_ connection: Connection) {
        log.put(.ended)
        onEnd(connection)
    }

    package func connectionDrained(_ connection: Connection) { log.put(.drained) }

    package func connection(_ connection: Connection, closed reason: CloseReason) { log.put(.closed(reason)) }

    /// Waits until the connection has closed, and returns the reason.
    package func closed() async -> CloseReason? {
        await log.until { events in
            if case .closed = events.last { return true }
            return false
        }
        guard case .closed(let reason) = log.values.last else { return nil }
        return reason
    }
}
