import ConclaveSystem

/// Releases a lock, lease or leadership after the user's command has ended. It waits only briefly for an unresponsive
/// server, because the caller is waiting for the exit status.
struct TimedRelease: Sendable {
    private static let limit = Duration.seconds(2)

    let path: String
    let console: Console

    /// - Parameter body: Performs the release. On timeout it is not cancelled, and continues while this process exits.
    func run(_ body: @escaping @Sendable () async -> Void) async {
        guard await BoundedWait.value(within: Self.limit, body) == nil else { return }
        console.errorLine(
            "\(Tool.name): the server does not answer; \(path) will be released when the session is closed or expires"
        )
    }
}

/// Waits for an operation with a timeout.
enum BoundedWait {
    /// Returns the result of `body`, or `nil` if it takes longer than `limit`, in which case it continues in the
    /// background. Cancellation does not end the wait.
    static func value<R: Sendable>(within limit: Duration, _ body: @escaping @Sendable () async -> R) async -> R? {
        let result = OneShot<R?>()
        Task.detached { result.fire(await body()) }
        let timer = Task.detached {
            // The sleep throws only when this timer is cancelled, which means that the result has arrived.
            guard (try? await Task.sleep(for: limit)) != nil else { return }
            result.fire(nil)
        }
        defer { timer.cancel() }
        return await result.outcome()
    }
}
