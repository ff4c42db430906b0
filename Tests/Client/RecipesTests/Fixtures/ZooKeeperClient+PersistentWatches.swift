import ConclaveClient
import ConclaveCore

extension ZooKeeperClient {
    /// Apache's `WatchManagerOptimized` has none. Long queues must work there too, but they cost more.
    func hasPersistentWatches(near path: String) async throws -> Bool {
        do {
            _ = try await watch(path + "-probe", recursive: true)
            return true
        } catch {
            guard error.code == .marshallingError else { throw error }
            return false
        }
    }
}
