/// Measures how long `body` takes, in ticks of a tenth of a second that count only when the test's threads get to run.
///
/// Fewer ticks pass on a machine that is stalled or overloaded. A test that limits the number of ticks therefore
/// measures the product, not the machine.
package func beats(during body: () async throws -> Void) async rethrows -> Int {
    let heart = Task {
        var count = 0
        // Throws only when cancelled, because the body has ended.
        while (try? await ContinuousClock().sleep(for: .milliseconds(100))) != nil { count += 1 }
        return count
    }
    defer { heart.cancel() }
    try await body()
    heart.cancel()
    return await heart.value
}
