import ConclaveClient
import ConclaveCore
import Synchronization

/// By when an attempt must have got what it wants.
struct Deadline: Sendable {
    fileprivate enum End: Sendable {
        case never
        case at(Instant, on: any ClientRuntime)
        /// When this client has no connection: a try does not wait for one.
        case disconnection(of: ZooKeeperClient, path: String)
    }

    private let end: End
    /// Whether the caller has said how long to wait, if only "without a limit". Others do not outlast an outage.
    let isAsked: Bool
    /// Whether the timeout was zero: the call tries once, and its requests are not cut short.
    let isImmediate: Bool

    /// For calls that take no timeout.
    static let never = Deadline()

    private init() { (end, isAsked, isImmediate) = (.never, false, false) }

    /// - Parameter timeout: `nil` for never.
    init(after timeout: Duration?, on runtime: any ClientRuntime) {
        end = timeout.map { .at(runtime.now.advanced(by: $0), on: runtime) } ?? .never
        isAsked = true
        isImmediate = timeout.map { $0 <= .zero } ?? false
    }

    /// For a try: it ends with `connectionLoss` when there is no connection.
    ///
    /// - Parameter path: of the recipe, for the error.
    init(whileConnected client: ZooKeeperClient, path: String) {
        (end, isAsked, isImmediate) = (.disconnection(of: client, path: path), false, false)
    }

    /// Runs an attempt and cancels it when the deadline passes; the attempt learns from the flag why it was cancelled.
    ///
    /// A result that was ready in spite of the cancellation counts, so nothing that was got is thrown away.
    func limit<R: Sendable>(
        _ attempt: @escaping @Sendable (Expiry) async throws(ZooKeeperError) -> R
    ) async throws(ZooKeeperError) -> R {
        let expiry = Expiry()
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
            throw ZooKeeperError.noConnectionForTry(at: path)
        }
        return try result.get()
    }
}

extension Deadline.End {
    /// Waits for it; `false` if the task was cancelled first, because the attempt has ended.
    fileprivate func comes() async -> Bool {
        // Both throw only when cancelled.
        switch self {
        case .never: return false
        case .at(let moment, let runtime):
            return (try? await runtime.sleep(until: moment)) != nil
        case .disconnection(let client, _):
            return (try? await client.untilDisconnected()) != nil
        }
    }
}

/// Whether the deadline has passed, for the attempt that it cancels.
final class Expiry: Sendable {
    private let flag = Atomic(false)

    var isSet: Bool { flag.load(ordering: .acquiring) }

    func set() { flag.store(true, ordering: .releasing) }
}
