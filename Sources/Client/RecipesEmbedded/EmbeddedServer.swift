import ConclaveConsensus
import ConclaveCore
import ConclaveServer
import ConclaveSystem
import Recipes
import Synchronization

/// The server of one replica, which is started again whenever it fails or its roster asks for that.
///
/// The server starts and stops in a task of its own, because a stalled disk can block either step for any length of
/// time. The application only waits for that task, and can give up waiting.
///
/// A restart keeps nothing of the failed server. The new server recovers from the files or from its peers, as a new
/// process would.
final class EmbeddedServer: Sendable {
    /// How long a shutdown waits for the disk. Acknowledged writes are already durable, so giving up loses nothing.
    private static let stopLimit = Duration.seconds(5)

    private let plan: ReplicaPlan
    private let log: ReplicaLog
    private let lifetime = Mutex<Task<Void, Never>?>(nil)
    /// The running server, or `nil` while it starts or waits for a restart.
    private let current = Mutex<ZooKeeperServer?>(nil)
    /// Fires when the replica turns out to need no server, or its server has left the ensemble.
    private let hasRetired = OneShot<Void>()
    /// Fires when the application may go on, or with the error that ends the replica.
    private let started = OneShot<Result<Void, any Error>>()
    private let hasServed = OneShot<Void>()
    /// Fires with `true` when the server has stopped, or with `false` when ``stopLimit`` has passed.
    private let stopped = OneShot<Bool>()

    init(_ plan: ReplicaPlan, log: ReplicaLog) { (self.plan, self.log) = (plan, log) }

    /// Whether the server serves, or the replica is meant to run none.
    var isReady: Bool { hasRetired.value != nil || current.withLock { $0 }?.isServing == true }

    /// Starts the server, and waits until it has loaded its data and opened its ports.
    ///
    /// A storage error in a directory that has worked before is only reported and retried, like a disk failure at any
    /// later time. In a new directory, it is more likely a wrong path or permission, and is thrown.
    func start(in directory: DataDirectory, waiting wait: PredecessorWait) async throws {
        guard plan.server != nil || directory.hasStoredMember else {
            hasRetired.fire(())
            return log.tell(clientNotice)
        }
        lifetime.withLock { $0 = Task.detached { await self.runUntilCancelled(in: directory, waiting: wait) } }
        try await started.wait().get()
    }

    /// Stops the server if it was started. Cancellation has no effect.
    func stop() async {
        guard let task = lifetime.withLock({ $0 }) else { return }
        task.cancel()
        let timer = Task.detached { [stopped] in
            try await Task.sleep(for: Self.stopLimit)
            stopped.fire(false)
        }
        defer { timer.cancel() }
        if await stopped.outcome() { return }
        log.forward(
            ServerEvent(.warning, "the local server is waiting for its disk, and stops in the background", .diskSlow))
    }

    private func runUntilCancelled(in directory: DataDirectory, waiting wait: PredecessorWait) async {
        defer { stopped.fire(true) }
        let hasWorkedBefore = plan.desired != nil && directory.hasHostedMember
        var server: ZooKeeperServer?
        do {
            server = try await startWhenPortsAreFree(wait)
        } catch let error as ZooKeeperError where error.code == .storageFailure && hasWorkedBefore {
            reportFailedStart(error)
        } catch {
            started.fire(.failure(error))
            return
        }
        var failures = 0
        while true {
            current.withLock { $0 = server }
            started.fire(.success(()))
            guard hasRetired.value == nil else { return }
            let start = ContinuousClock.now
            var hasFailed = true
            if let running = server.take() { hasFailed = await !run(running, hadData: directory.hasJoinedEnsemble) }
            current.withLock { $0 = nil }
            let delay = hasFailed ? Self.pause(afterRunningFor: .now - start, &failures) : .zero
            // Sleeping throws only when the task is cancelled.
            guard !Task.isCancelled, (try? await Task.sleep(for: delay)) != nil else { return }
            log.tell(ServerEvent(.info, "starting the local server again"))
            do { server = try await launch() } catch { reportFailedStart(error) }
        }
    }

    /// Counts a failed attempt to run the server or to log in, and returns the pause before the next attempt. Pauses
    /// double from one second to 30, and begin again after an attempt that has lasted a minute.
    static func pause(afterRunningFor duration: Duration, _ failures: inout Int) -> Duration {
        failures = duration < .seconds(60) ? failures + 1 : 1
        let policy = RestartPolicy(firstPause: .seconds(1))
        return policy.pause(after: failures) ?? policy.longestPause
    }

    /// Starts the server that the stored roster calls for. Returns `nil` if the replica is a client from now on.
    private func launch() async throws(ZooKeeperError) -> ZooKeeperServer? {
        guard var configuration = try await DataDirectory.configuration(for: plan, log: log) else {
            hasRetired.fire(())
            log.tell(clientNotice)
            return nil
        }
        configuration.onEvent = { [hasServed, log] event in
            if event.kind == .serving { hasServed.fire(()) }
            log.forward(event)
        }
        return try await ZooKeeperServer.startEmbedded(configuration)
    }

    private var clientNotice: ServerEvent {
        ServerEvent(.info, "this replica runs no server, and is a client of \(plan.connectString)")
    }

    private func startWhenPortsAreFree(_ wait: PredecessorWait) async throws -> ZooKeeperServer? {
        var wait = wait
        while true {
            do {
                return try await launch()
            } catch {
                guard error.isPortInUse else { throw error }
                try await wait.pause(for: error)
            }
        }
    }

    private func reportFailedStart(_ error: ZooKeeperError) {
        let text = "the local server cannot start, so this replica is only a client until a retry succeeds: \(error)"
        log.forward(ServerEvent(.error, text, .failed))
    }

    /// Returns when the server has ended, or has been stopped because the task is cancelled. The server's threads and
    /// files are released by then.
    ///
    /// - Returns: `false` if the server has failed.
    private func run(_ server: ZooKeeperServer, hadData: Bool) async -> Bool {
        await withTaskGroup(of: Void.self) { group in
            group.addTask {
                await remindUntilCancelled { self.explainWait(of: server, hadData: hadData) }
                await server.stop()
            }
            defer { group.cancelAll() }
            // The server reports its failure as an event.
            return (try? await server.untilStopped()) != nil
        }
    }

    /// Tells the application why the server is not ready.
    private func explainWait(of server: ZooKeeperServer, hadData: Bool) {
        guard !server.isServing, !server.hasEnded else { return }
        let ensemble = server.configuration.ensemble
        let members = ensemble?.configuration.entryText ?? plan.connectString
        let reason =
            hadData || hasServed.value != nil
            ? "waiting for a majority of \(members) to be running with their data, or for all of them after a restore. "
                + "If they cannot return under these names, see docs/operations/Recovery.md"
            : "this member has no data yet, and waits until all of \(members) are running or the others have a "
                + "leader, because a missing member may hold the data. If most members have lost their volumes, "
                + "follow docs/operations/Recovery.md"
        log.tell(ServerEvent(.warning, reason, .looking, server: ensemble?.myID))
    }
}
