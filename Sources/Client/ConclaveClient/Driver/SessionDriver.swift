import ConclaveCore
import ConclaveSession
import ConclaveSystem
import ConclaveTLS
import ConclaveWire
import Synchronization

/// The hands of a ``SessionMachine``: calling tasks on one side, the loop with the connection on the other.
///
/// Everything both sides touch is under one lock: the machine, who waits, what is to be sent. A calling task takes the
/// lock, lets the machine number and encode its request, and sends it by itself if nobody else is sending; otherwise
/// the one who is takes it along. Answers are read on the loop; continuations are resumed outside of the lock. All
/// actions of the machine are performed on the loop, in order.
package final class SessionDriver: Sendable {
    package let runtime: any ClientRuntime
    let chroot: Chroot
    /// `nil` for connections without TLS.
    let tls: TLSSource?
    let kerberos: KerberosLogin?
    let sessionFile: SessionFile?
    let state: Mutex<DriverState>
    /// The machine's number of its connection, to be read without the lock. It is written under it.
    let link = Atomic<UInt32>(0)
    /// Whether the loop has been asked to send what there is.
    let isFlushDue = Atomic(false)
    /// Fired when the session is over.
    let isOver = OneShot<Void>()
    // SAFETY: Only `collect` and `perform` use it. They run in the runtime's callbacks and submitted work, all on its one loop.
    nonisolated(unsafe) let side: LoopSide
    /// Whether a request may be due before anything else is, so that the timer must look at it.
    let hasRequestTimeout: Bool
    /// For how long questions are asked again after lost connections.
    let connectTimeout: Duration
    /// What the unread events of one watch may take.
    private let unreadEventBytes: Int
    /// What the options say of nodes that are made without an access control list.
    private let defaultACL: [ACL]?
    /// Whether the servers know who this is.
    private let hasIdentity: Atomic<Bool>
    /// The program's own code that hears of calls; `nil` for none.
    let instruments: (any ClientInstruments)?
    /// Tells the instruments what happens to the session.
    let dispatcher: EventDispatcher<ClientEvent>?

    init(
        _ options: ZooKeeperClient.Options, servers: String, runtime: any ClientRuntime, sessionFile: SessionFile?
    ) throws(ZooKeeperError) {
        let (servers, session) = (try ConnectString(servers), try options.sessionOptions())
        self.runtime = runtime
        self.sessionFile = sessionFile
        unreadEventBytes = options.maximumUnreadEventBytes
        defaultACL = options.defaultACL
        connectTimeout = options.connectTimeout
        let tls = try options.tls?.load()
        self.tls = tls
        kerberos = options.credentials.first { $0.scheme == "kerberos" }.map(KerberosLogin.init)
        hasIdentity = Atomic(!options.credentials.isEmpty || tls?.context.certificate != nil)
        instruments = options.instruments
        dispatcher = options.instruments.map { instruments in
            EventDispatcher(on: runtime.executor) { instruments.happened($0) }
        }
        chroot = servers.chroot
        hasRequestTimeout = session.requestTimeoutMilliseconds != nil
        let machine = SessionMachine(session, servers: servers, seed: runtime.random())
        state = Mutex(DriverState(machine))
        side = LoopSide()
    }

    // MARK: What users ask

    var identity: SessionIdentity { state.withLock { $0.machine.identity } }
    var timeoutMilliseconds: Int32 { state.withLock { $0.machine.timeoutMilliseconds } }
    var lastZxidSeen: Zxid { state.withLock { $0.machine.lastZxidSeen } }

    package var validUntil: Instant { state.withLock { $0.machine.validUntil } }
    var sessionState: SessionState { state.withLock { SessionState($0.machine.status) } }

    /// Watchers and waiting calls; for tests.
    package var load: (watchers: Int, waiters: Int, registered: Int) {
        state.withLock { ($0.watches.count, $0.waiters.count + $0.pipelined.count, $0.machine.watcherCount) }
    }

    // MARK: Requests

    /// Submits a request, sends it and waits for what becomes of it.
    ///
    /// - Parameter failure: what is wrong with an answer that is no error by itself.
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

    /// The access control list of a node that is made with this one.
    func acl(_ given: [ACL]) -> [ACL] {
        guard given.isEmpty else { return given }
        return defaultACL ?? (hasIdentity.load(ordering: .relaxed) ? .creatorOnly : .open)
    }

    func removeWatches(_ removal: WatchRemoval, at full: NodePath, _ path: String) async -> RequestOutcome {
        await outcome("removeWatches", path) { (state, now) throws(RequestFailure) in
            try state.machine.removeWatches(removal, at: full, now: now)
        }
    }

    /// Submits a request that arms a one-shot watch. Without success the watch is empty and is dropped with its value.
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

    /// Submits a request that arms a persistent watch.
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

    /// See `SessionMachine.submitOptionalWatch`.
    func addOptionalWatch(_ path: String, at full: NodePath) async -> (RequestOutcome, PersistentWatch) {
        let events = EventQueue(limitBytes: unreadEventBytes)
        let id = addWatcher(.persistent(events))
        let outcome = await outcome("addWatch", path) { (state, now) throws(RequestFailure) in
            try state.machine.submitOptionalWatch(id, at: full, now: now)
        }
        return (outcome, PersistentWatch(path: path, driver: self, id: id, events: events))
    }

    /// See `SessionMachine.submitSharedExistenceWatch`.
    func addSharedExistenceWatch(_ path: String, at full: NodePath) async -> (RequestOutcome, Watch) {
        let (watch, id) = makeWatch(at: path)
        let outcome = await outcome("exists", path) { (state, now) throws(RequestFailure) in
            try state.machine.submitSharedExistenceWatch(id, at: full, now: now)
        }
        return (outcome, watch)
    }

    /// A one-shot watch that a request is going to arm.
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

    /// A watch has no reader any more.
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
        return await outcome(telling: instruments, attempted, path, failure: failure, submit: submit)
    }

    /// Apart, so that whoever has no instruments pays for nothing but the question.
    @inline(never)
    private func outcome(
        telling instruments: any ClientInstruments, _ attempted: String, _ path: String?,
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
        if hasRequestTimeout { runtime.submit { self.rearm() } }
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

    /// The calling task was cancelled: it waits no longer. What has been sent may still take effect.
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
