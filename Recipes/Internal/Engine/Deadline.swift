import ConclaveClient
import ConclaveCore
import Synchronization

/// The point at which an attempt stops waiting and is cancelled.
struct Deadline: Sendable {
    fileprivate enum End: Sendable {
        case never
        case at(Instant, on: any ClientRuntime)
        /// The deadline passes as soon as the client has no connection. Non-blocking attempts use this.
        case disconnection(of: ZooKeeperClient, path: String)
    }

    private let end: End
    /// Whether the call takes a timeout, even if that is `nil`. Only such calls wait out an outage for a new session.
    let isAsked: Bool
    /// Whether the timeout was zero: the call tries once, and its requests are not cut short.
    let isImmediate: Bool
    /// The call's timeout, or zero if it has none.
    private var timeout = Duration.zero

    /// The deadline of calls that have no timeout parameter.
    static let never = Deadline()

    private init() { (end, isAsked, isImmediate) = (.never, false, false) }

    /// - Parameter timeout: the time from now, or `nil` for no limit.
    init(after timeout: Duration?, on runtime: any ClientRuntime) {
        end = timeout.map { .at(runtime.now.advanced(by: $0), on: runtime) } ?? .never
        isAsked = true
        isImmediate = timeout.map { $0 <= .zero } ?? false
        self.timeout = timeout ?? .zero
    }

    /// Creates the deadline of a non-blocking attempt, which fails with `connectionLoss` when there is no connection.
    ///
    /// - Parameter path: the recipe's path, which the error names.
    init(whileConnected client: ZooKeeperClient, path: String) {
        (end, isAsked, isImmediate) = (.disconnection(of: client, path: path), false, false)
    }

    /// Runs an attempt and cancels it when the deadline passes. The `Expiry` tells the attempt whether a cancellation
    /// came from the deadline.
    ///
    /// If the attempt succeeds despite the cancellation, its result is returned, so an acquired lock is never leaked.
    func limit<R: Sendable>(
        _ attempt: @escaping @Sendable (Expiry) async throws(ZooKeeperError) -> R
    ) async throws(ZooKeeperError) -> R {
        let expiry = Expiry(timeout: timeout)
        let end = end
        switch end {
        case .never: return try await attempt(expiry)
        case .at: break
        case .disconnection(let client, let path):
            if client.lacksConnection { throw ZooKeeperError.noConnectionForTry(at: path) }
        }
        let result = await withTaskGroup(
            of: Result<R, ZooKeeperError>?.self, returning: Result<R, ZooKeeperError>.self
        ) { group in
            group.addTask {
                do throws(ZooKeeperError) {
                    return .success(try await attempt(expiry))
                } catch {
                    return .failure(error)
                }
            }
            group.addTask {
                if await end.comes() { expiry.set() }
                return nil
            }
            var result: Result<R, ZooKeeperError>?
            while let step = await group.next() {
                if let step { result = step }
                group.cancelAll()
            }
            guard let result else { preconditionFailure("the attempt's task ended without a result") }
            return result
        }
        if expiry.isSet, case .disconnection(_, let path) = end, case .failure(let error) = result,
            error.code == .deadlineExceeded
        {
            throw ZooKeeperError.noConnectionForTry(at: path).afterWrite(if: error.mayHaveWritten)
        }
        return try result.get()
    }
}

extension Deadline.End {
    /// Waits until the deadline passes. Returns `false` if the task is cancelled first, because the attempt has ended.
    fileprivate func comes() async -> Bool {
        // Both waits throw only when the task is cancelled.
        switch self {
        case .never: return false
        case .at(let moment, let runtime):
            return (try? await runtime.sleep(until: moment)) != nil
        case .disconnection(let client, _):
            return (try? await client.untilDisconnected()) != nil
        }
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
