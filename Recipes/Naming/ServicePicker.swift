import ConclaveClient
import ConclaveCore
import Synchronization

/// Picks one of the enabled instances of a service for each use.
///
/// ```swift
/// let picker = ServicePicker(orders, .roundRobin)
/// try await picker.withInstance { instance in try await call(instance.address, instance.port) }
/// ```
///
/// Sends no requests: it chooses among the instances that the directory has now. After a failed use an instance is
/// skipped for a while, if there are others.
///
/// - **Source**: Curator's `ServiceProvider` with its strategies and down-instance policy.
public final class ServicePicker<Metadata: Codable & Sendable>: Sendable {
    private let directory: Services<Metadata>.Directory
    private let order: Mutex<PickOrder>
    private let penalty: Duration

    /// Creates a picker, which tracks uses and failures independently of other pickers.
    ///
    /// - Parameters:
    ///   - directory: the instances to choose from.
    ///   - strategy: how to choose.
    ///   - penalty: how long an instance is skipped after a failed use; zero never skips it.
    public init(
        _ directory: Services<Metadata>.Directory, _ strategy: PickStrategy = .roundRobin,
        penalty: Duration = .seconds(5)
    ) {
        self.directory = directory
        self.penalty = penalty
        order = Mutex(PickOrder(strategy))
    }

    /// The next instance; `nil` if there is none that is enabled.
    public func pick() -> ServiceInstance<Metadata>? { pick(counting: false) }

    /// Runs the body with the next instance, which counts as in use until the body ends.
    ///
    /// - Throws: `noNode` if no instance is enabled, or the body's error. If the body throws and the task was not
    ///   cancelled, the instance is skipped for a while.
    public func withInstance<R>(_ body: (ServiceInstance<Metadata>) async throws -> R) async throws -> R {
        guard let instance = pick(counting: true) else {
            throw ZooKeeperError(.noNode, message: "there is no enabled instance of the service")
        }
        defer { order.withLock { $0.end(NodeName(instance.id)) } }
        do {
            return try await body(instance)
        } catch {
            if !Task.isCancelled { avoid(instance.id, for: penalty) }
            throw error
        }
    }

    /// Skips an instance for a while, if there are others.
    public func avoid(_ id: String, for duration: Duration) {
        guard duration > .zero else { return }
        let end = directory.runtime.continuousNow.advanced(by: duration)
        order.withLock { $0.avoid(NodeName(id), until: end) }
    }

    private func pick(counting: Bool) -> ServiceInstance<Metadata>? {
        let now = directory.runtime.continuousNow
        return directory.withIndex { index in
            order.withLock { order in
                var generator = RuntimeRandom(directory.runtime)
                let ids = index.enabled.keys.lazy.map { $0.id }
                guard let place = order.pick(from: ids, now: now, using: &generator) else { return nil }
                if counting { order.begin(ids[place]) }
                return index.enabled.values[place]
            }
        }
    }
}
