import ConclaveClient
import ConclaveCore
import Synchronization

/// One contender's thread-safe handle to the ``LocalLine`` of its session and lock. The contender leaves the line when
/// the handle is deallocated, if it has not left earlier.
final class LocalWaiter: Sendable {
    /// A ``LocalLine`` behind a mutex, with each waiter's wake-up callback and watch. It lives while a contender uses
    /// it.
    final class SharedLine: Sendable {
        fileprivate struct State {
            var line = LocalLine()
            var waiters: [LocalLine.WaiterID: Registration] = [:]
            var lastID: LocalLine.WaiterID = 0
        }

        /// The lines of one session, by the path of the lock.
        private final class Table: SessionLocal {
            struct Entry { weak var shared: SharedLine? }
            let byPath = Mutex<[NodeName: Entry]>([:])
        }

        fileprivate let state = Mutex(State())
        private let table: Table
        private let path: NodeName

        static func at(_ path: String, of client: ZooKeeperClient) -> SharedLine {
            let (table, path) = (client.locals[Table.self], NodeName(path))
            return table.byPath.withLock { byPath in
                if let known = byPath[path]?.shared { return known }
                let new = SharedLine(table, path)
                byPath[path] = Table.Entry(shared: new)
                return new
            }
        }

        private init(_ table: Table, _ path: NodeName) { (self.table, self.path) = (table, path) }

        deinit {
            // A new line may already be registered for this path. The reference to it is dropped outside the mutex,
            // because its `deinit` takes the same mutex.
            _ = table.byPath.withLock { byPath in
                let present = byPath[path]?.shared
                if present == nil { byPath[path] = nil }
                return present
            }
        }

        /// The number of waiters in the line, including holders.
        var count: Int { state.withLock { $0.line.count } }

        /// Whether any waiter or holder in the line blocks the readers behind it.
        var hasWriter: Bool { state.withLock { $0.line.writerCount > 0 } }
    }

    fileprivate struct Registration {
        let wake: @Sendable () -> Void
        var watch: Watch?

        var isWatched: Bool { watch.map { $0.event == nil } ?? false }
    }

    private let client: ZooKeeperClient
    private let shared: SharedLine
    private let id: LocalLine.WaiterID
    private let hasLeft = Atomic(false)
    /// The number of the connection on which this waiter last checked its place, by a listing or in the line.
    private let checkedOn = Atomic<UInt32>(0)

    /// Joins the end of the line.
    ///
    /// - Parameters:
    ///   - wake: is called when this waiter's turn may have come.
    ///   - submit: queues the create request. It runs under the line's mutex, so waiters and nodes have the same order.
    init(
        on shared: SharedLine, of client: ZooKeeperClient, as role: LocalLine.Role,
        wake: @escaping @Sendable () -> Void,
        submit: () -> Void
    ) {
        (self.client, self.shared) = (client, shared)
        id = shared.state.withLock { state in
            state.lastID += 1
            let id = state.lastID
            state.waiters[id] = Registration(wake: wake)
            state.line.entered(id, as: role)
            submit()
            return id
        }
    }

    deinit { leave(.unknown) }

    /// Waits while an earlier waiter of this session blocks this waiter, whose node is at `path`.
    ///
    /// - Returns: `true` if the waiter may hold, `false` if its node has changed and it must list again, and `nil` if
    ///   the line cannot decide. In the last case `predecessor` is the node to watch, if one is known.
    func wait(
        at path: String, behind predecessor: inout ContenderName?, _ watcher: PredecessorWatcher, _ attempt: Attempt
    ) async throws(ZooKeeperError) -> Bool? {
        while true {
            checkedOn.store(client.connectionNumber, ordering: .relaxed)
            let turn = change { line, waiters in line.turn(of: id) { waiters[$0]?.isWatched ?? false } }
            if case .behind(let other) = turn { predecessor = predecessor ?? other }
            guard turn == .free || turn == .behindLocalWaiter else { return nil }
            predecessor = nil
            if watcher.isWatching(path) {
                if turn == .free { return true }
                _ = try await attempt.wait()
                guard watcher.isWatching(path) else { return false }
            } else {
                guard try await watcher.watchOwnNode(path, .soon) else { return false }
            }
        }
    }

    /// Whether the release should write a receipt; see ``LocalLine/owesReceipt(_:)``.
    var owesReceipt: Bool { change { line, _ in line.owesReceipt(id) } }

    func named(_ name: ContenderName, on connection: UInt32) {
        change { line, _ in line.named(id, name, on: connection) }
    }

    /// Stores the watch on this waiter's node, which tells the line whether the node still exists.
    func watched(by watch: Watch) {
        // Return the previous watch, so that it is deallocated outside the mutex.
        _ = change { _, waiters in
            defer { waiters[id]?.watch = watch }
            return waiters[id]?.watch
        }
    }

    func listed(_ names: [String], areAll: Bool, on connection: UInt32) {
        checkedOn.store(connection, ordering: .relaxed)
        // A waiter that is alone in the line evaluates the listing itself, so skip the sort.
        guard shared.count > 1 else { return }
        let sorted = names.compactMap(ContenderName.init).sorted()
        change { line, _ in line.listed(sorted, areAll: areAll && sorted.count == names.count, on: connection) }
    }

    func granted(isFirst: Bool) {
        let connection = isFirst ? checkedOn.load(ordering: .relaxed) : nil
        change { line, waiters in line.granted(id, asFirstOn: connection).flatMap { waiters[$0] } }?.wake()
    }

    /// Leaves the line and wakes the next waiter. Later calls are ignored, except that `.sent` is followed by one call
    /// with the outcome of the delete.
    func leave(_ how: LocalLine.Departure) {
        guard !hasLeft.logicalOr(how != .sent, ordering: .relaxed).oldValue else { return }
        let waiters = change { line, waiters in
            let own = waiters.removeValue(forKey: id)
            return (own, next: line.left(id, how, isWatched: own?.isWatched ?? false).flatMap { waiters[$0] })
        }
        waiters.next?.wake()
    }

    private func change<R: Sendable>(_ body: (inout LocalLine, inout [LocalLine.WaiterID: Registration]) -> R) -> R {
        shared.state.withLock { state in
            state.line.connected(by: client.connectionNumber)
            return body(&state.line, &state.waiters)
        }
    }
}
