import ConclaveClient
public import ConclaveCore

extension SharedConfiguration {
    /// A sequence that yields the current revision, if there is one, and then each newer revision. A subscriber that
    /// falls behind skips to the newest.
    ///
    /// The sequence waits while the node does not exist. Data that is not a value of this type is skipped, reported as
    /// a warning and counted in ``SharedConfiguration/Revision/invalid``, so one bad publication does not stop all
    /// subscribers. After a lost connection, the sequence catches up. It ends when the iterating task is cancelled, and
    /// throws when the session is over and no new session follows.
    ///
    /// The sequence never yields the candidate of a trial, so a named ``LiveConfiguration`` refuses trials while its
    /// session subscribes in this way. Use ``LiveConfiguration/values`` there.
    ///
    /// - Cost: one request for each revision delivered, which also sets the watch.
    public var updates: some AsyncSequence<SharedConfiguration<Value>.Revision, ZooKeeperError> & Sendable {
        FeedSequence { RevisionFeed(configuration: self) }
    }

    /// Follows the revisions of a value.
    struct RevisionFeed: Feed {
        private let configuration: SharedConfiguration
        private let follower: NodeFollower
        private var tracker = RevisionTracker()
        private var missed = (skipped: 0, invalid: 0, recreated: false)

        init(configuration: SharedConfiguration) {
            self.configuration = configuration
            follower = NodeFollower(of: configuration.path, from: configuration.sessions)
        }

        mutating func next() async throws(ZooKeeperError) -> SharedConfiguration<Value>.Revision? {
            while let step = try await step() {
                if case .revision(let revision) = step { return revision }
            }
            return nil
        }

        enum Step {
            case revision(SharedConfiguration<Value>.Revision)
            /// The node holds a new revision that fails decoding or validation.
            case invalid(Stat, any Error)
            /// The node has been read again, usually by a new session, and still holds the last step's revision.
            case unchanged
        }

        /// Waits for the next read that finds a value; returns `nil` if the task is cancelled.
        mutating func step() async throws(ZooKeeperError) -> Step? {
            while let read = try await follower.next() {
                guard let node = read, !configuration.isVacant(node) else { continue }
                guard case .new(let count, let isNewNode) = tracker.observe(node.stat) else { return .unchanged }
                missed = (missed.skipped + count, missed.invalid, missed.recreated || isNewNode)
                do {
                    let revision = try configuration.revision(of: node, from: follower.client, missed: missed)
                    missed = (0, 0, false)
                    return .revision(revision)
                } catch {
                    missed.invalid += 1
                    guard !configuration.isPlaceholder(node) else { continue }
                    configuration.report(error, "version \(node.stat.version) is skipped")
                    return .invalid(node.stat, error)
                }
            }
            return nil
        }
    }
}
