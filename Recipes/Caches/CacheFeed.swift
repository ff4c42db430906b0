import ConclaveCore

/// An independent reader of a cache's content and changes. Dropping it ends its subscription.
final class CacheFeed: Feed {
    private let core: CacheCore
    private let number: UInt64
    private var hasEnded = false

    init(core: CacheCore) { (self.core, number) = (core, core.subscribe()) }

    deinit { core.unsubscribe(number) }

    func next() async throws(ZooKeeperError) -> CacheChange? {
        guard !hasEnded, let change = await core.next(for: number) else { return nil }
        guard case .status(.ended(let error)) = change else { return change }
        hasEnded = true
        if let error { throw error }
        return nil
    }
}

extension CacheCore {
    var changes: FeedSequence<CacheFeed> { FeedSequence { CacheFeed(core: self) } }
}
