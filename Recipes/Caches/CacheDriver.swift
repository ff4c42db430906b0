import ConclaveClient
import ConclaveCore
import ConclaveSystem

/// Performs the actions of a ``CacheMachine`` with a client until the session is over or its task is cancelled.
struct CacheDriver: ~Copyable {
    /// The kind of watch with which the cache detects changes.
    enum WatchMode: Sendable {
        /// One persistent recursive watch on the cache's root.
        case persistent
        /// A one-shot watch for each node; for servers that refuse persistent watches, and for single nodes.
        case oneShot
    }

    private var client: ZooKeeperClient
    private let core: CacheCore
    private let limits: CacheLimits
    private var inbox: CacheInbox
    private var machine: CacheMachine
    private var batchLimit: CacheBatchLimit
    private var watchMode: WatchMode
    /// Whether the persistent watch is armed; it outlives connections.
    private var isWatching = false
    private var hasOverflowed = false

    private init(
        client: ZooKeeperClient, core: CacheCore, scope: CacheMachine.Scope, limits: CacheLimits, watchMode: WatchMode
    ) {
        self.client = client
        self.core = core
        self.limits = limits
        inbox = CacheInbox(limit: limits.nodes)
        batchLimit = CacheBatchLimit(
            sessionTimeout: client.sessionTimeout, requestTimeout: client.access.options.requestTimeout)
        self.watchMode = watchMode
        machine = CacheMachine(root: core.path, scope: scope, limits: limits, isOneShot: watchMode == .oneShot)
    }

    /// Starts the driver in a task, which runs until it is cancelled or no further session follows.
    static func start(
        _ sessions: any SessionSource, _ core: CacheCore, _ scope: CacheMachine.Scope, _ limits: CacheLimits,
        watchMode: WatchMode = .persistent
    ) -> Task<Void, Never> {
        let client = sessions.session
        return Task.detached(executorPreference: client.runtime.executor) {
            var driver = CacheDriver(client: client, core: core, scope: scope, limits: limits, watchMode: watchMode)
            var error = await driver.run()
            while error != nil, let next = sessions.successor(of: driver.client, for: core.path) {
                driver.resume(with: next)
                error = await driver.run()
            }
            if let error, error.code != .closed {
                driver.client.report(error, of: .cache, at: core.path, "the cache no longer follows changes")
            }
            core.apply([.status(.ended(error))])
        }
    }

    /// Switches to a new session. The cached nodes are kept, and the next `run` reads them all again.
    private mutating func resume(with next: ZooKeeperClient) {
        client = next
        inbox = CacheInbox(limit: limits.nodes)
        isWatching = false
    }

    /// Keeps the cache current on one session. Returns the error that stopped it, or `nil` if the task was cancelled.
    private mutating func run() async -> ZooKeeperError? {
        let inbox = inbox
        let client = client
        return await withDiscardingTaskGroup(returning: ZooKeeperError?.self) { group in
            defer { group.cancelAll() }
            let isObserving = OneShot<Void>()
            group.addTask {
                for await state in client.states {
                    isObserving.fire(())
                    if state == .suspended { inbox.interrupt() }
                }
                // The session has ended. Wake the main loop, whose next request fails with the reason.
                isObserving.fire(())
                inbox.interrupt()
            }
            // Read nothing until the task above observes the session's state, or a disconnection could leave data stale
            // unnoticed. The wait throws only on cancellation.
            guard (try? await isObserving.wait()) != nil else { return nil }
            while true {
                do throws(ZooKeeperError) {
                    if !isWatching { try await watch(&group) }
                    try await follow(&group)
                } catch {
                    if error.code == .cancelled { return nil }
                    perform(.disconnected)
                    batchLimit.interrupted(hasTimedOut: error.code == .requestTimeout)
                    switch error.code {
                    case .noWatcher, .throttled:
                        // The watch was removed, or its event buffer overflowed, so set the watch again.
                        client.report(error, of: .cache, at: core.path, "the cache reads all nodes again")
                        isWatching = false
                        if error.code == .throttled { batchLimit.throttled() }
                    default:
                        guard error.code.isWorthReconnecting else { return error }
                        guard await client.isConnectedAgain(readsSuffice: true) else {
                            return Task.isCancelled ? nil : ZooKeeperError(client.state.endCode, path: core.path)
                        }
                    }
                }
            }
        }
    }

