import ConclaveCore
import ConclaveServer
import ConclaveSystem
import Synchronization

/// The server of one replica, which is started again whenever it fails.
///
/// The server starts and stops in a task of its own, because a stalled disk can block either step for any length of
/// time. The application only waits for that task, and can give up waiting.
///
/// A restart keeps nothing of the failed server. The new server recovers from the files or from its peers, as a new
/// process would.
final class EmbeddedServer: Sendable {
    /// How long a shutdown waits for the disk. Acknowledged writes are already durable, so giving up loses nothing.
    private static let stopLimit = Duration.seconds(5)

    private let configuration: ServerConfiguration
    private let members: String
    private let log: ReplicaLog
    private let lifetime = Mutex<Task<Void, Never>?>(nil)
    /// The running server, or `nil` while it starts or waits for a restart.
    private let current = Mutex<ZooKeeperServer?>(nil)
    /// Fires when the application may go on, or with the error that ends the replica.
    private let started = OneShot<Result<Void, any Error>>()
    private let hasServed = OneShot<Void>()
    /// Fires with `true` when the server has stopped, or with `false` when ``stopLimit`` has passed.
    private let stopped = OneShot<Bool>()

    /// - Parameter members: the member list, for messages.
    init(_ configuration: ServerConfiguration, members: String, log: ReplicaLog) {
        var configuration = configuration
        configuration.onEvent = { [hasServed] event in
            if event.kind == .serving { hasServed.fire(()) }
            log.forward(event)
        }
        self.configuration = configuration
        self.members = members
        self.log = log
    }

    var isServing: Bool { current.withLock { $0 }?.isServing ?? false }

    /// Starts the server, and waits until it has loaded its data and opened its ports.
    ///
    /// A storage error in a directory that has worked before is only reported and retried, like a disk failure at any
    /// later time. In a new directory, it is more likely a wrong path or permission, and is thrown.
    func start(in directory: DataDirectory, waiting wait: PredecessorWait) async throws {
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
        let hasWorkedBefore = configuration.ensemble != nil && directory.hasHostedMember
        var server: ZooKeeperServer?
        do {
            server = try await startWhenPortsAreFree(wait)
        } catch let error as ZooKeeperError where error.code == .storageFailure && hasWorkedBefore {
            reportFailedStart(error)
        } catch {
            started.fire(.failure(error))
            return
        }
        var backoff = RetryBackoff()
        while true {
            current.withLock { $0 = server }
            started.fire(.success(()))
            let start = ContinuousClock.now
            if let running = server.take() { await run(running, hadData: directory.hasJoinedEnsemble) }
            current.withLock { $0 = nil }
            // Sleeping throws only when the task is cancelled.
            guard (try? await Task.sleep(for: backoff.delay(afterRunningFor: .now - start))) != nil else { return }
            log.tell(ServerEvent(.info, "starting the local server again", server: configuration.ensemble?.myID))
            do { server = try await ZooKeeperServer.startEmbedded(configuration) } catch { reportFailedStart(error) }
        }
    }

    private func startWhenPortsAreFree(_ wait: PredecessorWait) async throws -> ZooKeeperServer {
        var wait = wait
        while true {
            do {
                return try await ZooKeeperServer.startEmbedded(configuration)
            } catch {
                guard error.isPortInUse else { throw error }
                try await wait.pause(for: error)
            }
        }
    }

    private func reportFailedStart(_ error: ZooKeeperError) {
        let text = "the local server cannot start, so this replica is only a client until a retry succeeds: \(error)"
        log.forward(ServerEvent(.error, text, .failed, server: configuration.ensemble?.myID))
    }

    /// Returns when the server has failed, or has been stopped because the task is cancelled. The server's threads and
    /// files are released by then.
    private func run(_ server: ZooKeeperServer, hadData: Bool) async {
        await withTaskGroup { group in
            group.addTask {
                await remindUntilCancelled { self.explainWait(of: server, hadData: hadData) }
                await server.stop()
            }
            // The server reports its failure as an event.
            try? await server.untilStopped()
            group.cancelAll()
        }
    }

    /// Tells the application why the server is not ready.
    private func explainWait(of server: ZooKeeperServer, hadData: Bool) {
        guard !server.isServing, !server.hasEnded else { return }
        let reason =
            hadData || hasServed.value != nil
            ? "waiting for a majority of \(members) to be running with their data"
            : "this member has no data yet, and waits until all of \(members) are running or the others have a "
                + "leader, because a missing member may hold the data. If most members have lost their volumes, "
                + "follow docs/operations/Recovery.md"
        log.tell(ServerEvent(.warning, reason, .looking, server: configuration.ensemble?.myID))
    }
}
