import ConclaveClient
import ConclaveCore
import Synchronization

/// A waiter's place in a queue at the time when the queue was last read.
public struct QueuePosition: Hashable, Sendable {
    /// How many clients must go first.
    public let ahead: Int
    /// How many clients hold or wait in all, this one included.
    public let total: Int
}

/// Calls the user's `onPosition` callback whenever a waiter's position has changed.
final class PositionReport: Sendable {
    private let listener: @Sendable (QueuePosition) -> Void
    private let last = Mutex<QueuePosition?>(nil)
    /// How often a waiter polls its position. Polling is needed because it watches only its direct predecessor.
    let interval: Duration

    init(every interval: Duration = .seconds(1), _ tell: @escaping @Sendable (QueuePosition) -> Void) {
        self.interval = interval
        listener = tell
    }

    func tell(_ position: QueuePosition) {
        if last.withLock({ exchange(&$0, with: position) }) != position { listener(position) }
    }
}
