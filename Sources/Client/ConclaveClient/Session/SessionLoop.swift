import ConclaveCore

/// Runs a body with one session after the other. The caller only decides which failures are retried, and when.
package enum SessionLoop: Sendable {
    /// Each run of the body gets a new session, which is closed before anything else happens.
    case own(servers: String, ZooKeeperClient.Options)
    /// The sessions are somebody else's.
    case given(any SessionSource)

    /// A run that has thrown.
    package struct Failure {
        package enum Stage: Sendable {
            /// No session was made, and the body has not run.
            case connecting
            case working
            /// A session of the loop's own had expired, or had no connection, when the body threw.
            case disconnected
        }

        package let error: any Error
        package let stage: Stage
        /// How long the run took, with connecting and closing.
        package let duration: Duration
        /// Whether the run before it has thrown too.
        package let isRepeated: Bool
    }

    /// Returns the body's first result.
    ///
    /// - Parameters:
    ///   - body: returns `nil` to be run again at once with the next session. A given session must be over by then.
    ///   - backoff: returns the pause before the next run, or throws to end the loop.
    package func run<R>(
        _ body: (ZooKeeperClient) async throws -> R?, backoff: (Failure) throws -> Duration
    ) async throws -> R {
        let runtime: any ClientRuntime =
            if case .given(let source) = self { source.runtime } else { try SystemRuntime() }
        var (hasConnected, hasFailed) = (false, false)
        while true {
            let start = runtime.now
            var stage = Failure.Stage.connecting
            do {
                switch self {
                case .own(let servers, var options):
                    // Only the first session can resume an earlier one.
                    if hasConnected { options.resume = nil }
                    let result: R? = try await withZooKeeperClient(connectedTo: servers, options: options) { client in
                        hasConnected = true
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
                try await runtime.sleep(for: backoff(failure))
            }
        }
    }
}
