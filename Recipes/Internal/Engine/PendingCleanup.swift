import ConclaveClient
import ConclaveCore
import ConclaveSystem
import Synchronization

/// Marks, for as long as this object exists, that a session is cleaning up after an abandoned call at a path.
///
/// **The session adds no node at that path meanwhile.** Otherwise a caller that tries again at once could count its old
/// node as a member, queue behind it, or lose its new node to the old cleanup. On a slow server, abandoned nodes would
/// also pile up faster than they are deleted.
final class PendingCleanup: Sendable {
    /// The pending cleanups of one session.
    final class Table: Sendable {
        fileprivate let paths = Mutex<[NodeName: (count: Int, end: OneShot<Void>)]>([:])

        /// Returns a signal that fires when no cleanup is pending at `path`, or `nil` if that is so now.
        func end(at path: NodeName) -> OneShot<Void>? { paths.withLock { $0[path]?.end } }
    }

    private let table: Table
    private let path: NodeName

    init(at path: NodeName, in table: Table) {
        (self.table, self.path) = (table, path)
        table.paths.withLock { $0[path, default: (0, OneShot())].count += 1 }
    }

    deinit {
        table.paths.withLock { paths in
            paths[path]?.count -= 1
            return paths[path]?.count == 0 ? paths.removeValue(forKey: path)?.end : nil
        }?.fire(())
    }
}

extension ZooKeeperClient {
    /// Starts removing what an abandoned call has left at `path`; see ``PendingCleanup``.
    ///
    /// - Parameter action: describes work on persistent nodes, for which closing the client waits.
    /// - Returns: a task that ends after the first attempt, or at once if there is no connection.
    @discardableResult
    func cleanUp(at path: String, to action: String? = nil, _ work: @escaping Cleaner.Work) -> Task<Void, Never> {
        let pending = PendingCleanup(at: NodeName(path), in: locals[AdmissionGates.self].cleanups)
        // The cleaner releases the closure once the work is done or the session is over.
        let marked: Cleaner.Work = { client throws(ZooKeeperError) in
            defer { withExtendedLifetime(pending) {} }
            try await work(client)
        }
        return cleaner.run(marked, for: action.map { repairs.begin($0, at: path).repair })
    }

    /// Waits until the session may add a node at `path`. A timeout or a cancellation ends the wait.
    func awaitCleanup(at path: String) async throws(ZooKeeperError) {
        let end = locals[AdmissionGates.self].cleanups.end(at: NodeName(path))
        do { try await end?.wait() } catch { throw ZooKeeperError(.cancelled) }
    }
}