    /// Sets the persistent watch and forwards its events to the inbox. Falls back to one-shot watches if the server
    /// rejects it.
    private mutating func watch(_ group: inout DiscardingTaskGroup) async throws(ZooKeeperError) {
        guard case .persistent = watchMode else { return }
        let watch: PersistentWatch
        do throws(ZooKeeperError) {
            watch = try await client.watch(core.path, recursive: true)
        } catch {
            let isTemporary = error.code.isWorthReconnecting || error.code == .throttled
            if isTemporary || error.code == .cancelled || error.isSessionOver { throw error }
            // Treat any other error as lack of support, because the codes vary: Apache's `WatchManagerOptimized`
            // replies `marshallingError`.
            client.report(error, of: .cache, at: core.path, "the cache uses one watch for each node")
            perform(.disconnected)
            watchMode = .oneShot
            machine.isOneShot = true
            return
        }
        isWatching = true
        let inbox = inbox
        group.addTask {
            do throws(ZooKeeperError) {
                for try await event in watch { inbox.notice(event.path) }
            } catch {
                inbox.endWatch(error)
            }
        }
    }

    /// Reads all nodes, and then each node that a watch reports. Ends only by throwing, for example when the connection
    /// is lost.
    private mutating func follow(_ group: inout DiscardingTaskGroup) async throws(ZooKeeperError) {
        var requests = perform(.armed)
        while true {
            while let batch = requests {
                let results = try await read(batch, &group)
                requests = perform(.read(results))
                requests = try take(inbox.take()) ?? requests
            }
            if hasOverflowed { throw overflow }
            guard let delivery = await inbox.next() else { throw ZooKeeperError(.cancelled, path: core.path) }
            requests = try take(delivery)
        }
    }

    private var overflow: ZooKeeperError {
        let message = "the cache exceeded its limit of \(limits.nodes) nodes or \(limits.bytes) bytes"
        return ZooKeeperError(.quotaExceeded, path: core.path, message: message)
    }

    /// Passes the inbox's events to the machine, and returns the next batch of reads if the machine starts one.
    private mutating func take(_ delivery: CacheInbox.Delivery) throws(ZooKeeperError) -> [CacheMachine.Read]? {
        if let error = delivery.watchEnd { throw error }
        if delivery.isInterrupted { throw ZooKeeperError(.connectionLoss, path: core.path) }
        return perform(.noticed(delivery.noticed))
    }

    /// Passes an event to the machine and applies the resulting changes. Returns the next batch of reads, if there is
    /// one.
    @discardableResult
    private mutating func perform(_ event: CacheMachine.Event) -> [CacheMachine.Read]? {
        var requests: [CacheMachine.Read]?
        var changes: [CacheChange] = []
        for action in machine.handle(event) {
            switch action {
            case .read(let batch): requests = batch
            case .added(let node): changes.append(.added(node))
            case .changed(let node): changes.append(.changed(node))
            case .removed(let node): changes.append(.removed(node))
            case .becameCurrent: changes.append(.status(.current))
            case .becameStale: changes.append(.status(.stale(since: client.runtime.continuousNow)))
            case .overflowed: hasOverflowed = true
            }
        }
        core.apply(changes)
        return requests
    }

    // MARK: - Reading

    /// Performs a batch of reads, and returns the results in the order of the batch.
    private mutating func read(
        _ requests: [CacheMachine.Read], _ group: inout DiscardingTaskGroup
    ) async throws(ZooKeeperError) -> [CacheMachine.ReadResult] {
        var reader = CacheReader(requests, below: core.path, client, inbox: watchMode == .oneShot ? inbox : nil)
        defer { for (key, watch) in reader.armed { wait(for: watch, key, &group) } }
        let sizes = requests.map { machine.dataBytes(at: $0.path) }
        try await reader.read(cachedSizes: sizes, within: &batchLimit, capacity: limits.bytes)
        guard reader.dataBytes <= limits.bytes else { throw overflow }
        return reader.results
    }

    /// Forwards a one-shot watch's event to the inbox. The watch survives reconnections, and ends with the session.
    private func wait(for watch: Watch, _ key: CacheInbox.WatchKey, _ group: inout DiscardingTaskGroup) {
        let inbox = inbox
        group.addTask {
            do throws(ZooKeeperError) {
                _ = try await watch.fired()
                inbox.disarm(key)
                inbox.notice(key.path.text)
            } catch {
                inbox.disarm(key)
                // If the watch was removed, read the node again to set a new one. Other errors mean that the session or
                // the cache has ended, which `run` handles.
                if error.code == .noWatcher { inbox.notice(key.path.text) }
            }
        }
    }
}

extension SessionState {
    /// The error code to report for a session that has ended in this state.
    fileprivate var endCode: ZooKeeperError.Code {
        switch self {
        case .closed: .closed
        case .authenticationFailed: .authenticationFailed
        case .connecting, .connected, .reconnected, .readOnly, .suspended, .expired: .sessionExpired
        }
    }
}
