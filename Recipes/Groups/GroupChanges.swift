import ConclaveClient
public import ConclaveCore

extension Group {
    /// Follows the group: first everybody who is there, then a change whenever members have joined, left or changed
    /// their payload.
    ///
    /// What happens while nobody asks for the next element is reported as one change. Waits while there is no node at
    /// the path. It goes on after lost connections: what happened meanwhile is reported afterwards. Ends with `nil`
    /// when the iterating task is cancelled and throws when the session is over, unless there is another one.
    public var changes: Changes { Changes(group: self) }

    /// The sequence behind ``Group/changes``.
    public struct Changes: AsyncSequence, Sendable {
        /// What the sequence yields.
        public typealias Element = GroupChange
        /// The error that ends the sequence.
        public typealias Failure = ZooKeeperError

        let group: Group

        /// Starts to follow.
        public func makeAsyncIterator() -> AsyncIterator { AsyncIterator(group: group) }

        /// One subscriber.
        public struct AsyncIterator: AsyncIteratorProtocol {
            private let sessions: any SessionSource
            private var attempt: Attempt
            private var roster: Roster
            private var hasEnded = false

            init(group: Group) {
                sessions = group.sessions
                attempt = Attempt(sessions.session, group.path)
                roster = Roster(of: group.path)
            }

            /// The next change; `nil` once the task was cancelled.
            public mutating func next() async throws(ZooKeeperError) -> GroupChange? {
                guard !hasEnded else { return nil }
                do throws(ZooKeeperError) {
                    return try await change()
                } catch {
                    hasEnded = true
                    if error.code == .cancelled { return nil }
                    throw error
                }
            }

            /// The same, for iteration in an actor.
            public mutating func next(
                isolation actor: isolated (any Actor)?
            ) async throws(ZooKeeperError) -> GroupChange? {
                try await next()
            }

            private mutating func change() async throws(ZooKeeperError) -> GroupChange {
                while true {
                    do throws(ZooKeeperError) {
                        if let change = try await look() { return change }
                        try await waitForNews()
                    } catch {
                        // Somebody has removed this client's watches.
                        if error.code == .noWatcher {
                            roster.forget()
                            continue
                        }
                        do throws(ZooKeeperError) {
                            try await attempt.recover(from: error)
                        } catch let end {
                            attempt = try attempt.successor(from: sessions, after: end)
                            roster.forget()
                        }
                    }
                }
            }

            /// Lists if the names may be other ones, reads who is new or has changed; `nil` if that is no news.
            private mutating func look() async throws(ZooKeeperError) -> GroupChange? {
                while roster.needsListing {
                    do throws(ZooKeeperError) {
                        let names = try await attempt.watchChildren(of: attempt.path).names
                        roster.listed(names)
                    } catch let error where error.code == .noNode {
                        // Made in between, it is listed now.
                        if try await attempt.watchExists(attempt.path) == nil { roster.listed([]) }
                    }
                }
                let unread = roster.unread
                if !unread.isEmpty {
                    let paths = unread.map { NodePath.text(of: $0.text, below: attempt.path) }
                    let nodes = try await attempt.watchData(of: paths)
                    roster.read(nodes, of: unread)
                }
                return roster.change()
            }

            /// Waits until a watch fires, and takes those that have fired meanwhile with it: a burst of changes costs one
            /// reading. One-shot watches survive a lost connection without a gap.
            private mutating func waitForNews() async throws(ZooKeeperError) {
                var limit: Duration?
                while let changed = try await attempt.wait(upTo: limit) {
                    roster.changed(changed)
                    limit = .zero
                }
            }
        }
    }
}
