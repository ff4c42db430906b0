import Recipes

/// The types, and what they conform to.
@available(*, deprecated)
func nameCaches() {
    let _: [any AsyncIteratorProtocol.Type] = [CacheChanges.AsyncIterator.self]
    let _: [any AsyncSequence.Type] = [CacheChanges.self]
    let _: [any Equatable.Type] = [CacheChange.self, CacheStatus.self]
    let _: [any Hashable.Type] = [CacheLimits.self, CachedNode.self]
    let _: [any Sendable.Type] = [
        CacheChange.self, CacheChanges.self, CacheLimits.self, CacheStatus.self, CachedNode.self, ChildrenCache.self,
        NodeCache.self, SubtreeCache.self,
    ]
}

@available(*, deprecated)
func useCacheChange() {
    let it: CacheChange = value()
    let _: [CacheChange] = [
        .added(value() as CachedNode), .changed(value() as CachedNode), .removed(value() as CachedNode),
        .status(value() as CacheStatus), .status(.filling),
    ]
    switch it {
    case .added(let part):
        let _: CachedNode = part
    case .changed(let part):
        let _: CachedNode = part
    case .removed(let part):
        let _: CachedNode = part
    case .status(let part):
        let _: CacheStatus = part
    }
}

@available(*, deprecated)
func useCacheChanges() async throws {
    let it: CacheChanges = value()
    let _: (CacheChange).Type = CacheChanges.Element.self
    let _: (ZooKeeperError).Type = CacheChanges.Failure.self
    let _: CacheChanges.AsyncIterator = it.makeAsyncIterator()
    do throws(ZooKeeperError) {
        for try await element in it { let _: CacheChange = element }
    } catch { let _: ZooKeeperError = error }
}

@available(*, deprecated)
func useCacheChangesAsyncIterator() async throws {
    var it: CacheChanges.AsyncIterator = value()
    do throws(ZooKeeperError) {
        let _: CacheChange? = try await it.next()
        let _: CacheChange? = try await it.next(isolation: #isolation)
    } catch { let _: ZooKeeperError = error }
}

@available(*, deprecated)
func useCacheLimits() {
    var it = CacheLimits(nodes: value() as Int, bytes: value() as Int)
    it = CacheLimits(nodes: 1, bytes: 1)
    it = CacheLimits()
    let _: Int = it.nodes
    it.nodes = value() as Int
    let _: Int = it.bytes
    it.bytes = value() as Int
}

@available(*, deprecated)
func useCacheStatus() {
    let it: CacheStatus = value()
    let _: [CacheStatus] = [
        .filling, .current, .stale(since: value() as ContinuousClock.Instant), .ended(value() as ZooKeeperError?),
    ]
    switch it {
    case .filling: break
    case .current: break
    case .stale(let part):
        let _: ContinuousClock.Instant = part
    case .ended(let part):
        let _: ZooKeeperError? = part
    }
}

@available(*, deprecated)
func useCachedNode() async throws {
    var it = CachedNode(path: value() as String, bytes: value() as [UInt8], stat: value() as Stat)
    it = CachedNode(path: "a", bytes: [1], stat: value() as Stat)
    let _: String = it.path
    let _: [UInt8] = it.bytes
    let _: Stat = it.stat
    let _: Substring = it.name
    let _: Settings = try it.value(as: value() as Settings.Type)
    let _: Settings = try it.value()
}

@available(*, deprecated)
func useChildrenCache() async throws {
    var it = ChildrenCache(value() as ZooKeeperClient, at: value() as String, limits: value() as CacheLimits)
    it = ChildrenCache(value() as ZooKeeperClient, at: "a", limits: value() as CacheLimits)
    it = ChildrenCache(value() as ZooKeeperClient, at: "a")
    let _: CachedNode? = it[value() as String]
    let _: [CachedNode] = it.nodes
    let _: Int = it.count
    let _: CacheStatus = it.status
    let _: CacheChanges = it.changes
    await it.close()
    do throws(ZooKeeperError) {
        try await it.ready(timeout: value() as Duration?)
        try await it.ready(timeout: .seconds(1))
        try await it.ready()
    } catch { let _: ZooKeeperError = error }
}

@available(*, deprecated)
func useNodeCache() async throws {
    var it = NodeCache(value() as ZooKeeperClient, at: value() as String)
    it = NodeCache(value() as ZooKeeperClient, at: "a")
    let _: CachedNode? = it.node
    let _: CacheStatus = it.status
    let _: CacheChanges = it.changes
    await it.close()
    do throws(ZooKeeperError) {
        try await it.ready(timeout: value() as Duration?)
        try await it.ready(timeout: .seconds(1))
        try await it.ready()
    } catch { let _: ZooKeeperError = error }
}

@available(*, deprecated)
func useSubtreeCache() async throws {
    var it = SubtreeCache(value() as ZooKeeperClient, at: value() as String, limits: value() as CacheLimits)
    it = SubtreeCache(value() as ZooKeeperClient, at: "a", limits: value() as CacheLimits)
    it = SubtreeCache(value() as ZooKeeperClient, at: "a")
    let _: CachedNode? = it[value() as String]
    let _: [CachedNode] = it.nodes
    let _: Int = it.count
    let _: CacheStatus = it.status
    let _: CacheChanges = it.changes
    await it.close()
    do throws(ZooKeeperError) {
        try await it.ready(timeout: value() as Duration?)
        try await it.ready(timeout: .seconds(1))
        try await it.ready()
    } catch { let _: ZooKeeperError = error }
}
