import ConclaveClient
public import ConclaveCore

extension SharedConfiguration {
    /// A sequence that yields the current revision, if there is one, and then each newer revision. A subscriber that
    /// falls behind skips to the newest.
    ///
    /// The sequence waits while the node does not exist. Data that is not a value of this type is skipped, reported as
    /// a warning and counted in ``ConfigurationRevision/invalid``, so one bad publication does not stop all
    /// subscribers. After a lost connection, the sequence catches up. It ends when the iterating task is cancelled, and
    /// throws when the session is over and no new session follows.
    ///
    /// - Cost: one request for each revision delivered, which also sets the watch.
    public var updates: Updates { Updates(configuration: self) }

    /// The sequence behind ``SharedConfiguration/updates``.
    public struct Updates: AsyncSequence, Sendable {
        /// The type of the elements that the sequence yields.
        public typealias Element = ConfigurationRevision<Value>
        /// The error that ends the sequence.
        public typealias Failure = ZooKeeperError

        let configuration: SharedConfiguration

        /// Creates an iterator that starts with the current revision.
        public func makeAsyncIterator() -> AsyncIterator { AsyncIterator(configuration: configuration) }

        /// An iterator over the revisions of a value.
        public struct AsyncIterator: AsyncIteratorProtocol {
            private let configuration: SharedConfiguration
            private let following: SessionFollower
            private var tracker = RevisionTracker()
            private var change: Watch?
            private var skipped = 0
            private var invalid = 0
            private var recreated = false
            /// The `Stat` of the last revision that was delivered, whether it was valid or not.
            private var delivered: Stat?
            private var hasNewSession = false

            init(configuration: SharedConfiguration) {
                self.configuration = configuration
                following = SessionFollower(reading: configuration.path, from: configuration.sessions)
            }

            /// The next revision; `nil` once the task was cancelled.
            public mutating func next() async throws(ZooKeeperError) -> ConfigurationRevision<Value>? {
                while let step = try await step() {
                    if case .revision(let revision) = step { return revision }
                }
                return nil
            }

            enum Step {
                case revision(ConfigurationRevision<Value>)
                /// The node holds a new revision that fails decoding or validation.
                case invalid(Stat, any Error)
                /// A new session has replaced a lost one, whose ephemeral nodes are gone. The last delivered revision
                /// still applies.
                case newSession
            }

            /// Waits for the next revision or change of session; returns `nil` if the task is cancelled.
            mutating func step() async throws(ZooKeeperError) -> Step? {
                try await following.next { cause throws(ZooKeeperError) in
                    if cause == .newSession { hasNewSession = true }
                    _ = try await change.take()?.fired()
                    let node = try await readAndWatch()
                    let isNewSession = exchange(&hasNewSession, with: false)
                    guard let node else { return nil }
                    if let step = newRevision(node) { return step }
                    // If the data is unchanged, the last delivered revision still applies, unless the node was
                    // recreated or the ensemble restored.
                    if isNewSession, let delivered, delivered.ctime == node.stat.ctime,
                        delivered.mzxid <= node.stat.mzxid
                    {
                        return .newSession
                    }
                    return nil
                }
            }

            /// Returns the next element, as `next()` does, for callers that are isolated to an actor.
            public mutating func next(
                isolation actor: isolated (any Actor)?
            ) async throws(ZooKeeperError) -> ConfigurationRevision<Value>? {
                try await next()
            }

            /// Reads the node and sets a watch for its next change. Returns `nil` if the node does not exist.
            private mutating func readAndWatch() async throws(ZooKeeperError) -> NodeData? {
                while true {
                    do {
                        let (node, watch) = try await following.client.watchData(at: configuration.path)
                        change = watch
                        return node
                    } catch let error where error.code == .noNode {
                        let (stat, watch) = try await following.client.watchExists(configuration.path)
                        guard stat == nil else { continue }
                        change = watch
                        return nil
                    }
                }
            }

            /// Returns the node's data as a step if it is new, and updates the counts of skipped and invalid
            /// revisions.
            private mutating func newRevision(_ node: NodeData) -> Step? {
                guard !configuration.isVacant(node) else { return nil }
                guard case .new(let missed, let isNewNode) = tracker.observe(node.stat) else { return nil }
                skipped += missed
                if isNewNode { recreated = true }
                let value: Value
                do {
                    value = try configuration.value(of: node.bytes, version: node.stat.version, zxid: node.stat.mzxid)
                } catch {
                    invalid += 1
                    guard !configuration.isPlaceholder(node) else { return nil }
                    configuration.report(error, "version \(node.stat.version) is skipped")
                    delivered = node.stat
                    return .invalid(node.stat, error)
                }
                let revision = ConfigurationRevision(
                    value: value, version: node.stat.version, zxid: node.stat.mzxid,
                    writtenMilliseconds: node.stat.mtime, skipped: skipped, invalid: invalid, recreated: recreated)
                (skipped, invalid, recreated) = (0, 0, false)
                delivered = node.stat
                configuration.learn(revision, storedAs: node.bytes, from: following.client)
                return .revision(revision)
            }
        }
    }
}
