import ConclaveCore

/// Runs a closure repeatedly across successive sessions. The caller decides only which failures to retry, and after
/// what delay.
package enum SessionLoop: Sendable {
    /// The loop opens a new session for each run, and closes it before backing off or running again.
    case own(servers: String, ZooKeeperClient.Options)
    /// The loop takes sessions from this source, and does not close them.
    case given(any SessionSource)

    /// Describes a run that ended with an error.
    package struct Failure {
        package enum Stage: Sendable {
            /// No session could be established, so the body did not run.
            case connecting
            case working
            /// The session that the loop had opened was expired or disconnected when the body threw.
            case disconnected
        }

        package let error: any Error
        package let stage: Stage
        /// The duration of the run, including connecting and closing.
        package let duration: Duration
        /// Whether the previous run also failed.
        package let isRepeated: Bool
    }

    /// Runs `body` until it returns a value other than `nil`, and returns that value.
    ///
    /// - Parameters:
    ///   - body: returns `nil` to run again immediately with the next session. With `given`, it may do so only after
    ///     its session has ended.
    ///   - backoff: returns the delay before the next run after a failure, or throws to end the loop.
    package func run<R>(
        _ body: (ZooKeeperClient) async throws -> R?, backoff: (Failure) throws -> Duration
    ) async throws -> R {
        let runtime: any ClientRuntime =
            if case .given(let source) = self { source.runtime } else { try AmbientRuntime.current().make() }
        var (previous, hasFailed): (ZooKeeperClient?, Bool) = (nil, false)
        while true {
            let start = runtime.now
            var stage = Failure.Stage.connecting
            do {
                switch self {
                case .own(let servers, var options):
                    // Only the first session can resume an earlier one.
                    if previous != nil { options.resume = nil }
                    let result: R? = try await withZooKeeperClient(connectedTo: servers, options: options) { client in
                        exchange(&previous, with: client).flatMap(AbandonedSession.init)?.close(beside: client)
                        defer { stage = client.state == .expired || client.lacksConnection ? .disconnected : .working }
                        return try await body(client)
                    }
                    if let result { return result }
                    try Task.checkCancellation()
                case .given(let source):
                    let client = source.session
                    stage = .working
                    if let result = try await body(client) { return result }
                    _ = try source.successor(ofEnded: client)
                }
                hasFailed = false
            } catch {
                let failure = Failure(
                    error: error, stage: stage, duration: runtime.now.duration(since: start), isRepeated: hasFailed)
                hasFailed = true
                try await runtime.wait(for: backoff(failure))
            }
        }
    }
}
