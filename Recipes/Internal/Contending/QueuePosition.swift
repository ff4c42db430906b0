import ConclaveClient
import ConclaveCore
import Synchronization

/// A place in a queue, when it was last read.
public struct QueuePosition: Hashable, Sendable {
    /// How many clients must go first.
    public let ahead: Int
    /// How many clients hold or wait in all, this one included.
    public let total: Int
}

/// Tells changes of the position to whoever asked for them.
final class PositionReport: Sendable {
    private let listener: @Sendable (QueuePosition) -> Void
    private let last = Mutex<QueuePosition?>(nil)
    /// How often a waiter looks, who is woken only when the one directly before it goes.
    let interval: Duration

    init(every interval: Duration = .seconds(1), _ tell: @escaping @Sendable (QueuePosition) -> Void) {
        self.interval = interval
        listener = tell
    }

    func tell(_ position: QueuePosition) {
        if last.withLock({ exchange(&$0, with: position) }) != position { listener(position) }
    }
}
