import ConclaveClient
import ConclaveCore
import Synchronization

/// One contender's part in the ``LocalLine`` of its session and path. It leaves the line at the latest when it is dropped.
final class LocalSeat: Sendable {
    /// A line with what its contenders wait by. It lasts while somebody has it.
    final class Bench: Sendable {
        fileprivate struct State {
            var line = LocalLine()
            var sitters: [LocalLine.Seat: Sitter] = [:]
            var lastSeat: LocalLine.Seat = 0
        }

        /// The benches of one session.
        private final class Table: SessionLocal {
            struct Entry { weak var bench: Bench? }
            let byPath = Mutex<[NodeName: Entry]>([:])
        }

        fileprivate let state = Mutex(State())
        private let table: Table
        private let path: NodeName

        static func at(_ path: String, of client: ZooKeeperClient) -> Bench {
            let (table, path) = (client.locals[Table.self], NodeName(path))
            return table.byPath.withLock { byPath in
                if let known = byPath[path]?.bench { return known }
                let new = Bench(table, path)
                byPath[path] = Table.Entry(bench: new)
                return new
            }
        }

        private init(_ table: Table, _ path: NodeName) { (self.table, self.path) = (table, path) }

        deinit {
            // Another one may have taken its place, and is let go outside of the lock.
            _ = table.byPath.withLock { byPath in
                let present = byPath[path]?.bench
                if present == nil { byPath[path] = nil }
                return present
            }
        }

        /// How many contenders there are.
        var count: Int { state.withLock { $0.line.count } }
    }

    fileprivate struct Sitter {
        let wake: @Sendable () -> Void
        var watch: Watch?

        var isWatched: Bool { watch.map { $0.event == nil } ?? false }
    }

    private let client: ZooKeeperClient
    private let bench: Bench
    private let seat: LocalLine.Seat
    private let hasLeft = Atomic(false)

    /// Takes the last seat.
    ///
    /// - Parameters:
    ///   - wake: is called when its ``turn`` may have changed.
    ///   - submit: gives the create to the client, so that seats and nodes are in one order.
    init(
        on bench: Bench, of client: ZooKeeperClient, as role: LocalLine.Role, wake: @escaping @Sendable () -> Void,
        submit: () -> Void
    ) {
        (self.client, self.bench) = (client, bench)
        seat = bench.state.withLock { state in
            state.lastSeat += 1
            let seat = state.lastSeat
            state.sitters[seat] = Sitter(wake: wake)
            state.line.entered(seat, as: role)
            submit()
            return seat
        }
    }

    deinit { leave(.unknown) }

    var turn: LocalLine.Turn { change { line, sitters in line.turn(of: seat) { sitters[$0]?.isWatched ?? false } } }

    /// See ``LocalLine/owesReceipt(_:)``.
    var owesReceipt: Bool { change { line, _ in line.owesReceipt(seat) } }

    func named(_ name: ContenderName, on connection: UInt32) {
        change { line, _ in line.named(seat, name, on: connection) }
    }

    /// Keeps the watch on the own node.
    func watched(by watch: Watch) {
        // The one before is dropped outside of the lock.
        _ = change { _, sitters in
            defer { sitters[seat]?.watch = watch }
            return sitters[seat]?.watch
        }
    }

    func listed(_ names: [String], areAll: Bool, on connection: UInt32) {
        // Who is alone learns all that from its own look at the names.
        guard bench.count > 1 else { return }
        let sorted = names.compactMap(ContenderName.init).sorted()
        change { line, _ in line.listed(sorted, areAll: areAll && sorted.count == names.count, on: connection) }
    }

    func granted(asFirstOn connection: UInt32?) {
        change { line, sitters in line.granted(seat, asFirstOn: connection).flatMap { sitters[$0] } }?.wake()
    }

    /// Only the first call counts, except that `.sent` is followed by the outcome of the delete.
    func leave(_ how: LocalLine.Leaving) {
        guard !hasLeft.logicalOr(how != .sent, ordering: .relaxed).oldValue else { return }
        let sitters = change { line, sitters in
            let own = sitters.removeValue(forKey: seat)
            return (own, next: line.left(seat, how, isWatched: own?.isWatched ?? false).flatMap { sitters[$0] })
        }
        sitters.next?.wake()
    }

    private func change<R: Sendable>(_ body: (inout LocalLine, inout [LocalLine.Seat: Sitter]) -> R) -> R {
        bench.state.withLock { state in
            state.line.connected(by: client.connectionNumber)
            return body(&state.line, &state.sitters)
        }
    }
}
