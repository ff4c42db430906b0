/// How long failed items wait before they are handed out again.
///
/// A failed item is delivered again after a pause that grows with each delivery: 1, 4, 16 and 64 seconds by default. The
/// pause is stored on the servers, so it outlasts its consumer.
///
/// While all of a consumer's deliveries fail, it retries failed items only one at a time, so that an outage or a broken
/// worker does not turn them all into dead letters. The interval doubles with each such retry, from a tenth of ``first`` to
/// a tenth of ``longest``. Its first success releases all items whose pause is over. Items that have not failed never wait.
public struct RetryPauses: Hashable, Sendable {
    /// The pause after the first delivery. Each further pause is four times as long as the previous pause.
    public var first: Duration
    /// The longest pause.
    public var longest: Duration

    /// Creates a backoff policy. By default the pauses grow from one second to five minutes.
    public init(first: Duration = .seconds(1), longest: Duration = .seconds(300)) {
        self.first = max(.zero, first)
        self.longest = max(.zero, longest)
    }

    /// Items are handed out again at once.
    public static let none = RetryPauses(first: .zero, longest: .zero)

    /// Returns how long an item waits after its delivery number `count`, counted from 1, has failed.
    package func pause(afterDelivery count: Int) -> Duration {
        grown(from: first, by: 4, times: count - 1, to: longest)
    }

    /// Returns the time until the next retry, after `count` retries without a success. `count` is at least 1.
    func interval(afterRetries count: Int) -> Duration {
        grown(from: first / 10, by: 2, times: count - 1, to: longest / 10)
    }

    private func grown(from start: Duration, by factor: Int, times: Int, to end: Duration) -> Duration {
        var (pause, left) = (start, times)
        while left > 0, pause > .zero, pause < end {
            pause *= factor
            left -= 1
        }
        return min(pause, end)
    }
}
