import ConclaveClient
import ConclaveCore
import Synchronization

/// The point at which an attempt stops waiting and is cancelled.
struct Deadline: Sendable {
    fileprivate enum End: Sendable {
        /// The call has no timeout parameter.
        case never
        /// The call's timeout is `nil`.
        case unlimited
        case at(Instant, after: Duration, on: any ClientRuntime)
        /// The deadline passes as soon as the client has no connection. Non-blocking attempts use this.
        case disconnection(of: ZooKeeperClient, path: String)
    }

    private let end: End

    /// The deadline of calls that have no timeout parameter.
    static let never = Deadline()

    private init() { end = .never }

    /// - Parameter timeout: the time from now, or `nil` for no limit.
    init(after timeout: Duration?, on runtime: any ClientRuntime) {
        end = timeout.map { .at(runtime.now.advanced(by: $0), after: $0, on: runtime) } ?? .unlimited
    }

    /// Creates the deadline of a non-blocking attempt, which fails with `connectionLoss` when there is no connection.
    ///
    /// - Parameter path: the recipe's path, which the error names.
    init(whileConnected client: ZooKeeperClient, path: String) {
        end = .disconnection(of: client, path: path)
    }

    /// Whether the call takes a timeout, even if that is `nil`. Only such calls wait out an outage for a new session.
    var isAsked: Bool {
        switch end {
        case .unlimited, .at: true
        case .never, .disconnection: false
        }
    }

    /// Whether the timeout was zero: the call tries once, and its requests are not cut short.
    var isImmediate: Bool { timeout.map { $0 <= .zero } ?? false }

    var timeout: Duration? { if case .at(_, let timeout, _) = end { timeout } else { nil } }

    /// Runs an attempt and cancels it when the deadline passes. The `Expiry` tells the attempt whether a cancellation
    /// came from the deadline.
    ///
    /// If the attempt succeeds despite the cancellation, its result is returned, so an acquired lock is never leaked.
    func limit<R: Sendable>(
        _ attempt: @escaping @Sendable (Expiry) async throws(ZooKeeperError) -> R
    ) async throws(ZooKeeperError) -> R {
        let expiry = Expiry(timeout: timeout ?? .zero)
        switch end {
        case .never, .unlimited: return try await attempt(expiry)
        case .at(let moment, _, let runtime):
            return try await Self.run(attempt, expiry, on: runtime) { runtime.alarm(at: moment, $0) }.get()
        case .disconnection(let client, let path):
            if client.lacksConnection { throw ZooKeeperError.noConnectionForTry(at: path) }
            let result = await Self.run(attempt, expiry, on: client.runtime, until: client.alarmAtDisconnection)
            if expiry.isSet, case .failure(let error) = result, error.code == .deadlineExceeded {
                throw ZooKeeperError.noConnectionForTry(at: path).afterWrite(if: error.mayHaveWritten)
            }
            return try result.get()
        }
    }

    /// Runs the attempt in a task of its own, which either the alarm or the caller's cancellation cancels. That is half
    /// the cost of a task group with a second task that sleeps, and overload multiplies the cost of a timeout.
    private static func run<R: Sendable>(
        _ attempt: @escaping @Sendable (Expiry) async throws(ZooKeeperError) -> R, _ expiry: Expiry,
        on runtime: any ClientRuntime, until setAlarm: (@escaping @Sendable () -> Void) -> Alarm
    ) async -> Result<R, ZooKeeperError> {
        let work: @Sendable () async -> Result<R, ZooKeeperError> = {
            do throws(ZooKeeperError) {
                return .success(try await attempt(expiry))
            } catch {
                return .failure(error)
            }
        }
        // A new task would send its first request before the cancellation reached it.
        if Task.isCancelled { return await work() }
        let task = runtime.startImmediately(work)
        let alarm = setAlarm {
            expiry.set()
            task.cancel()
        }
        defer { alarm.cancel() }
        return await withTaskCancellationHandler {
            await task.value
        } onCancel: {
            task.cancel()
        }
    }
}

extension ZooKeeperClient {
    /// Calls `action` as soon as the client has no connection.
    fileprivate func alarmAtDisconnection(_ action: @escaping @Sendable () -> Void) -> Alarm {
        let task = Task.detached(executorPreference: runtime.executor) {
            // The wait throws only when the alarm is cancelled.
            if (try? await self.untilDisconnected()) != nil { action() }
        }
        return Alarm { task.cancel() }
    }
}

/// A flag that tells a cancelled attempt whether its deadline has passed.
final class Expiry: Sendable {
    private let flag = Atomic(false)
    private let timeout: Duration

    init(timeout: Duration) { self.timeout = timeout }

    var isSet: Bool { flag.load(ordering: .acquiring) }

    func set() { flag.store(true, ordering: .releasing) }

    /// Returns the error of an attempt that was cancelled: a timeout if the deadline has passed, otherwise `cancelled`.
    ///
    /// - Parameter message: replaces the standard explanation of a timeout.
    func error(at path: String, on sessions: any SessionSource, _ message: String? = nil) -> ZooKeeperError {
        isSet ? .timeout(at: path, message, after: (sessions.session, timeout)) : ZooKeeperError(.cancelled, path: path)
    }
}
