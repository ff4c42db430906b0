public import ConclaveClient
public import ConclaveCore

/// Workers report their progress, and a dashboard sees all of them together.
///
/// ```swift
/// let board = ProgressBoard(client, at: "/progress/import")
/// try await board.withWorker("host-7", total: 10_000) { worker in
///     for record in records {
///         try await load(record)
///         worker.advance()
///     }
/// }
///
/// for try await summary in board.summaries { show(summary.done, of: summary.total, rate: summary.rate) }
/// ```
///
/// - **Guarantee**: the newest report of a worker arrives at every dashboard that stays; reports in between may be left
///   out. A worker whose session ends before it said that it finished is shown as lost.
/// - **Layout**: `path/<worker>`, ephemeral, the report as JSON: `{"done":5,"state":"running","text":"","total":9}`.
///   Finished and failed workers leave a persistent node of the same name in the same transaction. `path/.removed-workers`
///   is a report with the sums of those that were removed since.
/// - **Cancellation**: a cancelled worker is shown as failed.
/// - **Session loss**: the work goes on, its reports do not; dashboards show it as lost. Dashboards throw. With an `EnsembleClient`
///   reports, the last one included, and dashboards go on with the next session.
/// - **Cost**: see `docs/ProgressBoards.md`.
/// - **Source**: a ``Group`` whose payloads are reports.
public struct ProgressBoard: Sendable {
    let group: Group
    let interval: Duration
    let records: ProgressRecords

    /// A board at a path, which is created when the first worker reports.
    ///
    /// - Parameters:
    ///   - client: the connection to the servers.
    ///   - path: the node that has a child for each worker.
    ///   - interval: how often a worker writes at most.
    ///   - finishedLimit: how many finished and failed workers stay, at least 1: a worker that ends removes the oldest
    ///     beyond it. Their units stay in the sums.
    ///   - acl: the access control list of the nodes that are created.
    public init(
        _ client: any SessionSource, at path: String, interval: Duration = .milliseconds(500),
        keepingFinished finishedLimit: Int = 100, acl: [ACL] = .clientDefault
    ) {
        group = Group(client, at: path, acl: acl)
        self.interval = interval
        records = ProgressRecords(group: group, limit: max(1, finishedLimit))
    }

    // MARK: - Working

    /// Runs the body as a worker: it is shown as running, then as finished, or as failed if the body throws.
    ///
    /// - Parameters:
    ///   - name: the name of the worker's node. A finished worker of that name is replaced; one that runs elsewhere is
    ///     waited for.
    ///   - total: how many units there are in all; `nil` if nobody knows.
    ///   - text: what others see beside the numbers at the beginning.
    ///   - timeout: how long to wait for it; `nil` waits without a limit, zero does not wait.
    ///   - body: does the work, and reports it through the worker that it is given.
    public func withWorker<R>(
        _ name: String, total: Int64? = nil, text: String = "", timeout: Duration? = nil,
        _ body: (ProgressWorker) async throws -> R
    ) async throws -> R {
        let worker = try await start(name, total: total, text: text, timeout: timeout)
        // The session stays open until the last report is written.
        let scope = worker.membership.keeper.openScope()
        defer { scope.leave() }
        do {
            let result = try await scope.run { try await body(worker) }
            await worker.end()
            return result
        } catch {
            await worker.end(.failed, text: error is CancellationError ? "cancelled" : nil)
            throw error
        }
    }

    /// Appears as a worker; it runs until ``ProgressWorker/end(_:text:)`` is called, and is lost if it is dropped.
    public func start(
        _ name: String, total: Int64? = nil, text: String = "", timeout: Duration? = nil
    ) async throws -> ProgressWorker {
        guard name != ProgressRecords.tallyName else {
            throw ZooKeeperError(.badArguments, path: group.path, message: "\(name) is a node of the board itself")
        }
        let report = ProgressReport(total: total, text: text)
        let membership = try await group.join(
            as: name, payload: try report.configurationBytes(), timeout: timeout,
            leftovers: .replace { ProgressRecords.report(in: $0) != nil })
        return ProgressWorker(board: self, membership: membership, report: report)
    }

    /// Removes the oldest of the finished and failed workers. Their units leave the sums, and so do those of the workers
    /// that `keepingFinished` has removed before.
    ///
    /// - Returns: how many were removed.
    @discardableResult
    public func clear(keeping limit: Int = 0) async throws(ZooKeeperError) -> Int {
        try await group.sessions.ask(isRepeatable: false) { client throws(ZooKeeperError) in
            try await records.clear(keeping: limit, client)
        }
    }

    // MARK: - Looking on

    /// All workers as they are now. Rates and lost workers are known only to those who follow ``summaries``.
    ///
    /// - Cost: one request for the names and one for each hundred workers.
    public func summary() async throws(ZooKeeperError) -> ProgressSummary {
        var ledger = ProgressLedger()
        return ledger.take(GroupChange(from: [], to: try await group.members()))
    }

    /// All workers at first, then again whenever one has reported, come or gone.
    ///
    /// The latest wins. Ends with `nil` when the iterating task is cancelled and throws when the session is over.
    public var summaries: Summaries { Summaries(group: group) }

    /// The sequence behind ``ProgressBoard/summaries``.
    public struct Summaries: AsyncSequence, Sendable {
        /// What the sequence yields.
        public typealias Element = ProgressSummary
        /// The error that ends the sequence.
        public typealias Failure = ZooKeeperError

        let group: Group

        /// Starts to follow.
        public func makeAsyncIterator() -> AsyncIterator {
            AsyncIterator(changes: group.changes.makeAsyncIterator())
        }

        /// One dashboard.
        public struct AsyncIterator: AsyncIteratorProtocol {
            private var changes: Group.Changes.AsyncIterator
            private var ledger = ProgressLedger()

            init(changes: Group.Changes.AsyncIterator) { self.changes = changes }

            /// The next summary; `nil` once the task was cancelled.
            public mutating func next() async throws(ZooKeeperError) -> ProgressSummary? {
                guard let change = try await changes.next() else { return nil }
                return ledger.take(change)
            }

            /// The same, for iteration in an actor.
            public mutating func next(
                isolation actor: isolated (any Actor)?
            ) async throws(ZooKeeperError) -> ProgressSummary? {
                try await next()
            }
        }
    }
}
