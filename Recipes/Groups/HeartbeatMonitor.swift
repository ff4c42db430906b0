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
/// A session proves that the process runs and reaches the servers; its node goes when it does not. Heartbeats prove
/// more: the member itself writes its node by ``Membership/beat()`` from where the work is done, so work that hangs in
/// a process that lives is found too.
///
/// - **Guarantee**: a member whose node has gone is dead within one notification. A member that does not beat is
///   suspect, then dead, at most one look later than asked. Nobody is suspected for time in which the monitor could not
///   look itself.
/// - **Layout**: that of ``Group``; members of Curator and kazoo count, but do not beat.
/// - **Cancellation**: ``reports`` ends.
/// - **Session loss**: ``reports`` throws, or goes on with the next session of an `EnsembleClient`. A lost connection does not
///   end it.
/// - **Cost**: see `docs/FailureDetection.md`.
/// - **Source**: the failure detector by timeouts as in Chandra and Toueg (1996), and ZooKeeper's ephemeral nodes.
public struct HeartbeatMonitor: Sendable {
    private let group: Group
    private let suspectAfter: Duration?
    private let deadAfter: Duration?
    private let interval: Duration?

    /// The shortest time between two looks that the monitor chooses by itself.
    private static let shortestInterval = Duration.milliseconds(10)

    /// A monitor of the group at a path.
    ///
    /// - Parameters:
    ///   - client: the connection to the servers.
    ///   - path: the path of the ``Group``.
    ///   - suspectAfter: a member without a heartbeat for this long is suspect; choose a few times the interval of the
    ///     heartbeats. `nil` expects no heartbeats: then a member is dead only when its node has gone.
    ///   - deadAfter: a member without a heartbeat for this long is dead; `nil` leaves it suspect.
    ///   - interval: how often to look (default: a quarter of the shorter of the two times).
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

    /// Everybody at first, then a report whenever somebody's condition changes.
    public var reports: Reports { Reports(monitor: self) }

    /// The sequence behind ``HeartbeatMonitor/reports``. Each iterator judges by what it has seen itself.
    public struct Reports: AsyncSequence, Sendable {
        /// What the sequence yields.
        public typealias Element = HeartbeatReport
        /// The error that ends the sequence.
        public typealias Failure = ZooKeeperError

        let monitor: HeartbeatMonitor

        /// Starts to look.
        public func makeAsyncIterator() -> AsyncIterator { AsyncIterator(monitor: monitor) }

        /// One observer.
        public struct AsyncIterator: AsyncIteratorProtocol {
            private let group: Group
            private let interval: Duration?
            private var attempt: Attempt
            private var judge: HeartbeatJudge
            private let start: Instant
            /// Since the last look; `nil` before the first, and when requests have failed since.
            private var connection: ConnectionWitness?
            private var isFirst = true
            /// Whether to look at once instead of waiting for the interval, or for somebody to come or go.
            private var isDue = true
            private var hasEnded = false

            init(monitor: HeartbeatMonitor) {
                group = monitor.group
                interval = monitor.interval
                attempt = Attempt(group.sessions.session, group.path)
                judge = HeartbeatJudge(suspectAfter: monitor.suspectAfter, deadAfter: monitor.deadAfter)
                start = group.sessions.runtime.now
            }

            /// The next report; `nil` once the task was cancelled.
            public mutating func next() async throws(ZooKeeperError) -> HeartbeatReport? {
                guard !hasEnded else { return nil }
                do throws(ZooKeeperError) {
                    return try await report()
                } catch {
                    hasEnded = true
                    if error.code == .cancelled { return nil }
                    throw error
                }
            }

            /// The same, for iteration in an actor.
            public mutating func next(
                isolation actor: isolated (any Actor)?
            ) async throws(ZooKeeperError) -> HeartbeatReport? {
                try await next()
            }

            private mutating func report() async throws(ZooKeeperError) -> HeartbeatReport {
                while true {
                    do throws(ZooKeeperError) {
                        if !isDue {
                            isDue = true
                            _ = try await attempt.wait(upTo: interval)
                        }
                        let runtime = attempt.client.runtime
                        let asked = runtime.now.duration(since: start)
                        let members = try await look()
                        isDue = false
                        let now = runtime.now.duration(since: start)
                        let isAfterGap = connection?.isUnbroken != true
                        if isAfterGap { connection = ConnectionWitness(of: attempt.client) }
                        // Servers that keep a look waiting keep heartbeats waiting too.
                        let stall = interval.map { now - asked > $0 ? now - asked : .zero } ?? .zero
                        let changed = judge.look(members, at: now, afterGap: isAfterGap, stalled: stall)
                        guard isFirst || !changed.isEmpty else { continue }
                        isFirst = false
                        return HeartbeatReport(members: judge.everybody(at: now), changed: changed)
                    } catch {
                        // Somebody has removed this client's watches.
                        if error.code == .noWatcher { continue }
                        connection = nil
                        do throws(ZooKeeperError) {
                            try await attempt.recover(from: error)
                        } catch let end {
                            (attempt, isDue) = (try attempt.successor(from: group.sessions, after: end), true)
                        }
                    }
                }
            }

            private func look() async throws(ZooKeeperError) -> [GroupMember] {
                while true {
                    do throws(ZooKeeperError) {
                        let names = try await attempt.watchChildren(of: group.path).names
                        return try await group.members(named: names, attempt.client)
                    } catch let error where error.code == .noNode {
                        if try await attempt.watchExists(group.path) == nil { return [] }
                    }
                }
            }
        }
    }
}
