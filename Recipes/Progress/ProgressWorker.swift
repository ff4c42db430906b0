import ConclaveClient
import ConclaveCore
import Synchronization

extension ProgressBoard {
    /// The handle through which a worker reports its progress to a ``ProgressBoard``.
    ///
    /// Reporting never waits and never fails, so it can be done at any rate. The newest report is written at most once
    /// in the board's interval.
    public final class Worker: Sendable {
        private let board: ProgressBoard
        let membership: Group.Membership
        private let report: Mutex<ProgressBoard.Report>
        private let updates: AsyncStream<Void>.Continuation
        private let writer: Mutex<Task<Void, Never>?>

        init(board: ProgressBoard, membership: Group.Membership, report: ProgressBoard.Report) {
            self.board = board
            self.membership = membership
            self.report = Mutex(report)
            let (stream, updates) = AsyncStream.makeStream(of: Void.self, bufferingPolicy: .bufferingNewest(1))
            self.updates = updates
            writer = Mutex(nil)
            let interval = board.interval
            let runtime = board.group.sessions.runtime
            let task = Task.detached(executorPreference: runtime.executor) { [weak self] in
                for await _ in stream {
                    guard await self?.write() != nil else { return }
                    // The sleep throws only when this task is cancelled, because the worker has ended.
                    guard (try? await runtime.wait(for: interval)) != nil else { return }
                }
            }
            writer.withLock { $0 = task }
        }

        deinit { stop() }

        /// The name of the node.
        public var name: String { membership.name }

        /// The last report, even if it has not been written yet.
        public var current: ProgressBoard.Report { report.withLock { $0 } }

        /// Updates the report. Omitted fields keep their values.
        public func report(done: Int64? = nil, total: Int64? = nil, text: String? = nil) {
            report.withLock { report in
                if let done { report.done = done }
                if let total { report.total = total }
                if let text { report.text = text }
            }
            updates.yield()
        }

        /// Adds to the number of completed units.
        public func advance(by units: Int64 = 1) {
            report.withLock { report in
                let (sum, overflow) = report.done.addingReportingOverflow(units)
                if !overflow { report.done = sum }
            }
            updates.yield()
        }

        /// Ends the worker, and stores its final report for later readers.
        ///
        /// Returns when the report is written. If the connection or session is lost, the write continues in the
        /// background. Does nothing if the worker has already ended.
        ///
        /// - Cost: three requests.
        public func end(_ state: ProgressBoard.Report.State = .finished, text: String? = nil) async {
            stop()
            let last = report.withLock { report in
                report.state = state
                if let text { report.text = text }
                return report
            }
            let keeper = membership.keeper
            guard keeper.finish(nil) else { return }
            await board.records.leave(last, at: keeper.path, replacing: keeper.creation?.owner)
        }

        /// Writes the newest report. A write that failed in an outage is retried after the interval.
        private func write() async {
            do {
                try await membership.update(try current.configurationBytes())
            } catch {
                guard membership.isMember, !Task.isCancelled else { return }
                let mayPass = (error as? ZooKeeperError).map { $0.isUnavailable || $0.code == .throttled } ?? false
                membership.keeper.report(error, "a progress report is \(mayPass ? "delayed" : "dropped")")
                if mayPass { updates.yield() }
            }
        }

        private func stop() {
            updates.finish()
            writer.withLock { $0 }?.cancel()
        }
    }
}
