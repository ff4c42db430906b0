/// How long failed items wait before they are handed out again.
///
/// A failed item is delivered again after a pause that grows with each delivery: by default 1, 4, 16, 64 and 256
/// seconds, and then five minutes. The pause is stored on the servers, so it outlasts its consumer. No other item waits
/// for it.
public struct RetryPauses: Hashable, Sendable {
    /// The pause after the first delivery. Each further pause is four times as long as the previous pause.
    public var first: Duration
    /// The longest pause.
    public var longest: Duration

    /// Creates the pauses. By default the pauses grow from one second to five minutes.
    public init(first: Duration = .seconds(1), longest: Duration = .seconds(300)) {
        self.first = max(.zero, first)
        self.longest = max(.zero, longest)
    }

    /// Items are handed out again at once.
    public static let none = RetryPauses(first: .zero, longest: .zero)

    /// Returns how long an item waits after its delivery number `count`, counted from 1, has failed.
    package func pause(afterDelivery count: Int) -> Duration {
        // After 64 steps, even the shortest pause has outgrown any limit.
        (1..<max(1, min(count, 65))).reduce(min(first, longest)) { pause, _ in min(pause * 4, longest) }
    }
}
