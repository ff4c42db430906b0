import ConclaveClient
import ConclaveCore
import ConclaveSystem

/// A user's job or step has taken longer than it may.
package struct TimeLimit: Error, CustomStringConvertible {
    let limit: Duration

    package var description: String {
        let milliseconds = limit.wholeMilliseconds
        return "exceeded its time limit of "
            + (milliseconds % 1_000 == 0 ? "\(milliseconds / 1_000) s" : "\(milliseconds) ms")
    }

    /// Runs a body, and cancels it when its time is over. Then it is waited for, and has failed however it ends.
    ///
    /// - Parameters:
    ///   - limit: `nil` for none.
    ///   - expiry: is fired before the body is cancelled.
    package static func run(
        _ limit: Duration?, on runtime: any ClientRuntime, expiry: OneShot<Void> = OneShot(),
        _ body: () async throws -> Void
    ) async throws {
        guard let limit else { return try await body() }
        let result = await Scope.run(body) { () async throws(CancellationError) in
            try await runtime.sleep(for: limit)
            expiry.fire(())
            return true
        }
        guard expiry.value == nil else { throw TimeLimit(limit: limit) }
        try result.get()
    }
}
