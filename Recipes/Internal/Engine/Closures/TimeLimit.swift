import ConclaveClient
import ConclaveCore
import ConclaveSystem

/// The error for a user's job or step that has exceeded its time limit.
package struct TimeLimit: Error, CustomStringConvertible {
    let limit: Duration

    package var description: String {
        let milliseconds = limit.wholeMilliseconds
        return "exceeded its time limit of "
            + (milliseconds % 1_000 == 0 ? "\(milliseconds / 1_000) s" : "\(milliseconds) ms")
    }

    /// Runs a body, and cancels it when the limit passes. The call then waits for the body to end, and throws
    /// `TimeLimit` even if the body succeeds.
    ///
    /// - Parameters:
    ///   - limit: the allowed time, or `nil` for no limit.
    ///   - warning: reports a body that ignores the limit.
    ///   - expiry: fires just before the body is cancelled.
    package static func run(
        _ limit: Duration?, on client: ZooKeeperClient, warning: OverrunWarning? = nil,
        expiry: OneShot<Void> = OneShot(), _ body: () async throws -> Void
    ) async throws {
        guard let limit else { return try await body() }
        let result = await Scope.run {
            guard let warning else { return try await body() }
            // The enclosing scope reports a body that was cancelled for another reason.
            try await warning.watch(on: client, body) { expiry.value == nil ? nil : .timeLimit }
        } until: { () async throws(CancellationError) in
            try await client.runtime.wait(for: limit)
            expiry.fire(())
            return true
        }
        guard expiry.value == nil else { throw TimeLimit(limit: limit) }
        try result.get()
    }
}
