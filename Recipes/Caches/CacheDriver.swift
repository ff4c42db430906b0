import ConclaveClient
import ConclaveCore
import ConclaveSystem

/// Performs the actions of a ``CacheMachine`` with a client until the session is over or its task is cancelled.
struct CacheDriver: ~Copyable {
    /// How changes are noticed.
    enum Noticing: Sendable {
        /// One persistent watch, recursive unless only one node is kept.
        case persistent
        /// A one-shot watch for each node; for servers that refuse persistent watches, and for single nodes.
        case oneShot
    }

    private var client: ZooKeeperClient
    private let core: CacheCore
    private let limits: CacheLimits
    private var inbox: CacheInbox
    private var machine: CacheMachine
    private var noticing: Noticing
    /// Whether the persistent watch is armed; it outlives connections.
    private var isWatching = false
    private var hasOverflowed = false

    private init(
        client: ZooKeeperClient, core: CacheCore, scope: CacheMachine.Scope, limits: CacheLimits, noticing: Noticing
    ) {
        self.client = client
        self.core = core
        self.limits = limits
        inbox = CacheInbox(limit: limits.nodes)
        self.noticing = noticing
        machine = CacheMachine(root: core.path, scope: scope, limits: limits, isOneShot: noticing == .oneShot)
    }

    /// Starts the driver; the task ends with the last session.
    static func start(
        _ sessions: any SessionSource, _ core: CacheCore, _ scope: CacheMachine.Scope, _ limits: CacheLimits,
        noticing: Noticing = .persistent
    ) -> Task<Void, Never> {
        let client = sessions.session
        return Task.detached(executorPreference: client.runtime.executor) {
            var driver = CacheDriver(client: client, core: core, scope: scope, limits: limits, noticing: noticing)
            var error = await driver.run()
            while error != nil, let next = sessions.successor(of: driver.client) {
                driver.goOn(with: next)
                error = await driver.run()
            }
            core.apply([.status(.ended(error))])
        }
    }

    /// What is known stays, and is read again.
    private mutating func goOn(with next: ZooKeeperClient) {
        client = next
        inbox = CacheInbox(limit: limits.nodes)
        isWatching = false
    }

    /// Returns why it has ended; `nil` when the task was cancelled.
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
                // After the last state: wakes the loop, whose next request tells why the session is over.
                isObserving.fire(())
                inbox.interrupt()
            }
            // What is read before somebody looks out for a suspension could grow old without being noticed. Throws only
            // when cancelled.
            guard (try? await isObserving.wait()) != nil else { return nil }
            while true {
                do throws(ZooKeeperError) {
                    if !isWatching { try await watch(&group) }
                    try await follow(&group)
                } catch {
                    if error.code == .cancelled { return nil }
                    perform(.disconnected)
                    switch error.code {
                    case .noWatcher, .throttled:
                        // Somebody removed the watch, or events came faster than they were taken: armed anew.
                        isWatching = false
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

    /// Arms the persistent watch and hands on what it sees.
    private mutating func watch(_ group: inout DiscardingTaskGroup) async throws(ZooKeeperError) {
        guard case .persistent = noticing else { return }
        let watch: PersistentWatch
        do throws(ZooKeeperError) {
            watch = try await client.watch(core.path, recursive: true)
        } catch {
            let isTemporary = error.code.isWorthReconnecting || error.code == .throttled
            if isTemporary || error.code == .cancelled || error.isSessionOver { throw error }
            // Servers refuse with different codes: Apache's `WatchManagerOptimized` answers `marshallingError`.
            perform(.disconnected)
            noticing = .oneShot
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

    /// Reads everything and then whatever is noticed, for as long as the connection or another one lasts.
    private mutating func follow(_ group: inout DiscardingTaskGroup) async throws(ZooKeeperError) {
        var looks = perform(.armed)
        while true {
            while let batch = looks {
                let findings = try await read(batch, &group)
                looks = perform(.read(findings))
                looks = try take(inbox.take()) ?? looks
            }
            if hasOverflowed { throw overflow }
            guard let delivery = await inbox.next() else { throw ZooKeeperError(.cancelled, path: core.path) }
            looks = try take(delivery)
        }
    }

    private var overflow: ZooKeeperError {
        let message = "the cache may keep \(limits.nodes) nodes and \(limits.bytes) bytes, and there are more"
        return ZooKeeperError(.quotaExceeded, path: core.path, message: message)
    }

    /// - Returns: what to read now, if nothing is being read.
    private mutating func take(_ delivery: CacheInbox.Delivery) throws(ZooKeeperError) -> [CacheMachine.Look]? {
        if let error = delivery.watchEnd { throw error }
        if delivery.isInterrupted { throw ZooKeeperError(.connectionLoss, path: core.path) }
        return perform(.noticed(delivery.noticed))
    }

    /// - Returns: what to read next, if the machine asks for it.
    @discardableResult
    private mutating func perform(_ event: CacheMachine.Event) -> [CacheMachine.Look]? {
        var looks: [CacheMachine.Look]?
        var changes: [CacheChange] = []
        for action in machine.handle(event) {
            switch action {
            case .read(let batch): looks = batch
            case .added(let node): changes.append(.added(node))
            case .changed(let node): changes.append(.changed(node))
            case .removed(let node): changes.append(.removed(node))
            case .becameCurrent: changes.append(.status(.current))
            case .becameStale: changes.append(.status(.stale(since: .now)))
            case .overflowed: hasOverflowed = true
            }
        }
        core.apply(changes)
        return looks
    }

    // MARK: - Reading

    /// Makes looks all at once, on one connection.
    private func read(
        _ looks: [CacheMachine.Look], _ group: inout DiscardingTaskGroup
    ) async throws(ZooKeeperError) -> [CacheMachine.Finding] {
        let reader = CacheReader(client: client, inbox: noticing == .oneShot ? inbox : nil, root: core.path)
        let answers = await withTaskGroup(of: PlacedAnswer.self) { readers in
            for (place, look) in looks.enumerated() {
                readers.addTask { PlacedAnswer(place: place, answer: await reader.read(look)) }
            }
            var answers = Array(repeating: CacheReader.Answer(finding: .missing), count: looks.count)
            for await placed in readers { answers[placed.place] = placed.answer }
            return answers
        }
        for (key, watch) in answers.flatMap(\.armed) { wait(for: watch, key, &group) }
        if let failure = answers.compactMap(\.failure).first { throw failure }
        return answers.map(\.finding)
    }

    /// Hands on what a one-shot watch sees. It stays armed over reconnections, and ends with the session.
    private func wait(for watch: Watch, _ key: CacheInbox.WatchKey, _ group: inout DiscardingTaskGroup) {
        let inbox = inbox
        group.addTask {
            do throws(ZooKeeperError) {
                _ = try await watch.fired()
                inbox.disarm(key)
                inbox.notice(key.path.text)
            } catch {
                inbox.disarm(key)
                // Somebody removed it; else the session is over or the cache closed, which is told elsewhere.
                if error.code == .noWatcher { inbox.notice(key.path.text) }
            }
        }
    }
}

extension SessionState {
    /// Why nothing can be asked any more.
    fileprivate var endCode: ZooKeeperError.Code {
        switch self {
        case .closed: .closed
        case .authenticationFailed: .authenticationFailed
        case .connecting, .connected, .reconnected, .readOnly, .suspended, .expired: .sessionExpired
        }
    }
}

/// The answer to the look at a place in a batch. Swift 6.3 has miscompiled a tuple here in optimised code.
private struct PlacedAnswer: Sendable {
    let place: Int
    let answer: CacheReader.Answer
}
