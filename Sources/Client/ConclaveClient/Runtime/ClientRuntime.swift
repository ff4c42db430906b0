import ConclaveCore
import ConclaveSession
import ConclaveSystem

/// The environment of one session: clocks, randomness, tasks, an event loop and a network, either real or simulated.
///
/// The client and the recipes use only this protocol to read the time, sleep, draw random numbers or choose where a
/// detached task runs. The simulator can therefore run the shipped code unchanged. `Tests/Rules/TidyTests` enforces
/// this rule.
package protocol ClientRuntime: AnyObject, Sendable {
    // MARK: On any thread

    /// The current time on a monotonic clock that keeps running while the host is suspended.
    var now: Instant { get }
    /// The current time for pings, session expiry and event loop timers. It equals ``now``, except that it leaves out
    /// time which a test has skipped while the session would have been kept alive.
    var sessionNow: Instant { get }
    /// The current time on the clock whose instants the public API takes and returns. The default is the real one.
    var continuousNow: ContinuousClock.Instant { get }
    /// The wall-clock time, which can jump when the system clock is set.
    var wallTime: WallTime { get }
    func random() -> UInt64
    /// Sleeps until ``now`` reaches `moment`, a time that the library has chosen for its own purposes. Throws only if
    /// the task is cancelled first.
    func sleep(until moment: Instant) async throws(CancellationError)
    /// Sleeps until a time that the program has asked for, such as a timeout or a due time. A test's clock counts these
    /// waits, except during ``Upkeep``. The default implementation calls ``sleep(until:)``.
    func wait(until moment: Instant) async throws(CancellationError)
    /// Calls `action` on any thread when ``now`` reaches `moment`. An alarm counts like ``wait(until:)``. The default
    /// implementation sleeps in a task.
    func alarm(at moment: Instant, _ action: @escaping @Sendable () -> Void) -> Alarm
    /// The executor for detached tasks, or `nil` for Swift's default executor. Child tasks inherit it.
    var executor: (any TaskExecutor)? { get }
    /// What the nodes of locks, leases and claims say about their owner if the caller gives no identity. The default is
    /// the host name and the process id.
    var processIdentity: String { get }
    /// Whether locks use their optimisations. Only the simulator turns them off, to check the plain algorithm.
    var usesLockShortcuts: Bool { get }
    /// Where warnings go if the client has no instruments. The default is `nil`, which keeps simulations and tests
    /// silent.
    var warningLog: WarningLog? { get }
    /// Schedules `work` on the event loop. Work runs in the order of submission.
    func submit(_ work: @escaping @Sendable () -> Void)
    /// Returns a new runtime with the same clock and network, on which a session that no server has ended can be
    /// closed. The default is `nil`, which leaves such a session to expire.
    func runtimeForClosing() -> (any ClientRuntime)?

    // MARK: On the loop

    /// The time that the event loop has cached for its current iteration.
    var turn: Instant { get }
    /// Resolves a host name, then calls ``SessionDriver/resolved(_:addresses:)`` or
    /// ``SessionDriver/resolutionFailed(_:reason:)``.
    func resolve(_ attempt: UInt32, _ host: HostAddress, for driver: SessionDriver)
    /// Connects to the resolved address with this index, then calls ``SessionDriver/opened(_:_:)`` or
    /// ``SessionDriver/lost(_:_:)``.
    func connect(_ link: UInt32, address: Int, for driver: SessionDriver)
    /// Closes a connection, or cancels the attempt to open it.
    func disconnect(_ link: UInt32)
    /// Asks a host whether it has a quorum, then calls ``SessionDriver/probed(_:hasQuorum:)``.
    func probe(_ host: HostAddress, for driver: SessionDriver)
    /// Checks whether a server is responsive, and calls ``SessionDriver/checked(_:)`` if it is; see
    /// ``SessionAction/check(id:_:)``.
    func check(_ id: UInt32, _ host: HostAddress?, for driver: SessionDriver)
    /// Arranges a call of ``SessionDriver/becameWritable()`` when the connection accepts more bytes.
    func awaitWritable()
    /// Arranges a call of ``SessionDriver/timerFired()`` at `moment`, unless an earlier call is already scheduled.
    func wake(_ driver: SessionDriver, at moment: Instant)
    /// Cancels all timers and probes, because the session has ended.
    func stop()
}

/// An open connection, to which any thread may send.
package protocol ClientConnection: AnyObject, Sendable {
    /// Writes as many bytes from `offset` onwards as the connection accepts without blocking.
    func send(_ bytes: [UInt8], from offset: Int) -> TransferResult
}

extension ClientRuntime {
    package var processIdentity: String { ProcessEnvironment.identity }

    package var usesLockShortcuts: Bool { true }

    package var warningLog: WarningLog? { nil }

    package func runtimeForClosing() -> (any ClientRuntime)? { nil }

    package var sessionNow: Instant { now }

    package var continuousNow: ContinuousClock.Instant { .now }

    package func wait(until moment: Instant) async throws(CancellationError) { try await sleep(until: moment) }

    package func alarm(at moment: Instant, _ action: @escaping @Sendable () -> Void) -> Alarm {
        let task = Task.detached(executorPreference: executor) {
            // The sleep throws only when the alarm is cancelled.
            if (try? await self.sleep(until: moment)) != nil { action() }
        }
        return Alarm { task.cancel() }
    }

    /// Starts a task that inherits the caller's task-local values. Waking another thread takes longer than sending a
    /// request, so the task runs on this thread until it first suspends, where Swift allows that.
    package func startImmediately<R: Sendable>(_ work: @escaping @Sendable () async -> R) -> Task<R, Never> {
        if #available(macOS 26, *) {
            Task.immediate(executorPreference: executor) { await work() }
        } else {
            Task(executorPreference: executor) { await work() }
        }
    }

    package func sleep(for duration: Duration) async throws(CancellationError) {
        try await sleep(until: now.advanced(by: duration))
    }

    package func wait(for duration: Duration) async throws(CancellationError) {
        try await wait(until: now.advanced(by: duration))
    }
}

/// Adapts a runtime's source of randomness to the standard library's `RandomNumberGenerator`.
package struct RuntimeRandom: RandomNumberGenerator {
    private let runtime: any ClientRuntime

    package init(_ runtime: any ClientRuntime) { self.runtime = runtime }

    package func next() -> UInt64 { runtime.random() }
}
