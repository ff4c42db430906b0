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
/// - **Guarantee**: every running dashboard receives a worker's newest report, but may miss intermediate reports. A
///   worker whose session ends before it reports that it has finished is shown as lost.
/// - **Layout**: an ephemeral node `path/<worker>` holds the report as JSON:
///   `{"done":5,"state":"running","text":"","total":9}`. A worker that finishes or fails atomically replaces it with a
///   persistent node of the same name. `path/.removed-workers` holds the totals of the workers whose nodes have been
///   pruned or replaced. The sums therefore count every run that has ended, also if its worker runs again.
/// - **Cancellation**: a cancelled worker is shown as failed even if its body returns, unless the body has called
///   ``ProgressBoard/Worker/end(_:text:)`` itself.
/// - **Session loss**: a worker keeps running but cannot report, and is shown as lost. A dashboard throws. With an
///   `EnsembleClient`, dashboards and reports, including the final report, continue on the next session.
/// - **Cost**: see `docs/reference/RecipeCosts.md`.
/// - **Source**: a ``Group`` whose payloads are reports.
public struct ProgressBoard: Sendable {
    let group: Group
    let interval: Duration
    let records: ProgressRecords

    /// Creates a handle for the board at a path. The first worker creates the board's node.
    ///
    /// - Parameters:
    ///   - client: the connection to the servers.
    ///   - path: the node that has a child for each worker.
    ///   - interval: the minimum time between two writes of a worker.
    ///   - finishedLimit: how many finished and failed workers stay on the board, at least 1. A worker that ends
    ///     removes the oldest ones beyond this limit, whose units still count in the totals.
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
    ///   - name: the name of the worker's node. The call waits for a running worker of that name. It replaces one that
    ///     has ended, whose units still count in the totals.
    ///   - total: the total number of units; `nil` if it is unknown.
    ///   - text: the initial status text, shown beside the numbers.
    ///   - timeout: how long to wait for the name to become free. `nil` waits indefinitely, and zero does not wait.
    ///   - body: does the work, and reports it through the worker that it is given.
    public func withWorker<R>(
        _ name: String, total: Int64? = nil, text: String = "", timeout: Duration? = nil,
        _ body: (ProgressBoard.Worker) async throws -> R
    ) async throws -> R {
        let worker = try await start(name, total: total, text: text, timeout: timeout)
        // The session stays open until the last report is written.
        let scope = worker.membership.keeper.openScope()
        defer { scope.leave() }
        do {
            let warning = OverrunWarning(recipe: .progressBoard, path: group.path)
            let result = try await scope.run {
                try await warning.watch(on: worker.membership.keeper.client) { try await body(worker) }
            }
            // A cancelled body may have left out a part of its work.
            if Task.isCancelled { await worker.end(.failed, text: "cancelled") } else { await worker.end() }
            return result
        } catch {
            await worker.end(.failed, text: error is CancellationError ? "cancelled" : nil)
            throw error
        }
    }

    /// Adds a worker to the board. It is shown as running until ``ProgressBoard/Worker/end(_:text:)`` is called, and as
    /// lost if it is dropped before that.
    public func start(
        _ name: String, total: Int64? = nil, text: String = "", timeout: Duration? = nil
    ) async throws -> ProgressBoard.Worker {
        guard name != ProgressRecords.tallyName else {
            throw ZooKeeperError(.badArguments, path: group.path, message: "\(name) is reserved for the board")
        }
        let report = ProgressBoard.Report(total: total, text: text)
        let membership = try await group.join(
            as: name, payload: try report.configurationBytes(), timeout: timeout,
            removingLeftover: { client throws(ZooKeeperError) in try await records.retire(name, client) })
        return ProgressBoard.Worker(board: self, membership: membership, report: report)
    }

    /// Removes the oldest of the finished and failed workers. Their units no longer count in the totals, and neither do
    /// the units of the earlier runs that the board no longer shows.
    ///
    /// - Returns: how many were removed.
    @discardableResult
    public func clear(keeping limit: Int = 0) async throws(ZooKeeperError) -> Int {
        try await group.sessions.ask(isRepeatable: false) { client throws(ZooKeeperError) in
            try await records.clear(keeping: limit, client)
        }
    }

    // MARK: - Inspecting

    /// Returns the current state of all workers. Rates and lost workers need a history, so only ``summaries`` reports
    /// them.
    ///
    /// - Cost: one request for the names and one for each hundred workers.
    public func summary() async throws(ZooKeeperError) -> ProgressBoard.Summary {
        var ledger = ProgressLedger()
        return ledger.take(Group.Change(from: [], to: try await group.members()), onInvalid: group.reportInvalid)
    }

    /// A sequence that yields a summary of all workers, and another whenever a worker reports, joins or leaves.
    ///
    /// A slow reader gets only the latest summary. The sequence ends when the iterating task is cancelled, and throws
    /// when the session is over.
    public var summaries: some AsyncSequence<ProgressBoard.Summary, ZooKeeperError> & Sendable {
        FeedSequence { SummaryFeed(group: group) }
    }

    /// Sums up each change of the workers.
    private struct SummaryFeed: Feed {
        private let group: Group
        private var changes: Group.ChangeFeed
        private var ledger = ProgressLedger()

        init(group: Group) { (self.group, changes) = (group, Group.ChangeFeed(group: group)) }

        mutating func next() async throws(ZooKeeperError) -> ProgressBoard.Summary? {
            guard let change = try await changes.next() else { return nil }
            return ledger.take(change, onInvalid: group.reportInvalid)
        }
    }
}

extension Group {
    /// Reports a member of a progress board whose node holds no report.
    fileprivate func reportInvalid(_ name: String, _ error: any Error) {
        sessions.session.reportSkipped(NodePath.text(of: name, below: path), of: .progressBoard, error)
    }
}
