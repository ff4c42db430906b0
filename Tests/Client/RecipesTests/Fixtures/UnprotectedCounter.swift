import Synchronization

/// A number that is incremented in two steps with a suspension in between: wrong as soon as two do it at once.
final class UnprotectedCounter: Sendable {
    private let value = Atomic(0)

    var count: Int { value.load(ordering: .relaxed) }

    func increment() async {
        let read = value.load(ordering: .relaxed)
        await Task.yield()
        value.store(read + 1, ordering: .relaxed)
    }
}
