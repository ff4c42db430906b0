/// Counts time in beats of a tenth of a second that the test's own threads have had a turn for.
///
/// A machine that stands still, or has too much to do, lets fewer of them pass: whoever allows something so many beats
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
