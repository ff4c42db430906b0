import ConclaveSystem

/// Gives up what a command needed, without waiting long for a server that does not answer: the command has ended, and
/// its status is wanted.
struct GivingUp: Sendable {
    private static let limit = Duration.seconds(2)

    let path: String
    let console: Console

    /// - Parameter body: is not cancelled; if it takes too long it goes on while this process ends.
    func run(_ body: @escaping @Sendable () async -> Void) async {
        guard await Patience.value(within: Self.limit, body) == nil else { return }
        console.errorLine(
            "\(Tool.name): no server answers; \(path) is free for others when the session has ended, within its timeout"
        )
    }
}

/// Waits for something no longer than a while.
enum Patience {
    /// - Parameter body: goes on by itself if it takes longer; then the result is `nil`. Not affected by cancellation.
    static func value<R: Sendable>(within limit: Duration, _ body: @escaping @Sendable () async -> R) async -> R? {
        let result = OneShot<R?>()
        Task.detached { result.fire(await body()) }
        let timer = Task.detached {
            // Throws only when cancelled, because the result is there.
            guard (try? await Task.sleep(for: limit)) != nil else { return }
            result.fire(nil)
        }
        defer { timer.cancel() }
        return await result.outcome()
    }
}
