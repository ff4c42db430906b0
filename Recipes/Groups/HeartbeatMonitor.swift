public import ConclaveClient
public import ConclaveCore

/// Finds out which members of a group have stopped answering, and since when.
///
/// ```swift
/// let monitor = HeartbeatMonitor(client, at: "/groups/workers", suspectAfter: .seconds(3), deadAfter: .seconds(10))
/// for try await report in monitor.reports {
///     for member in report.changed { note("\(member.name): \(member.condition)") }
/// }
/// ```
///
/// A member's session proves that its process runs and reaches the servers; otherwise its node disappears. Heartbeats
/// prove more. If the code that does the work calls ``Group/Group.Membership/beat()``, the monitor also detects work
/// that hangs in a live process.
///
/// - **Guarantee**: a member whose node is deleted is reported dead as soon as the watch fires. A silent member becomes
///   suspect, and then dead, at most one poll after the configured time. Time during which the monitor could not poll
///   does not count against any member.
/// - **Layout**: the same as for ``Group``. Curator's and kazoo's members are included, but send no heartbeats.
/// - **Cancellation**: ``reports`` ends.
/// - **Session loss**: ``reports`` throws, or continues on the next session of an `EnsembleClient`. A lost connection
///   does not end it.
/// - **Cost**: see `docs/reference/RecipeCosts.md`.
/// - **Source**: the failure detector by timeouts as in Chandra and Toueg (1996), and ZooKeeper's ephemeral nodes.
public struct HeartbeatMonitor: Sendable {
    private let group: Group
    private let suspectAfter: Duration?
    private let deadAfter: Duration?
    private let interval: Duration?

    /// The lower bound of the default polling interval.
    private static let shortestInterval = Duration.milliseconds(10)

    /// Creates a monitor for the group at a path.
    ///
    /// - Parameters:
    ///   - client: the connection to the servers.
    ///   - path: the path of the ``Group``.
    ///   - suspectAfter: a member without a heartbeat for this long is suspect; choose a few times the interval of the
    ///     heartbeats. `nil` expects no heartbeats: then a member is dead only when its node has gone.
    ///   - deadAfter: a member without a heartbeat for this long is dead; `nil` leaves it suspect.
    ///   - interval: how often to poll. The default is a quarter of the shorter of `suspectAfter` and `deadAfter`.
    public init(
        _ client: any SessionSource, at path: String, suspectAfter: Duration? = nil, deadAfter: Duration? = nil,
        lookingEvery interval: Duration? = nil
    ) {
        group = Group(client, at: path)
        self.suspectAfter = suspectAfter
        self.deadAfter = deadAfter
        let shortest = [suspectAfter, deadAfter].compactMap { $0 }.min()
        self.interval = interval ?? shortest.map { max(Self.shortestInterval, $0 / 4) }
    }

    /// A sequence that yields a report on all members, and then another whenever a member's condition changes.
    public var reports: some AsyncSequence<HeartbeatMonitor.Report, ZooKeeperError> & Sendable {
        FeedSequence { ReportFeed(monitor: self) }
    }

    /// Polls the group while its next element is awaited, and measures silence independently of other feeds.
    private struct ReportFeed: Feed {
        private let group: Group
        private let interval: Duration?
        private let following: SessionFollower
        private var detector: FailureDetector
        private let start: Instant
        /// Shows whether the connection has lasted since the last poll; `nil` before the first poll and after a
        /// failed request.
        private var connection: ConnectionMonitor?
        private var isFirst = true
        /// Whether to poll at once, instead of waiting for the interval or for a member to join or leave.
        private var isDue = true

        init(monitor: HeartbeatMonitor) {
            group = monitor.group
            interval = monitor.interval
            following = SessionFollower(tracking: Attempt(group.sessions.session, group.path), from: group.sessions)
            detector = FailureDetector(suspectAfter: monitor.suspectAfter, deadAfter: monitor.deadAfter)
            start = group.sessions.runtime.now
        }

        mutating func next() async throws(ZooKeeperError) -> HeartbeatMonitor.Report? {
            try await following.next { cause throws(ZooKeeperError) in
                let attempt = following.attempt
                if cause == .reconnected || cause == .newSession { connection = nil }
                if !isDue {
                    isDue = true
                    _ = try await attempt.wait(upTo: interval)
                }
                let runtime = attempt.client.runtime
                let asked = runtime.now.duration(since: start)
                let names = try await attempt.watchNames(below: group.path)
                let members = try await group.members(named: names, attempt.client)
                isDue = false
                let now = runtime.now.duration(since: start)
                let isAfterGap = connection?.isUnbroken != true
                if isAfterGap { connection = ConnectionMonitor(of: attempt.client) }
                // Servers that delay a poll delay heartbeats too, so that delay does not count as silence.
                let stall = interval.map { now - asked > $0 ? now - asked : .zero } ?? .zero
                let changed = detector.observe(members, at: now, afterGap: isAfterGap, stalled: stall)
                guard isFirst || !changed.isEmpty else { return nil }
                isFirst = false
                return HeartbeatMonitor.Report(members: detector.allMembers(at: now), changed: changed)
            }
        }
    }
}
