import ConclaveCore
import ConclaveServer
import ConclaveSystem
import Synchronization

/// The server of one replica.
///
/// The server starts and stops in a task of its own, because a stalled disk can block either step for any length of
/// time. The application only waits for that task, and can give up waiting.
final class EmbeddedServer: Sendable {
    /// How long a shutdown waits for the disk. Acknowledged writes are already durable, so giving up loses nothing.
    private static let stopLimit = Duration.seconds(5)
    private static let firstReminder = Duration.seconds(2)
    private static let reminderInterval = Duration.seconds(30)

    private let configuration: ServerConfiguration
    private let members: String
    private let events: EventDispatcher<ServerEvent>
    private let lifetime = Mutex<Task<Void, Never>?>(nil)
    private let started = OneShot<Result<ZooKeeperServer, ZooKeeperError>>()
    private let hasServed = OneShot<Void>()
    /// Fires with `true` when the server has stopped, or with `false` when ``stopLimit`` has passed.
    private let stopped = OneShot<Bool>()

    /// - Parameter members: the member list, for messages.
    init(_ configuration: ServerConfiguration, members: String, events: EventDispatcher<ServerEvent>) {
        var configuration = configuration
        configuration.onEvent = { [hasServed] event in
            if event.kind == .serving { hasServed.fire(()) }
            events.tell(event)
        }
        self.configuration = configuration
        self.members = members
        self.events = events
    }

    var isServing: Bool { if case .success(let server) = started.value { server.isServing } else { false } }

    /// Starts the server, and waits until it has loaded its data and opened its ports.
    ///
    /// A storage error in a directory that has worked before is only reported, like a disk failure at any later time.
    /// In a new directory, it is more likely a wrong path or permission, and is thrown.
    func start(in directory: DataDirectory) async throws {
        let hasWorkedBefore = configuration.ensemble != nil && directory.hasHostedMember
        lifetime.withLock { $0 = Task.detached { await self.runUntilCancelled(hadData: directory.hasJoinedEnsemble) } }
        guard case .failure(let error) = try await started.wait() else { return }
        guard error.code == .storageFailure, hasWorkedBefore else { throw error }
        events.tell(
            ServerEvent(.error, "the local server cannot start, so this replica is only a client: \(error)", .failed))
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
        events.tell(
            ServerEvent(.warning, "the local server is waiting for its disk, and stops in the background", .diskSlow))
    }

    private func runUntilCancelled(hadData: Bool) async {
        defer { stopped.fire(true) }
        do throws(ZooKeeperError) {
            let server = try await ZooKeeperServer.startEmbedded(configuration)
            started.fire(.success(server))
            await explainWaitsUntilCancelled(server, hadData: hadData)
            await server.stop()
        } catch {
            started.fire(.failure(error))
        }
    }

    /// Tells the application at intervals why the server is not ready.
    private func explainWaitsUntilCancelled(_ server: ZooKeeperServer, hadData: Bool) async {
        var pause = Self.firstReminder
        // Sleeping throws only when the task is cancelled.
        while (try? await Task.sleep(for: pause)) != nil {
            pause = Self.reminderInterval
            guard !server.isServing, !server.hasEnded else { continue }
            let reason =
                hadData || hasServed.value != nil
                ? "waiting for a majority of \(members) to be running with their data"
                : "this member has no data yet, and waits until all of \(members) are running or the others have a "
                    + "leader, because a missing member may hold the data. If most members have lost their volumes, "
                    + "follow docs/operations/Recovery.md"
            events.tell(ServerEvent(.warning, reason, .looking, server: configuration.ensemble?.myID))
        }
    }
}
