import ConclaveCore

/// The state of one loop over a recipe's async sequence.
protocol Feed {
    associatedtype Element

    /// Waits for the next element. Returns `nil` at the end, and once the task is cancelled.
    mutating func next() async throws(ZooKeeperError) -> Element?
}

/// An async sequence that gives each loop a ``Feed`` of its own. The recipes return it as an opaque type.
struct FeedSequence<Source: Feed>: AsyncSequence, Sendable {
    struct AsyncIterator: AsyncIteratorProtocol {
        var source: Source

        mutating func next(isolation actor: isolated (any Actor)?) async throws(ZooKeeperError) -> Source.Element? {
            try await source.next()
        }
    }

    let makeSource: @Sendable () -> Source

    func makeAsyncIterator() -> AsyncIterator { AsyncIterator(source: makeSource()) }
}
