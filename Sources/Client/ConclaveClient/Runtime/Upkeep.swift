/// Marks work whose waits and alarms serve the library itself, such as the renewal of a watch. A test that waits until
/// its program sleeps must not be woken by them.
package enum Upkeep {
    /// Whether the current task does such work.
    @TaskLocal package static var isRunning = false

    /// Runs `work` with ``isRunning`` set.
    package static func run<R: Sendable, Failure: Error>(
        _ work: () async throws(Failure) -> R
    ) async throws(Failure) -> R {
        try await $isRunning.withValue(true) { () async -> Result<R, Failure> in
            do throws(Failure) {
                return .success(try await work())
            } catch {
                return .failure(error)
            }
        }.get()
    }
}
