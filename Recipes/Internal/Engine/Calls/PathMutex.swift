import ConclaveClient
import ConclaveCore
import Synchronization

/// An async mutex for each pair of client (the *owner*) and path.
///
/// ZooKeeper deletes by name. If two tasks of one client both check that their session owns a node and then delete it,
/// the second delete could hit a new node that another client has created in between. Tasks of other clients fail the
/// ownership check, so only the tasks of one client need to be serialised.
final class PathMutex: Sendable {
    static let shared = PathMutex()

    private struct Key: Hashable {
        let owner: ObjectIdentifier
        let path: NodeName
    }

    /// The waiting tasks for each locked key. A key without an entry is unlocked.
    private let waiting = Mutex<[Key: [CheckedContinuation<Void, Never>]]>([:])

    /// Runs `work` once no other task of `owner` is working on `path`. The wait ignores cancellation, but it cannot
    /// outlast the session, because the work ahead of it consists of that session's requests.
    func run(
        at path: String, of owner: AnyObject, _ work: () async throws(ZooKeeperError) -> Void
    ) async throws(ZooKeeperError) {
        let key = Key(owner: ObjectIdentifier(owner), path: NodeName(path))
        await withCheckedContinuation { (turn: CheckedContinuation<Void, Never>) in
            let isFree = waiting.withLock { waiting in
                guard waiting[key] != nil else {
                    waiting[key] = []
                    return true
                }
                waiting[key]?.append(turn)
                return false
            }
            if isFree { turn.resume() }
        }
        defer { pass(key) }
        try await work()
    }

    private func pass(_ key: Key) {
        waiting.withLock { waiting -> CheckedContinuation<Void, Never>? in
            if waiting[key]?.isEmpty == true { waiting[key] = nil }
            return waiting[key]?.removeFirst()
        }?.resume()
    }
}
