import Recipes

/// The types, and what they conform to.
@available(*, deprecated)
func nameScheduling() {
    let _: [any AsyncIteratorProtocol.Type] = [
        CommandChannel.Progress.AsyncIterator.self, ProgressBoard.Summaries.AsyncIterator.self,
    ]
    let _: [any AsyncSequence.Type] = [CommandChannel.Progress.self, ProgressBoard.Summaries.self]
    let _: [any ConfigurationValue.Type] = [CommandResult.self, ProgressReport.self, ShareAssignment.self]
    let _: [any Decodable.Type] = [
        CommandResult.self, ProgressReport.self, ProgressReport.State.self, ShareAssignment.self,
    ]
    let _: [any Encodable.Type] = [
        CommandResult.self, ProgressReport.self, ProgressReport.State.self, ShareAssignment.self,
    ]
    let _: [any Hashable.Type] = [
        Command.self, CommandChannel.Client.self, CommandChannel.Start.self, CommandResult.self, CommandStatus.self,
        CommandStatus.Acknowledgement.self, CommandStatus.Pending.self, ProgressReport.self, ProgressReport.State.self,
        ProgressSummary.self, ShareAssignment.self, WorkerProgress.self, WorkerProgress.State.self,
    ]
    let _: [any RawRepresentable.Type] = [ProgressReport.State.self]
    let _: [any Sendable.Type] = [
        Command.self, CommandChannel.self, CommandChannel.Client.self, CommandChannel.Progress.self,
        CommandChannel.Start.self, CommandOutcome.self, CommandResult.self, CommandStatus.self,
        CommandStatus.Acknowledgement.self, CommandStatus.Pending.self, Partitioner.self, Partitioner.Share.self,
        ProgressBoard.self, ProgressBoard.Summaries.self, ProgressReport.self, ProgressReport.State.self,
        ProgressSummary.self, ProgressWorker.self, ShareAssignment.self, WorkerProgress.self, WorkerProgress.State.self,
    ]
}

@available(*, deprecated)
func useCommand() {
    let it: Command = value()
    let _: Int32 = it.number
    let _: [UInt8] = it.data
    let _: Int64 = it.publishedMilliseconds
    let _: Bool = it.isRepeated
    let _: Int = it.missed
    let _: String = it.text
}

@available(*, deprecated)
func useCommandChannel() async throws {
    var it = CommandChannel(
        value() as ZooKeeperClient, at: value() as String, keeping: value() as Int, acl: value() as [ACL])
    it = CommandChannel(value() as ZooKeeperClient, at: "a", keeping: 1, acl: .open)
    it = CommandChannel(value() as ZooKeeperClient, at: "a")
    let _: CommandChannel.Progress = it.progress(of: value() as Int32)
    let _: CommandChannel.Progress = it.progress(of: 1)
    do throws(ZooKeeperError) {
        let _: [CommandChannel.Client] = try await it.clients()
        let _: CommandStatus? = try await it.status(of: value() as Int32)
        let _: CommandStatus? = try await it.status(of: 1)
        let _: [CommandStatus] = try await it.statuses(limit: value() as Int)
        let _: [CommandStatus] = try await it.statuses(limit: 1)
        let _: [CommandStatus] = try await it.statuses()
        let _: Bool = try await it.withdraw(value() as Int32)
        try await it.withdraw(1)
        let _: Int = try await it.prune(keeping: value() as Int)
        try await it.prune(keeping: 1)
        let _: Bool = try await it.forget(value() as String)
        try await it.forget("a")
        let _: Int32 = try await it.publish(value() as [UInt8], timeout: value() as Duration?)
        try await it.publish([1], timeout: .seconds(1))
        try await it.publish([1])
        let _: Int32 = try await it.publish(value() as String, timeout: value() as Duration?)
        try await it.publish("a", timeout: .seconds(1))
        try await it.publish("a")
    } catch { let _: ZooKeeperError = error }
    try await it.run(as: value() as String, startingAt: value() as CommandChannel.Start, timeout: value() as Duration?)
    { (_: Command) in try await later() }
    try await it.run(as: "a", startingAt: .next, timeout: .seconds(1)) { _ in try await later() }
    try await it.run(as: "a") { _ in try await later() }
}

@available(*, deprecated)
func useCommandChannelClient() {
    let it: CommandChannel.Client = value()
    let _: String = it.name
    let _: Int32 = it.applied
    let _: Int32 = it.started
    let _: Bool = it.isOnline
}

