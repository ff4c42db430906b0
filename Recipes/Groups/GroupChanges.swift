import ConclaveClient
public import ConclaveCore

extension Group {
    /// A sequence that yields the current members, and then a change whenever members join, leave or update their
    /// payload.
    ///
    /// Everything that happens between two calls of `next()`, or during a lost connection, is reported as one change. A
    /// missing group node counts as an empty group. The sequence ends when the iterating task is cancelled, and throws
    /// when the session is over and no new session follows.
    public var changes: some AsyncSequence<Group.Change, ZooKeeperError> & Sendable {
        FeedSequence { ChangeFeed(group: self) }
    }

    /// Follows the members of a group.
    struct ChangeFeed: Feed {
        private let following: SessionFollower
        private var roster: Roster
        private var attempt: Attempt { following.attempt }

        init(group: Group) {
            following = SessionFollower(tracking: Attempt(group.sessions.session, group.path), from: group.sessions)
            roster = Roster(of: group.path)
        }

        mutating func next() async throws(ZooKeeperError) -> Group.Change? {
            try await following.next { cause throws(ZooKeeperError) in
                if cause == .watchRemoved || cause == .newSession { roster.forget() }
                if let change = try await refresh() { return change }
                try await waitForEvents()
                return nil
            }
        }

        /// Lists the group if its children may have changed, and reads new or modified members. Returns `nil` if
        /// there is no change to report.
        private mutating func refresh() async throws(ZooKeeperError) -> Group.Change? {
            if roster.needsListing { roster.listed(try await attempt.watchNames(below: attempt.path)) }
            let unread = roster.unread
            if !unread.isEmpty {
                let paths = unread.map { NodePath.text(of: $0.text, below: attempt.path) }
                let nodes = try await attempt.watchData(of: paths)
                roster.read(nodes, of: unread)
            }
            return roster.change()
        }

        /// Waits until a watch fires, and also collects all other fired watches, so that a burst of changes costs
        /// one round of reads. One-shot watches survive a lost connection without missing events.
        private mutating func waitForEvents() async throws(ZooKeeperError) {
            var limit: Duration?
            while let changed = try await attempt.wait(upTo: limit) {
                roster.changed(changed)
                limit = .zero
            }
        }
    }
}
