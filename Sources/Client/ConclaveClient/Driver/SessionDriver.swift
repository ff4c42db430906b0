import ConclaveCore
import ConclaveSession
import ConclaveSystem
import ConclaveTLS
import ConclaveWire
import Synchronization

/// Performs the I/O for a ``SessionMachine``, and connects calling tasks with the event loop that owns the connection.
///
/// One lock protects all shared state: the machine, the waiting callers and the output. A calling task takes the lock
/// and has the machine number and encode its request. The task then writes to the socket itself, unless another writer
/// is active and picks up the request. The event loop reads replies and performs the machine's actions in order.
/// Continuations are resumed outside the lock.
package final class SessionDriver: Sendable {
    package let runtime: any ClientRuntime
    let chroot: Chroot
    /// The servers of the connect string.
    let hosts: [HostAddress]
    /// The TLS configuration, or `nil` for plaintext connections.
    let tls: TLSSource?
    let kerberos: KerberosLogin?
    let sessionFile: SessionFile?
    let state: Mutex<DriverState>
    /// A copy of the machine's current connection number. It is written under the lock and can be read without the
    /// lock.
    let link = Atomic<UInt32>(0)
    /// Whether a flush of the output is already scheduled on the event loop.
    let isFlushDue = Atomic(false)
    /// Fired when the session is over.
    let isOver = OneShot<Void>()
    // SAFETY: Only `collect` and `perform` use this property, and both always run on the runtime's single event loop.
    nonisolated(unsafe) let deferred: DeferredWork
    /// Whether requests have a timeout. If so, each new request may bring the next deadline forward and must reset the
    /// timer.
    let hasRequestTimeout: Bool
    /// How long idempotent requests are retried after a lost connection.
    let connectTimeout: Duration
    /// The memory limit for the unread events of one persistent watch.
    private let unreadEventBytes: Int
    /// The configured ACL for nodes that are created without an explicit ACL.
    private let defaultACL: [ACL]?
    /// Whether the session authenticates with a credential or a client certificate.
    private let hasIdentity: Atomic<Bool>
    let reporter: EventReporter

    init(
        _ options: ZooKeeperClient.Options, servers: String, runtime: any ClientRuntime, sessionFile: SessionFile?
    ) throws(ZooKeeperError) {
        let servers = try ConnectString(servers)
        var session = try options.sessionOptions()
        self.runtime = runtime
        self.sessionFile = sessionFile
        unreadEventBytes = options.maximumUnreadEventBytes
        defaultACL = options.defaultACL
        connectTimeout = options.connectTimeout
        let tls = try options.tls?.load()
        self.tls = tls
        kerberos = options.credentials.first { $0.scheme == "kerberos" }.map(KerberosLogin.init)
        hasIdentity = Atomic(!options.credentials.isEmpty || tls?.context.certificate != nil)
        reporter = EventReporter(options, on: runtime)
        session.recordsEvents = reporter.isListening
        (chroot, hosts) = (servers.chroot, servers.hosts)
        hasRequestTimeout = session.requestTimeoutMilliseconds != nil
        let machine = SessionMachine(session, servers: servers, seed: runtime.random())
        state = Mutex(DriverState(machine))
        deferred = DeferredWork()
    }

    // MARK: Session properties

    /// The user's hooks for logging, metrics and tracing, if any.
    var instruments: (any ClientInstruments)? { reporter.instruments }

    var identity: SessionIdentity { state.withLock { $0.machine.identity } }
    var timeoutMilliseconds: Int32 { state.withLock { $0.machine.timeoutMilliseconds } }
    var lastZxidSeen: Zxid { state.withLock { $0.machine.lastZxidSeen } }

    package var validUntil: Instant { state.withLock { $0.machine.validUntil } }
    var sessionState: SessionState { state.withLock { SessionState($0.machine.status) } }

    /// The numbers of watches, waiting calls, and watchers registered in the machine. Tests use them to detect leaks.
    package var load: (watchers: Int, waiters: Int, registered: Int) {
        state.withLock { ($0.watches.count, $0.waiters.count + $0.pipelined.count, $0.machine.watcherCount) }
    }

    // MARK: Requests

    /// Sends a request and waits for its outcome.
    ///
    /// - Parameter failure: extracts an error from the body of a successful reply, such as a failed transaction, for
    ///   reporting to the instruments.
    func outcome(
        of request: ClientRequest, _ attempted: String, _ path: String?, _ consistency: ReadConsistency = .sequential,
        failure: (ReplyBody) -> ZooKeeperError? = { _ in nil }
    ) async -> RequestOutcome {
        await outcome(attempted, path, failure: failure) { (state, now) throws(RequestFailure) in
            try state.machine.submit(request, isLatest: consistency == .latest, now: now)
        }
    }

    func authenticate(_ credential: SessionCredential) async -> RequestOutcome {
        let outcome = await outcome("authenticate", nil) { (state, now) throws(RequestFailure) in
            try state.machine.authenticate(credential, now: now)
        }
        if case .reply = outcome { hasIdentity.store(true, ordering: .relaxed) }
        return outcome
    }

    /// Returns the ACL for a new node: `given`, or the client's default if `given` is empty.
    func acl(_ given: [ACL]) -> [ACL] {
        guard given.isEmpty else { return given }
        return defaultACL ?? (hasIdentity.load(ordering: .relaxed) ? .creatorOnly : .open)
    }

    func removeWatches(_ removal: WatchRemoval, at full: NodePath, _ path: String) async -> RequestOutcome {
        await outcome("removeWatches", path) { (state, now) throws(RequestFailure) in
            try state.machine.removeWatches(removal, at: full, now: now)
        }
    }

    /// Sends a request that sets a one-shot watch. If the request fails, the returned watch never fires, and releasing
    /// it unregisters it.
    func outcome(
        of request: ClientRequest, _ attempted: String, _ path: String, arming kind: WatcherKind, at full: NodePath,
        _ consistency: ReadConsistency
    ) async -> (RequestOutcome, Watch) {
        let (watch, id) = makeWatch(at: path)
        let outcome = await outcome(attempted, path) { (state, now) throws(RequestFailure) in
            let interest = WatchInterest(kind, at: full, watcher: id)
            return try state.machine.submit(request, watching: interest, isLatest: consistency == .latest, now: now)
        }
        return (outcome, watch)
    }

    /// Sends a request that sets a persistent watch.
    func outcome(
        of request: ClientRequest, _ path: String, persistentAt full: NodePath, recursive: Bool
    ) async -> (RequestOutcome, PersistentWatch) {
        let events = EventQueue(limitBytes: unreadEventBytes)
        let id = addWatcher(.persistent(events))
        let watch = PersistentWatch(path: path, driver: self, id: id, events: events)
        let outcome = await outcome("addWatch", path) { (state, now) throws(RequestFailure) in
            let interest = WatchInterest(recursive ? .recursive : .persistent, at: full, watcher: id)
            return try state.machine.submit(request, watching: interest, now: now)
        }
        return (outcome, watch)
    }

    /// Sets a recursive watch unless it could disturb another watch on the path; see
    /// `SessionMachine.submitOptionalWatch`.
    func addOptionalWatch(_ path: String, at full: NodePath) async -> (RequestOutcome, PersistentWatch) {
        let events = EventQueue(limitBytes: unreadEventBytes)
        let id = addWatcher(.persistent(events))
        let outcome = await outcome("addWatch", path) { (state, now) throws(RequestFailure) in
            try state.machine.submitOptionalWatch(id, at: full, now: now)
        }
        return (outcome, PersistentWatch(path: path, driver: self, id: id, events: events))
    }

    /// Creates the client-side handle of a one-shot watch, which a later request sets on the server.
    func makeWatch(at path: String) -> (Watch, WatcherID) {
        let cell = WatchCell()
        let id = addWatcher(.once(cell))
        return (Watch(path: path, driver: self, id: id, cell: cell), id)
    }

    private func addWatcher(_ target: WatchTarget) -> WatcherID {
        state.withLock { state in
            let id = state.machine.takeWatcherID()
            state.watches[id] = target
            return id
        }
    }

    /// Unregisters a watch whose events are no longer wanted.
    func drop(_ id: WatcherID) {
        let job = state.withLock { state -> SendJob? in
            state.watches[id] = nil
            state.machine.drop(id, now: runtime.sessionNow)
            return state.beginSending()
        }
        if let job { send(job) }
    }

    @inline(__always)
    private func outcome(
        _ attempted: String, _ path: String?, failure: (ReplyBody) -> ZooKeeperError? = { _ in nil },
        submit: (inout DriverState, Instant) throws(RequestFailure) -> RequestID
    ) async -> RequestOutcome {
        guard let instruments else { return await observed(attempted, path, submit) }
        return await outcome(reportingTo: instruments, attempted, path, failure: failure, submit: submit)
    }

    /// Runs a call and reports its start and end to the instruments. This is kept out of line, so that clients without
    /// instruments pay only for a nil check.
    @inline(never)
    private func outcome(
        reportingTo instruments: any ClientInstruments, _ attempted: String, _ path: String?,
        failure: (ReplyBody) -> ZooKeeperError?,
        submit: (inout DriverState, Instant) throws(RequestFailure) -> RequestID
    ) async -> RequestOutcome {
        let ended = instruments.began(ClientCall(attempted, path: path))
        let outcome = await observed(attempted, path, submit)
        ended?(error(outcome, attempted, path, failure))
        return outcome
    }

    @inline(__always)
    private func observed(
        _ attempted: String, _ path: String?,
        _ submit: (inout DriverState, Instant) throws(RequestFailure) -> RequestID
    ) async -> RequestOutcome {
        if let observer = ClientStep.observer {
            await observer("send \(attempted) \(path ?? "")")
            let outcome = await wait(submit)
            await observer("answer \(attempted) \(path ?? "")")
            return outcome
        }
        return await wait(submit)
    }

    @inline(__always)
    private func wait(
        _ submit: (inout DriverState, Instant) throws(RequestFailure) -> RequestID
    ) async -> RequestOutcome {
        guard !Task.isCancelled else {
            return .failed(RequestFailure(.cancelled, wasSent: false, reason: "the task was already cancelled"))
        }
        let now = runtime.sessionNow
        let submitted = state.withLock { state -> Submitted in
            do throws(RequestFailure) {
                let id = try submit(&state, now)
                state.waiters.expect(id)
                return Submitted(id: id, job: state.beginSending())
            } catch {
                return Submitted(failure: error)
            }
        }
        if let failure = submitted.failure { return .failed(failure) }
        if let job = submitted.job { send(job) }
        if hasRequestTimeout { runtime.submit { self.resetTimer() } }
        let id = submitted.id
        return await withTaskCancellationHandler {
            await withUnsafeContinuation { (waiter: WaiterTable.Waiter) in
                let known = state.withLock { $0.waiters.park(id, waiter) }
                if let known { waiter.resume(returning: known) }
            }
        } onCancel: {
            cancel(id)
        }
    }

    /// Resumes a cancelled task with a cancellation error. A request that was already sent may still take effect.
    private func cancel(_ id: RequestID) {
        let (waiter, outcome) = state.withLock { state -> (WaiterTable.Waiter?, RequestOutcome?) in
            guard let wasSent = state.machine.cancel(id) else { return (nil, nil) }
            let outcome = Self.cancellation(wasSent: wasSent)
            return (state.waiters.complete(id, outcome), outcome)
        }
        if let waiter, let outcome { waiter.resume(returning: outcome) }
    }

    static func cancellation(wasSent: Bool) -> RequestOutcome {
        let reason = wasSent ? "the task was cancelled after the request was sent" : "the request was not sent"
        return .failed(RequestFailure(.cancelled, wasSent: wasSent, reason: reason))
    }

    private struct Submitted {
        var id = RequestID(rawValue: 0)
        var job: SendJob?
        var failure: RequestFailure?
    }
}
