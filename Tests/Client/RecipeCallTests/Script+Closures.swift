import ConclaveClient
import ConclaveCore
import ConclaveSystem
import Synchronization
import TestLanes

/// The plays that interrupt a body which is ordinary Swift, and does not simply throw when it is cancelled.
extension Script {
    private enum Interruption: CaseIterable {
        case signal, cancellation, close, lostSession
    }

    /// Shows that the row's record can tell finished work, also if `until:` ends the call while the body is running.
    mutating func undisturbedBody() async {
        await play("that returns", isCalm: true) { play in
            play.stage.state.withLock { $0.keepsRunning = true }
            try await play.connect()
            try await play.arrange()
            _ = try await play.start()
            guard try await comesTrue({ try await play.isWorkRecorded() }) else {
                throw Deviation("the finished work does not count as done")
            }
        }
    }

    mutating func interrupt(_ habit: Stage.Habit) async {
        for interruption in Interruption.allCases {
            await play("\(interruption)") { try await Self.interrupt(habit, by: interruption, $0) }
        }
    }

    private static func interrupt(_ habit: Stage.Habit, by interruption: Interruption, _ play: Play) async throws {
        let signal = OneShot<Void>()
        play.stage.state.withLock { ($0.work, $0.keepsRunning) = (.unruly(habit), true) }
        try await play.connect()
        try await play.arrange()
        let running = try await play.start(stoppingOn: interruption == .signal ? signal : nil)
        try await play.untilWorking(running)
        switch interruption {
        case .signal: signal.fire(())
        case .cancellation: running.task.cancel()
        case .close: play.stage.start { [client = play.client] in await client.close() }
        case .lostSession: try await play.loseSession()
        }
        let isCancelled = try await comesTrue(polls: 10) { play.stage.state.withLock(\.wasWorkCancelled) }
        if !isCancelled {
            // Only a body that holds nothing exclusive may go on, and then its work is not cut short.
            guard case .goesOn = play.row.body, interruption == .close || interruption == .lostSession else {
                throw Deviation("the body was not cancelled")
            }
        }
        let overruns = isCancelled && habit.outlastsCancellation && play.row.reportsOverrun
        try await expectOverruns(0, after: Play.sessionTimeout - .seconds(1), play)
        try await expectOverruns(overruns ? 1 : 0, after: .seconds(2), play)
        if overruns { try await expectOverruns(1, after: Play.sessionTimeout * 2, play) }

        play.stage.endWork.fire(())
        // A call that has no end goes on after a lost session, and its next body stays until it is cancelled.
        if try await !comesTrue(polls: 100, { running.result != nil }) { running.task.cancel() }
        if case .failure(let error as ZooKeeperError) = try await play.result(of: running), !error.isOutcomeUnknown {
            throw Deviation("claims to know the outcome after its body had begun: \(error)")
        }
        if isCancelled, try await comesTrue(polls: 20, { try await play.isWorkRecorded() }) {
            throw Deviation("the cancelled work counts as done")
        }
    }

    private static func expectOverruns(_ count: Int, after time: Duration, _ play: Play) async throws {
        try await play.skip(time)
        let found = play.traffic.overruns
        guard found.count == count, found.allSatisfy({ $0.level == .warning && $0.path.hasPrefix(play.stage.path) })
        else { throw Deviation("expected \(count) warnings about the running body, found \(found)") }
    }
}
