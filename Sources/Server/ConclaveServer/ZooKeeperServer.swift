import ConclaveCore
import ConclaveReplica
import ConclaveSystem
import ConclaveTransport
import ConclaveTree
import Synchronization

/// A server that speaks the ZooKeeper protocol, inside this process.
///
/// Several servers can run in one process, each with its own event loop and storage threads. A server listens on
/// loopback unless it is configured otherwise, and stores its data in Apache ZooKeeper 3.8's file formats. Every
/// acknowledged write is on disk.
///
/// After a disk error the server shuts down, because it can no longer guarantee durability, and ``untilStopped()``
/// throws. A server that is released without ``stop()`` keeps running.
public final class ZooKeeperServer: Sendable {
    /// Where the server keeps its data and where it listens.
    public let configuration: ServerConfiguration
    /// The port for clients: the one configured, or the one that the system chose for port 0. It is ``securePort`` if
    /// the server has no other.
    public let port: Int
    /// The port for clients that speaks only TLS; `nil` if there is none. Key `secureClientPort`.
    public let securePort: Int?
    /// Warnings from startup that an operator should see, such as a repaired log or an unusual setting.
    public let startWarnings: [String]

    let loop: EventLoop
    let driver: LoopConfined<ServerDriver>
    let ending: Termination
    let gate: FaultGate
    private let worker: StorageWorker
    private let temporary: TemporaryDirectory?
    private let roles: RolePublisher
    private let log: ServerLog

    /// Starts a server; returns when it serves clients.
    ///
    /// Loading a large tree takes seconds. An ensemble member whose own address does not resolve yet keeps retrying;
    /// cancel the task to stop waiting.
    /// - Throws: `.badConfiguration` if the address, a key or a login file cannot be used; `.storageFailure` if the
    ///   data directory is in use, cannot be written or holds corrupt data; `.systemError` if no thread or file
    ///   descriptor is available. Nothing is left running then.
    public static func start(_ configuration: ServerConfiguration) async throws(ZooKeeperError) -> ZooKeeperServer {
        try await start(configuration, Starter.Hooks(), temporary: nil)
    }

    /// Starts a server on a free port of loopback, with its data in a temporary directory that ``stop()`` removes.
    /// That data is never flushed to the drive.
    public static func startTemporary() async throws(ZooKeeperError) -> ZooKeeperServer {
        let directory: TemporaryDirectory
        do throws(SystemError) {
            directory = try TemporaryDirectory(prefix: "conclave")
        } catch {
            throw ZooKeeperError(.storageFailure, message: "cannot make a temporary directory: \(error)")
        }
        let hooks = Starter.Hooks(isDataTemporary: true)
        return try await start(.temporary(dataDirectory: directory.path), hooks, temporary: directory)
    }

    /// Starts the server of an embedded ensemble. Unlike ``start(_:)``, this leaves the process's signal actions and
    /// descriptor limit alone, and it ends without an error when its ``StoredMemberList`` needs a restart.
    package static func startEmbedded(_ configuration: ServerConfiguration) async throws(ZooKeeperError)
        -> ZooKeeperServer
    {
        try await start(configuration, Starter.Hooks(isEmbedded: true))
    }

    static func start(
        _ configuration: ServerConfiguration, _ hooks: Starter.Hooks, temporary: TemporaryDirectory? = nil
    ) async throws(ZooKeeperError) -> ZooKeeperServer {
        var hooks = hooks
        hooks.log = ServerLog(configuration.onEvent)
        let isCancelled = Flag()
        let result = await withTaskCancellationHandler {
            await withCheckedContinuation { continuation in
                let starter = { @Sendable [hooks] in
                    let result = EnsembleStarter.start(configuration, hooks) { isCancelled.isSet }
                    continuation.resume(returning: result)
                }
                // Start on a dedicated thread, because loading the data blocks and a task must not block.
                do throws(SystemError) {
                    _ = try ThreadHandle(name: "conclave-start", starter)
                } catch {
                    hooks.sockets?.close()
                    let failure = ZooKeeperError(.systemError, message: "cannot start a thread", underlying: error)
                    continuation.resume(returning: .failure(failure))
                }
            }
        } onCancel: {
            isCancelled.set()
        }
        switch result {
        case .success(let started):
            return ZooKeeperServer(started, log: hooks.log, temporary: temporary)
        case .failure(let error):
            temporary?.remove()
            hooks.log.finish()
            await hooks.log.waitUntilDelivered()
            throw error
        }
    }

    private init(_ started: Starter.Started, log: ServerLog, temporary: TemporaryDirectory?) {
        self.log = log
        configuration = started.configuration
        roles = started.roles
        self.temporary = temporary
        port = started.port
        securePort = started.securePort
        startWarnings = started.warnings
        loop = started.loop
        driver = started.driver
        worker = started.worker
        ending = started.ending
        gate = started.gate
    }

    /// What clients connect to: `address:port`.
    public var connectString: String {
        switch configuration.mainAddress {
        case "0.0.0.0": "127.0.0.1:\(port)"
        case "::": "[::1]:\(port)"
        default: listeningAddress
        }
    }

    /// The configured client address with the actual port, such as `0.0.0.0:2181`.
    package var listeningAddress: String { HostText.joined(configuration.mainAddress, port) }

    /// The configured address of ``securePort`` with its port number, or `nil` if there is no such port.
    package var secureAddress: String? { securePort.map { HostText.joined(configuration.secureAddress, $0) } }

    /// The server's current role.
    package var role: ServingRole { roles.role }

    /// Whether the server currently serves clients. A running standalone server always does, and an ensemble member
    /// does while it leads or follows.
    public var isServing: Bool { roles.role.hasQuorum }

    /// Waits until the server serves clients or has terminated. A standalone server serves immediately, and an ensemble
    /// member once there is a leader and the member has caught up. Cancellation has no effect.
    public func untilServing() async { await roles.untilServing() }

    /// Checks the certificate and password files now, and applies the settings of `new` that need no restart.
    package func reload(_ new: ServerConfiguration?) async {
        await loop.perform { [driver] in driver.withValue { $0.reload(new) } }
    }

    /// Stops the server gracefully: refuses new clients, flushes accepted writes, closes connections and ends its
    /// threads. Sessions are stored and survive a restart.
    ///
    /// Returns when the shutdown is complete and ``ServerConfiguration/onEvent`` has received the last event. The
    /// method may be called repeatedly, and cancellation has no effect.
    public func stop() async {
        loop.submit { [driver] in driver.withValue { $0.stop() } }
        _ = await ending.outcome.outcome()
        await release()
    }

    /// Waits until the server has stopped.
    ///
    /// - Throws: `.storageFailure` if a storage error terminated the server.
    public func untilStopped() async throws(ZooKeeperError) {
        let error = await ending.outcome.outcome()
        await release()
        if let error { throw error }
    }

    /// Releases the threads and files of a server that has terminated.
    func release() async {
        await ending.releaseOnce { [loop, worker, temporary, log] in
            loop.shutdown()
            await loop.ended()
            // The storage threads have already reported their end, so this join blocks only briefly.
            worker.join()
            temporary?.remove()
            await log.waitUntilDelivered()
        }
    }
}

/// A thread-safe flag that can be set but never cleared.
private final class Flag: Sendable {
    private let value = Atomic(false)

    var isSet: Bool { value.load(ordering: .relaxed) }
    func set() { value.store(true, ordering: .relaxed) }
}
