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
    /// The pending cleanups of one session, and the calls that wait for them.
    fileprivate final class Table: SessionLocal {
        struct Entry {
            var count = 0
            /// Fires when no cleanup is pending. It is `nil` while that is so.
            var end: OneShot<Void>?
            /// The signal that begins each turn and the number of calls that have it. The oldest has begun.
            var turns: [Int: (begin: OneShot<Void>, calls: Int)] = [:]
            /// The number of the newest turn of readers.
            var shared: Int?
            var oldest = 0
            var next = 0
        }

        let paths = Mutex<[NodeName: Entry]>([:])
        /// Is held while a call takes its turns, so that two multi-locks have the same order at all their paths.
        let arrival = Mutex(())

        /// Changes the entry of a path, and fires the signal that `change` returns. An entry exists only while it is
        /// in use.
        func update(_ path: NodeName, _ change: (inout Entry) -> OneShot<Void>?) {
            paths.withLock { paths in
                var entry = paths.removeValue(forKey: path) ?? Entry()
                defer { if entry.count > 0 || !entry.turns.isEmpty { paths[path] = entry } }
                return change(&entry)
            }?.fire(())
        }
    }

    /// A call's place among the calls that wait for a cleanup. The next call continues when this object is released.
    /// Tasks that were all woken at once would send their requests in any order.
    ///
    /// Consecutive readers share a turn, because their order does not matter. Each turn waits for the scheduler once,
    /// so on busy processors single turns would pass more slowly than readers arrive, and their line would never end.
    final class Turn {
        private let table: Table
        private let path: NodeName
        private var number = 0
        fileprivate var begin: OneShot<Void>?

        fileprivate init(at path: NodeName, in table: Table, isShared: Bool) {
            (self.table, self.path) = (table, path)
            table.update(path) { entry in
                if !isShared || entry.shared != entry.next - 1 || entry.turns[entry.next - 1] == nil {
                    entry.turns[entry.next] = (OneShot(), 0)
                    if isShared { entry.shared = entry.next }
                    entry.next += 1
                }
                number = entry.next - 1
                entry.turns[number]?.calls += 1
                begin = entry.turns[number]?.begin
                return entry.turns[entry.oldest]?.begin
            }
        }

        deinit {
            table.update(path) { entry in
                entry.turns[number]?.calls -= 1
                if entry.turns[number]?.calls == 0 { entry.turns[number] = nil }
                while entry.oldest < entry.next, entry.turns[entry.oldest] == nil { entry.oldest += 1 }
                return entry.turns[entry.oldest]?.begin
            }
        }
    }

    private let table: Table
    private let path: NodeName

    fileprivate init(at path: NodeName, in table: Table) {
        (self.table, self.path) = (table, path)
        table.update(path) { entry in
            (entry.count, entry.end) = (entry.count + 1, entry.end ?? OneShot())
            return nil
        }
    }

    deinit {
        table.update(path) { entry in
            entry.count -= 1
            return entry.count == 0 ? entry.end.take() : nil
        }
    }
}

extension ZooKeeperClient {
    /// Starts removing what an abandoned call has left at `path`; see ``PendingCleanup``.
    ///
    /// - Parameter action: describes work on persistent nodes, for which closing the client waits.
    /// - Returns: a task that ends after the first attempt, or at once if there is no connection.
    @discardableResult
    func cleanUp(at path: String, to action: String? = nil, _ work: @escaping Cleaner.Work) -> Task<Void, Never> {
        let pending = PendingCleanup(at: NodeName(path), in: locals[PendingCleanup.Table.self])
        // The cleaner releases the closure once the work is done or the session is over.
        let marked: Cleaner.Work = { client throws(ZooKeeperError) in
            defer { withExtendedLifetime(pending) {} }
            try await work(client)
        }
        return cleaner.run(marked, for: action.map { repairs.begin($0, at: path).repair })
    }

    /// Waits until the session may add a node at `path`. A timeout or a cancellation ends the wait.
    func awaitCleanup(at path: String) async throws(ZooKeeperError) {
        let end = locals[PendingCleanup.Table.self].paths.withLock { $0[NodeName(path)]?.end }
        do { try await end?.wait() } catch { throw ZooKeeperError(.cancelled) }
    }

    /// Works like ``awaitCleanup(at:)`` at each path, and also waits until the earlier callers have released their turns.
    ///
    /// - Returns: the caller's turns, which it must release as soon as it has sent its create. There are none if no call
    ///   waits.
    func awaitTurns(
        at paths: some Collection<String>, isShared: Bool = false
    ) async throws(ZooKeeperError) -> [PendingCleanup.Turn] {
        let table = locals[PendingCleanup.Table.self]
        let ends = table.paths.withLock { entries in paths.compactMap { entries[NodeName($0)].map(\.end) } }
        var turns: [PendingCleanup.Turn] = []
        if !ends.isEmpty {
            table.arrival.withLock { _ in
                for path in paths { turns.append(.init(at: NodeName(path), in: table, isShared: isShared)) }
            }
        }
        do {
            for turn in turns { try await turn.begin?.wait() }
            // Cleanups that have begun after these signals do not count. Otherwise each call that is about to time out
            // would hold back the calls behind it until they are about to time out too.
            for end in ends { try await end?.wait() }
            // A cancelled create has an unknown outcome, and so would need a cleanup of its own.
            try Task.checkCancellation()
        } catch {
            throw ZooKeeperError(.cancelled)
        }
        return turns
    }
}
