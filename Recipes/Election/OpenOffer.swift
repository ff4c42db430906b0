import ConclaveClient
import ConclaveCore
import Synchronization

/// The offer that one call of `handOver` may have made, and that must be withdrawn if the call throws.
final class OpenOffer: Sendable {
    private let path = Mutex<String?>(nil)
    /// The permanent error with which the servers have refused to delete the offer. The delete is not sent again.
    private let refusal = Mutex<ZooKeeperError?>(nil)

    /// Records the offer before it is sent. The call's earlier offers, if any, were rejected by the servers.
    func willMake(at path: String) { self.path.withLock { $0 = path } }

    /// Deletes the offer, and returns whether it existed.
    func delete(with client: ZooKeeperClient) async throws(ZooKeeperError) -> Bool {
        guard let path = path.withLock({ $0 }) else { return false }
        if let refusal = refusal.withLock({ $0 }) { throw refusal }
        do throws(ZooKeeperError) {
            try await client.delete(path)
            return true
        } catch {
            if error.code == .noNode { return false }
            if Self.isPermanent(error) { refusal.withLock { $0 = error } }
            throw error
        }
    }

    /// Returns when the offer is known to be gone. Later reads then show whether a candidate has accepted it.
    @Sendable
    func withdraw(with client: ZooKeeperClient) async throws(ZooKeeperError) {
        guard let path = path.withLock({ $0 }) else { return }
        do throws(ZooKeeperError) {
            _ = try await delete(with: client)
        } catch {
            // An ACL that forbids the delete has usually forbidden the offer too.
            guard Self.isPermanent(error), try await client.exists(path) == nil else { throw error }
        }
    }

    private static func isPermanent(_ error: ZooKeeperError) -> Bool {
        !error.isInterruption && !error.isOutcomeUnknown && !Cleaner.retries(after: error)
    }
}
