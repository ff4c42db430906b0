import ConclaveClient
public import ConclaveCore
import ConclaveSystem
import Synchronization

/// The registration of one service instance.
///
/// It ends when you call ``release()``, when its session is over, when another session takes its id, or when its last
/// reference is dropped, which releases it in the background.
public final class ServiceRegistration<Metadata: Codable & Sendable>: Sendable {
    /// Why a registration has ended.
    public enum Ending: Equatable, Sendable {
        /// The registration was released or dropped.
        case released
        /// Another session has registered the same id.
        case replaced
        /// The servers have rejected a request, or the session is over. In the latter case, registering again needs a
        /// new session.
        case failed(ZooKeeperError)
    }

    /// The path of the instance's node.
    public let path: String
    private let keeper: KeptNode
    private let current: Mutex<ServiceInstance<Metadata>>

    init(_ instance: ServiceInstance<Metadata>, _ keeper: KeptNode) {
        (path, self.keeper) = (keeper.path, keeper)
        current = Mutex(instance)
    }

    deinit { keeper.remove() }

    /// The instance as it was registered or last changed.
    public var instance: ServiceInstance<Metadata> { current.withLock { $0 } }

    /// Whether the instance is still registered, as far as this client knows.
    public var isRegistered: Bool { keeper.isKept }

    /// Waits until the registration ends, and returns the reason. Throws if the waiting task is cancelled.
    public func ended() async throws(CancellationError) -> Ending {
        try await keeper.ending.wait().map { $0.code == .nodeExists ? .replaced : .failed($0) } ?? .released
    }

    /// Changes the registered description, for example to clear ``ServiceInstance/isEnabled`` before a shutdown.
    ///
    /// - Parameter change: edits the instance. Changes to the service name and the id are ignored.
    /// - Throws: the error from encoding the metadata or from a request; after `connectionLoss` the outcome is unknown.
    ///   `noNode` if the registration has ended, or if its node is being recreated, in which case the new node gets the
    ///   changed description.
    /// - Cost: two requests.
    public func update(_ change: @Sendable (inout ServiceInstance<Metadata>) -> Void) async throws {
        try current.withLock { instance in
            var changed = instance
            change(&changed)
            (changed.service, changed.id) = (instance.service, instance.id)
            keeper.payload = try changed.configurationBytes()
            instance = changed
        }
        let client = keeper.client
        var backoff = ConflictBackoff(on: client.runtime)
        while isRegistered, let stat = try await client.exists(path), stat.ephemeralOwner == client.sessionID {
            backoff.willWrite(with: client)
            do throws(ZooKeeperError) {
                try await client.setData(at: path, to: keeper.payload, version: stat.version)
                return
            } catch {
                // Another update, or the task that recreates the node, may have written since the check.
                guard error.code == .badVersion else { throw error }
                await backoff.conflicted()
            }
        }
        throw ZooKeeperError(.noNode, path: path, message: "the instance is not currently registered")
    }

    /// Ends the registration and waits until the node is deleted. If the connection is lost first, returns and deletes
    /// the node in the background.
    ///
    /// - Cost: three requests, because the node is deleted only after checking that this session owns it.
    public func release() async { await keeper.release() }
}
