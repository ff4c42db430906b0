import Foundation

/// Ends the whole test process, with the name of the test, if `body` does not return in time.
///
/// This is the last resort for a test that cancellation cannot reach, such as one that is blocked in a system call.
/// The timer has a thread of its own, because such tests may block every thread of Swift's pool.
package func withWatchdog<Result>(
    for testName: String, limit: Duration, _ body: () async throws -> Result
) async rethrows -> Result {
    let message = "error: the test \(testName) has not ended within \(limit)\n"
    let timer = DispatchSource.makeTimerSource(queue: DispatchQueue(label: "watchdog"))
    timer.setEventHandler {
        FileHandle.standardError.write(Data(message.utf8))
        exit(1)
    }
    timer.schedule(deadline: .now() + limit / .seconds(1))
    timer.activate()
    defer { timer.cancel() }
    return try await body()
}
