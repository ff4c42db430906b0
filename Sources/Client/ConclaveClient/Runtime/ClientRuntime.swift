import ConclaveCore
import ConclaveSession
import ConclaveSystem

/// What one session runs on: clocks, chance, tasks, a loop and a network. The system's, or a simulator's.
///
/// Nothing else of the client, and nothing of the recipes, asks for the time, sleeps, draws numbers or starts a task that
/// outlives its caller. So all of it runs in the simulator as it ships; `Tests/Rules/TidyTests` keeps it so.
package protocol ClientRuntime: AnyObject, Sendable {
    // MARK: On any thread

    /// A clock that only goes forward, also while the machine sleeps.
    var now: Instant { get }
    /// The clock of pings and of the hold window, and of the moments on the loop. The same as ``now``, unless a test skips time
    /// in which the session would have been kept alive.
    var sessionNow: Instant { get }
    /// The time of day, which may be set.
    var wallTime: WallTime { get }
    func random() -> UInt64
    /// Returns when the clock has come to a moment; throws only if the task is cancelled before.
    func sleep(until moment: Instant) async throws(CancellationError)
    /// Where tasks run that outlive their caller; `nil` for the system's threads. Others inherit it.
    var executor: (any TaskExecutor)? { get }
    /// Runs something on the loop, in the order of the calls.
    func submit(_ work: @escaping @Sendable () -> Void)

    // MARK: On the loop

    /// The time when the loop last looked.
    var turn: Instant { get }
    /// Finds the addresses of a host; ``SessionDriver/resolved(_:addresses:)`` or
    /// ``SessionDriver/resolutionFailed(_:reason:)`` follows.
    func resolve(_ attempt: UInt32, _ host: HostAddress, for driver: SessionDriver)
    /// Connects to one of the addresses found; ``SessionDriver/opened(_:_:)`` or ``SessionDriver/lost(_:_:)`` follows.
    func connect(_ link: UInt32, address: Int, for driver: SessionDriver)
    /// Ends a connection, or the attempt to get it.
    func disconnect(_ link: UInt32)
    /// Asks a host whether it has a quorum; ``SessionDriver/probed(_:hasQuorum:)`` follows.
    func probe(_ host: HostAddress, for driver: SessionDriver)
    /// See ``SessionAction/check(id:_:)``; ``SessionDriver/checked(_:)`` follows if there is an answer.
    func check(_ id: UInt32, _ host: HostAddress?, for driver: SessionDriver)
    /// Has ``SessionDriver/becameWritable()`` called when the connection takes bytes again.
    func awaitWritable()
    /// Has ``SessionDriver/timerFired()`` called at a moment, or earlier if an earlier call has asked for that.
    func wake(_ driver: SessionDriver, at moment: Instant)
    /// The session is over: there is nothing more to wait for.
    func stop()
}

/// An open connection, to which any thread may send.
package protocol ClientConnection: AnyObject, Sendable {
    /// Takes as many bytes as there is room for.
    func send(_ bytes: [UInt8], from offset: Int) -> TransferResult
}

extension ClientRuntime {
    package var sessionNow: Instant { now }

    package func sleep(for duration: Duration) async throws(CancellationError) {
        try await sleep(until: now.advanced(by: duration))
    }
}

/// The chance of a runtime, as the standard library wants it.
package struct RuntimeRandom: RandomNumberGenerator {
    private let runtime: any ClientRuntime

    package init(_ runtime: any ClientRuntime) { self.runtime = runtime }

    package func next() -> UInt64 { runtime.random() }
}
