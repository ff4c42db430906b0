import Synchronization

/// A counter that suspends between its read and its write, so that concurrent increments lose updates.
final class UnprotectedCounter: Sendable {
    private let value = Atomic(0)

    var count: Int { value.load(ordering: .relaxed) }

    func increment() async {
        let read = value.load(ordering: .relaxed)
        await Task.yield()
        value.store(read + 1, ordering: .relaxed)
    }
}
