import ConclaveClient
import Recipes

/// The ways in which a program's call can wait for a lock or a lease.
enum WaitingRecipe: CaseIterable {
    case lock, firstCome, multi, reader, writerBehindReaders, semaphore

    /// The recipes that serve one call after the other, in order of arrival.
    static let ordered: [Self] = [.lock, .multi, .writerBehindReaders, .semaphore]

    /// Returns grants behind which ``acquire(at:with:timeout:)`` has to wait.
    func hold(at path: String, with client: ZooKeeperClient) async throws -> [LockGrant] {
        let shared = ReadWriteLock(client, at: path)
        return switch self {
        case .reader: [try await shared.acquireWrite()]
        case .writerBehindReaders: [try await shared.acquireRead(), try await shared.acquireRead()]
        case .lock, .firstCome, .multi, .semaphore: [try await acquire(at: path, with: client, timeout: nil)]
        }
    }

    func acquire(at path: String, with client: any SessionSource, timeout: Duration?) async throws -> LockGrant {
        switch self {
        case .lock: try await DistributedLock(client, at: path).acquire(timeout: timeout)
        case .firstCome: try await DistributedLock(client, at: path, order: .firstCome).acquire(timeout: timeout)
        case .multi: try await MultiLock(client, at: [path + "/a", path + "/b"]).acquire(timeout: timeout)
        case .reader: try await ReadWriteLock(client, at: path).acquireRead(timeout: timeout)
        case .writerBehindReaders: try await ReadWriteLock(client, at: path).acquireWrite(timeout: timeout)
        case .semaphore: try await DistributedSemaphore(client, at: path, limit: 1).acquire(timeout: timeout)
        }
    }
}
