import ConclaveClient
public import ConclaveCore
import Synchronization

extension Services {
    /// A copy of the instances of a service, which watches keep up to date; see ``Services``.
    ///
    /// Readiness, staleness, session loss and cost are the same as for ``ChildrenCache``. The last known instances stay
    /// readable when the connection is lost, because a stale list is more useful to a service's clients than none.
    public final class Directory: Sendable {
        private let sessions: any SessionSource
        /// The clock and the source of randomness for pickers.
        let runtime: any ClientRuntime
        private let cache: ChildrenCache
        /// The subscription through which the index learns of the cache's changes, whenever it is about to be read.
        private let subscriber: UInt64
        private let index = Mutex(InstanceIndex<Metadata>())

        init(_ client: any SessionSource, at path: String, limits: CacheLimits) {
            sessions = client
            runtime = client.runtime
            cache = ChildrenCache(client, at: path, limits: limits)
            subscriber = cache.core.subscribe()
        }

        /// The instances, sorted by id, without those that cannot be decoded, which are reported.
        ///
        /// - Cost: constant, except that the first read after a change decodes the changed instances.
        public var instances: [ServiceInstance<Metadata>] { withIndex(\.all.values) }

        /// Brings the index up to date, and reads it.
        func withIndex<R: Sendable>(_ read: (InstanceIndex<Metadata>) -> R) -> R {
            var failures: [(path: String, error: any Error)] = []
            // Report after releasing the lock, because the instruments may read the instances.
            defer { for (path, error) in failures { sessions.session.reportSkipped(path, of: .service, error) } }
            return index.withLock { index in
                while let change = cache.core.take(for: subscriber) {
                    switch change {
                    case .added(let node), .changed(let node):
                        var instance: ServiceInstance<Metadata>?
                        do {
                            instance = try ServiceInstance(configurationBytes: node.bytes)
                        } catch {
                            failures.append((node.path, error))
                        }
                        index.update(NodeName(node.path), to: instance)
                    case .removed(let node): index.update(NodeName(node.path), to: nil)
                    case .status: break
                    }
                }
                return read(index)
            }
        }

        /// How up to date ``instances`` is.
        public var status: CacheStatus { cache.status }

        /// Returns when all instances have been read once.
        public func ready(timeout: Duration? = nil) async throws(ZooKeeperError) {
            try await cache.ready(timeout: timeout)
        }

        /// A sequence that yields the current instances, and the latest list again after each change.
        ///
        /// The sequence ends when the iterating task is cancelled or the directory is closed, and throws when the
        /// session is over.
        public var updates: some AsyncSequence<[ServiceInstance<Metadata>], ZooKeeperError> & Sendable {
            FeedSequence { InstanceFeed(directory: self, changes: CacheFeed(core: self.cache.core)) }
        }

        /// Stops updating the directory. The cached instances stay readable.
        public func close() async { await cache.close() }

        /// Follows the list of instances.
        private struct InstanceFeed: Feed {
            let directory: Services.Directory
            var changes: CacheFeed
            /// The revision of the index that the last element showed; `nil` until the initial load is complete.
            private var revision: Int?

            init(directory: Services.Directory, changes: CacheFeed) {
                self.directory = directory
                self.changes = changes
            }

            mutating func next() async throws(ZooKeeperError) -> [ServiceInstance<Metadata>]? {
                while let change = try await changes.next() {
                    // Yield nothing during the initial load, when the list is incomplete.
                    guard revision != nil || change == .status(.current) else { continue }
                    let (instances, latest) = directory.withIndex { ($0.all.values, $0.revision) }
                    // One element covers all the changes that were queued when it was made.
                    if exchange(&revision, with: latest) != latest { return instances }
                }
                return nil
            }
        }
    }
}
