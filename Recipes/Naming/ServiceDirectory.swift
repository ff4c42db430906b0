import ConclaveClient
public import ConclaveCore
import Synchronization

/// A copy of the instances of a service, which watches keep up to date; see ``Services``.
///
/// Readiness, staleness, session loss and cost are the same as for ``ChildrenCache``. The last known instances stay
/// readable when the connection is lost, because a stale list is more useful to a service's clients than none.
public final class ServiceDirectory<Metadata: Codable & Sendable>: Sendable {
    private struct Decoded {
        var zxid: Zxid
        var instance: ServiceInstance<Metadata>?
    }

    private let sessions: any SessionSource
    /// The clock and the source of randomness for pickers.
    let runtime: any ClientRuntime
    private let cache: ChildrenCache
    /// Instances by the path of their node, so that each revision is decoded once.
    private let decoded = Mutex<[NodeName: Decoded]>([:])

    init(_ client: any SessionSource, at path: String, limits: CacheLimits) {
        sessions = client
        runtime = client.runtime
        cache = ChildrenCache(client, at: path, limits: limits)
    }

    /// The instances, sorted by id, without those that cannot be decoded, which are reported. Cost: O(n log n).
    public var instances: [ServiceInstance<Metadata>] {
        let nodes = cache.nodes
        var failures: [(path: String, error: any Error)] = []
        // Report after releasing the lock, because the instruments may read this property.
        defer { for (path, error) in failures { sessions.session.reportSkipped(path, of: "service", error) } }
        return decoded.withLock { decoded in
            if decoded.count > 2 * nodes.count + 16 { decoded = [:] }
            return nodes.compactMap { node in
                let path = NodeName(node.path)
                if let known = decoded[path], known.zxid == node.stat.mzxid { return known.instance }
                var instance: ServiceInstance<Metadata>?
                do {
                    instance = try ServiceInstance(configurationBytes: node.bytes)
                } catch {
                    failures.append((node.path, error))
                }
                decoded[path] = Decoded(zxid: node.stat.mzxid, instance: instance)
                return instance
            }
        }
    }

    /// How up to date ``instances`` is.
    public var status: CacheStatus { cache.status }

    /// Returns when all instances have been read once.
    public func ready(timeout: Duration? = nil) async throws(ZooKeeperError) { try await cache.ready(timeout: timeout) }

    /// A sequence that yields the current instances, and the latest list again after each change.
    ///
    /// The sequence ends when the iterating task is cancelled or the directory is closed, and throws when the session
    /// is over.
    public var updates: Updates { Updates(directory: self) }

    /// Stops updating the directory. The cached instances stay readable.
    public func close() async { await cache.close() }

    /// The sequence behind ``ServiceDirectory/updates``.
    public struct Updates: AsyncSequence, Sendable {
        /// The type of the elements that the sequence yields.
        public typealias Element = [ServiceInstance<Metadata>]
        /// The error that ends the sequence.
        public typealias Failure = ZooKeeperError

        let directory: ServiceDirectory

        /// Creates an iterator that starts with the current instances.
        public func makeAsyncIterator() -> AsyncIterator {
            AsyncIterator(directory: directory, changes: directory.cache.changes.makeAsyncIterator())
        }

        /// An iterator over the successive lists of instances.
        public struct AsyncIterator: AsyncIteratorProtocol {
            let directory: ServiceDirectory
            var changes: CacheChanges.AsyncIterator
            private var isReady = false

            init(directory: ServiceDirectory, changes: CacheChanges.AsyncIterator) {
                self.directory = directory
                self.changes = changes
            }

            /// Returns the next list of instances; `nil` once the task is cancelled or the directory is closed.
            public mutating func next() async throws(ZooKeeperError) -> [ServiceInstance<Metadata>]? {
                while let change = try await changes.next() {
                    switch change {
                    case .status(.current) where !isReady:
                        isReady = true
                        return directory.instances
                    case .status: continue
                    // Yield nothing during the initial load, when the list is incomplete.
                    case .added, .changed, .removed: if isReady { return directory.instances }
                    }
                }
                return nil
            }

            /// Returns the next element, as `next()` does, for callers that are isolated to an actor.
            public mutating func next(
                isolation actor: isolated (any Actor)?
            ) async throws(ZooKeeperError) -> [ServiceInstance<Metadata>]? {
                try await next()
            }
        }
    }
}
