public import ConclaveCore

/// A sequence that yields a cache's current content, and then each change.
///
/// For a slow reader, several changes of one node are merged into one, so the reader needs no more memory than the
/// cache. A ``CacheChange/status(_:)`` is delivered after all changes that preceded it, so the first
/// ``CacheStatus/current`` means that the initial content is complete. Iterators are independent. The sequence ends
/// when the iterating task is cancelled or the cache is closed, and throws when the session is over.
public struct CacheChanges: AsyncSequence, Sendable {
    /// The type of the elements that the sequence yields.
    public typealias Element = CacheChange
    /// The error that ends the sequence.
    public typealias Failure = ZooKeeperError

    let core: CacheCore

    /// Creates an iterator that starts with the cache's current content.
    public func makeAsyncIterator() -> AsyncIterator { AsyncIterator(core: core) }

    /// An independent reader of the cache's changes.
    public struct AsyncIterator: AsyncIteratorProtocol {
        private let subscription: Subscription
        private var hasEnded = false

        init(core: CacheCore) { subscription = Subscription(core) }

        /// The next change; `nil` once the task was cancelled or the cache closed.
        public mutating func next() async throws(ZooKeeperError) -> CacheChange? {
            guard !hasEnded else { return nil }
            guard let change = await subscription.core.next(for: subscription.number) else { return nil }
            guard case .status(.ended(let error)) = change else { return change }
            hasEnded = true
            if let error { throw error }
            return nil
        }

        /// Returns the next element, as `next()` does, for callers that are isolated to an actor.
        public mutating func next(isolation actor: isolated (any Actor)?) async throws(ZooKeeperError) -> CacheChange? {
            try await next()
        }
    }

    /// An iterator's subscription to the cache, which is cancelled when the iterator is dropped.
    private final class Subscription: Sendable {
        let core: CacheCore
        let number: UInt64

        init(_ core: CacheCore) {
            self.core = core
            number = core.subscribe()
        }

        deinit { core.unsubscribe(number) }
    }
}