@available(*, deprecated)
func useCommandChannelProgress() async throws {
    let it: CommandChannel.Progress = value()
    let _: (CommandStatus).Type = CommandChannel.Progress.Element.self
    let _: (ZooKeeperError).Type = CommandChannel.Progress.Failure.self
    let _: CommandChannel.Progress.AsyncIterator = it.makeAsyncIterator()
    do throws(ZooKeeperError) {
        for try await element in it { let _: CommandStatus = element }
    } catch { let _: ZooKeeperError = error }
}

@available(*, deprecated)
func useCommandChannelProgressAsyncIterator() async throws {
    var it: CommandChannel.Progress.AsyncIterator = value()
    do throws(ZooKeeperError) {
        let _: CommandStatus? = try await it.next()
        let _: CommandStatus? = try await it.next(isolation: #isolation)
    } catch { let _: ZooKeeperError = error }
}

@available(*, deprecated)
func useCommandChannelStart() {
    let it: CommandChannel.Start = value()
    let _: [CommandChannel.Start] = [.next, .oldest]
    switch it {
    case .next: break
    case .oldest: break
    }
}

@available(*, deprecated)
func useCommandOutcome() {
    var it = CommandOutcome(value() as String, failed: value() as Bool, operations: value() as [Operation])
    it = CommandOutcome("a", failed: true, operations: [.delete("/a")])
    it = CommandOutcome()
    let _: String = it.text
    it.text = value() as String
    let _: Bool = it.failed
    it.failed = value() as Bool
    let _: [Operation] = it.operations
    it.operations = value() as [Operation]
}

@available(*, deprecated)
func useCommandResult() async throws {
    var it = CommandResult(value() as String, failed: value() as Bool)
    it = CommandResult("a", failed: true)
    it = CommandResult()
    let _: String = it.text
    it.text = value() as String
    let _: Bool = it.failed
    it.failed = value() as Bool
    let _: CommandResult = try CommandResult(from: value() as any Decoder)
}

@available(*, deprecated)
func useCommandStatus() {
    let it: CommandStatus = value()
    let _: Int32 = it.number
    let _: [UInt8] = it.data
    let _: Int64 = it.publishedMilliseconds
    let _: [CommandStatus.Acknowledgement] = it.acknowledged
    let _: [CommandStatus.Pending] = it.pending
    let _: Bool = it.isComplete
}

@available(*, deprecated)
func useCommandStatusAcknowledgement() {
    let it: CommandStatus.Acknowledgement = value()
    let _: String = it.client
    let _: CommandResult? = it.result
    let _: Int64 = it.milliseconds
}

@available(*, deprecated)
func useCommandStatusPending() {
    let it: CommandStatus.Pending = value()
    let _: String = it.client
    let _: Bool = it.isOnline
    let _: Bool = it.hasStarted
}

@available(*, deprecated)
func usePartitioner() async throws {
    var it = Partitioner(
        value() as ZooKeeperClient, at: value() as String, member: value() as String, shares: value() as [String],
        settle: value() as Duration, acl: value() as [ACL])
    it = Partitioner(value() as ZooKeeperClient, at: "a", member: "a", shares: ["a"], settle: .seconds(1), acl: .open)
    it = Partitioner(value() as ZooKeeperClient, at: "a", member: "a", shares: ["a"])
    try await it.run { (_: Partitioner.Share) in try await later() }
    try await it.run { _ in try await later() }
    let _: ShareAssignment? = try await it.assignment()
    do throws(ZooKeeperError) {
        let _: [Contender] = try await it.holders(of: value() as String)
        let _: [Contender] = try await it.holders(of: "a")
    } catch { let _: ZooKeeperError = error }
}

@available(*, deprecated)
func usePartitionerShare() {
    let it: Partitioner.Share = value()
    let _: String = it.name
    let _: LockGrant = it.grant
    let _: FencingToken = it.token
}

@available(*, deprecated)
func useProgressBoard() async throws {
    var it = ProgressBoard(
        value() as ZooKeeperClient, at: value() as String, interval: value() as Duration,
        keepingFinished: value() as Int, acl: value() as [ACL])
    it = ProgressBoard(value() as ZooKeeperClient, at: "a", interval: .seconds(1), keepingFinished: 1, acl: .open)
    it = ProgressBoard(value() as ZooKeeperClient, at: "a")
    let _: ProgressBoard.Summaries = it.summaries
    let _: Int = try await it.withWorker(
        value() as String, total: value() as Int64?, text: value() as String, timeout: value() as Duration?
    ) { (_: ProgressWorker) in try await later() }
    let _: Int = try await it.withWorker("a", total: 1, text: "a", timeout: .seconds(1)) { _ in try await later() }
    let _: Int = try await it.withWorker("a") { _ in try await later() }
    let _: ProgressWorker = try await it.start(
        value() as String, total: value() as Int64?, text: value() as String, timeout: value() as Duration?)
    let _: ProgressWorker = try await it.start("a", total: 1, text: "a", timeout: .seconds(1))
    let _: ProgressWorker = try await it.start("a")
    do throws(ZooKeeperError) {
        let _: Int = try await it.clear(keeping: value() as Int)
        try await it.clear(keeping: 1)
        try await it.clear()
        let _: ProgressSummary = try await it.summary()
    } catch { let _: ZooKeeperError = error }
}

@available(*, deprecated)
func useProgressBoardSummaries() async throws {
    let it: ProgressBoard.Summaries = value()
    let _: (ProgressSummary).Type = ProgressBoard.Summaries.Element.self
    let _: (ZooKeeperError).Type = ProgressBoard.Summaries.Failure.self
    let _: ProgressBoard.Summaries.AsyncIterator = it.makeAsyncIterator()
    do throws(ZooKeeperError) {
        for try await element in it { let _: ProgressSummary = element }
    } catch { let _: ZooKeeperError = error }
}

@available(*, deprecated)
func useProgressBoardSummariesAsyncIterator() async throws {
    var it: ProgressBoard.Summaries.AsyncIterator = value()
    do throws(ZooKeeperError) {
        let _: ProgressSummary? = try await it.next()
        let _: ProgressSummary? = try await it.next(isolation: #isolation)
    } catch { let _: ZooKeeperError = error }
}

@available(*, deprecated)
func useProgressReport() async throws {
    var it = ProgressReport(
        done: value() as Int64, total: value() as Int64?, text: value() as String,
        state: value() as ProgressReport.State)
    it = ProgressReport(done: 1, total: 1, text: "a", state: .running)
    it = ProgressReport()
    let _: Int64 = it.done
    it.done = value() as Int64
    let _: Int64? = it.total
    it.total = value() as Int64?
    let _: String = it.text
    it.text = value() as String
    let _: ProgressReport.State = it.state
    it.state = value() as ProgressReport.State
    let _: ProgressReport = try ProgressReport(from: value() as any Decoder)
}

@available(*, deprecated)
func useProgressReportState() {
    let it: ProgressReport.State = value()
    let _: [ProgressReport.State] = [.running, .finished, .failed]
    switch it {
    case .running: break
    case .finished: break
    case .failed: break
    }
    let _: ProgressReport.State? = ProgressReport.State(rawValue: value() as String)
    let _: ProgressReport.State? = ProgressReport.State(rawValue: "a")
}

@available(*, deprecated)
func useProgressSummary() {
    let it: ProgressSummary = value()
    let _: [WorkerProgress] = it.workers
    let _: Int = it.invalid
    let _: Int64 = it.done
    let _: Int64? = it.total
    let _: Double = it.rate
    let _: Duration? = it.remaining
    let _: Int = it.count(value() as WorkerProgress.State)
    let _: Int = it.count(.running)
}

@available(*, deprecated)
func useProgressWorker() async throws {
    let it: ProgressWorker = value()
    let _: String = it.name
    let _: ProgressReport = it.current
    it.report(done: value() as Int64?, total: value() as Int64?, text: value() as String?)
    it.report(done: 1, total: 1, text: "a")
    it.report()
    it.advance(by: value() as Int64)
    it.advance(by: 1)
    it.advance()
    await it.end(value() as ProgressReport.State, text: value() as String?)
    await it.end(.running, text: "a")
    await it.end()
}

@available(*, deprecated)
func useShareAssignment() async throws {
    var it = ShareAssignment(generation: value() as Int64, owners: value() as [String: String])
    it = ShareAssignment(generation: 1, owners: value() as [String: String])
    let _: Int64 = it.generation
    it.generation = value() as Int64
    let _: [String: String] = it.owners
    it.owners = value() as [String: String]
    let _: [String] = it.shares(of: value() as String)
    let _: [String] = it.shares(of: "a")
    let _: ShareAssignment = try ShareAssignment(from: value() as any Decoder)
}

@available(*, deprecated)
func useWorkerProgress() {
    let it: WorkerProgress = value()
    let _: String = it.name
    let _: WorkerProgress.State = it.state
    let _: ProgressReport = it.report
    let _: Double? = it.rate
    let _: Int64 = it.startedMilliseconds
    let _: Int64 = it.reportedMilliseconds
}

@available(*, deprecated)
func useWorkerProgressState() {
    let it: WorkerProgress.State = value()
    let _: [WorkerProgress.State] = [.running, .finished, .failed, .lost]
    switch it {
    case .running: break
    case .finished: break
    case .failed: break
    case .lost: break
    }
}
