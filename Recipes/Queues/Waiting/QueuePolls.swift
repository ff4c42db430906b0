import ConclaveClient
import ConclaveCore
import Synchronization

/// Knows the calls of one session that wait in a ``QueueLine``, and reads the `Stat`s of all their queues once a
/// second, or twice while a paused item is about to be due.
final class QueuePolls: SessionLocal {
    /// The `Stat`s of one poll. Each is `nil` if its node is missing or was not read.
    struct Reading: Sendable {
        let line: Stat?
        let items: Stat?
        let claims: Stat?
    }

    /// What a waiting call has to do next.
    enum Duty: Sendable {
        /// Judge a poll for all calls of the session in this line. The oldest call gets this duty.
        case judge(Reading)
        /// Search once, because the line has stalled and there is work for several calls.
        case search
    }

    /// Identifies one call.
    struct Ticket: Sendable {
        fileprivate let line: NodeName
        fileprivate let number: Int
    }

    private struct Line {
        /// Orders the lines, so that a simulation sends the same requests in every run.
        let serial: Int
        let nodes: QueueNodes
        let isForConsumers: Bool
        /// The claims of a queue without items are not worth reading.
        var hadItems = true
        var calls: [Int: (wake: @Sendable () -> Void, dueItems: DueItems?, duty: Duty?)] = [:]
        var oldest = 0
        var next = 0
        /// The call that is the head of the line. It watches the queue, so the session need not poll.
        var head: Int?
        var detector = StallDetector()

        mutating func assign(_ duty: Duty, to number: Int) -> (@Sendable () -> Void)? {
            calls[number]?.duty = duty
            return calls[number]?.wake
        }
    }

    private struct State {
        var lines: [NodeName: Line] = [:]
        var lastSerial = 0
        /// The alarm for the next poll. It stays set while that poll runs.
        var alarm: Alarm?
        /// Changes when the last call leaves, which ends the present series of polls.
        var series = 0
    }

    private static let interval = Duration.seconds(1)
    /// The replies for this many queues fit into about 64 KiB.
    private static let linesPerRequest = 250

    private let state = Mutex(State())

    // MARK: - The calls

    /// Registers a call, which must ``leave(_:)`` in the end.
    ///
    /// - Parameter wake: is called when the call has a duty.
    func join(
        _ path: String, of nodes: QueueNodes, _ client: ZooKeeperClient, dueItems: DueItems?,
        wake: @escaping @Sendable () -> Void
    ) -> Ticket {
        state.withLock { state in
            let key = NodeName(path)
            state.lastSerial += 1
            var line =
                state.lines.removeValue(forKey: key)
                ?? Line(serial: state.lastSerial, nodes: nodes, isForConsumers: path == nodes.takers)
            line.calls[line.next] = (wake, dueItems, nil)
            line.next += 1
            state.lines[key] = line
            if state.alarm == nil { state.alarm = alarm(for: client, state) }
            return Ticket(line: key, number: line.next - 1)
        }
    }

    func leave(_ ticket: Ticket) {
        state.withLock { state -> Alarm? in
            guard var line = state.lines.removeValue(forKey: ticket.line) else { return nil }
            line.calls[ticket.number] = nil
            if !line.calls.isEmpty {
                while line.calls[line.oldest] == nil { line.oldest += 1 }
                state.lines[ticket.line] = line
            }
            guard state.lines.isEmpty else { return nil }
            state.series += 1
            return state.alarm.take()
        }?.cancel()
    }

    func record(_ ticket: Ticket, isHead: Bool) {
        state.withLock { state in
            guard isHead || state.lines[ticket.line]?.head == ticket.number else { return }
            state.lines[ticket.line]?.head = isHead ? ticket.number : nil
        }
    }

    func takeDuty(of ticket: Ticket) -> Duty? {
        state.withLock { $0.lines[ticket.line]?.calls[ticket.number]?.duty.take() }
    }

    /// Passes an event to the detector of the call's line.
    func detect<R: Sendable>(for ticket: Ticket, _ event: (inout StallDetector) -> R) -> R? {
        state.withLock { state in
            guard let index = state.lines.index(forKey: ticket.line) else { return nil }
            return event(&state.lines.values[index].detector)
        }
    }

    /// Lets up to `count` of the calls behind this one search.
    func invite(_ count: Int, behind ticket: Ticket) {
        let wakers = state.withLock { state -> [@Sendable () -> Void] in
            let numbers = state.lines[ticket.line]?.calls.keys.filter { $0 > ticket.number }.sorted() ?? []
            return numbers.prefix(count).compactMap { state.lines[ticket.line]?.assign(.search, to: $0) }
        }
        for wake in wakers { wake() }
    }

    // MARK: - Polling

    private func alarm(for client: ZooKeeperClient, _ present: State) -> Alarm {
        // A retry must begin within a second of its due time, even if the head of its line is dead.
        let isRetryNear = present.lines.values.contains { line in
            line.head == nil && line.calls[line.oldest]?.dueItems?.timeUntilDue.map { $0 < Self.interval } == true
        }
        let (series, delay) = (present.series, isRetryNear ? Self.interval / 2 : Self.interval)
        return Upkeep.$isRunning.withValue(true) {
            client.runtime.alarm(at: client.runtime.now.advanced(by: delay)) { [self, weak client] in
                guard let client else { return }
                Task.detached(executorPreference: client.runtime.executor) { [self] in
                    await poll(with: client)
                    state.withLock { if $0.series == series { $0.alarm = alarm(for: client, $0) } }
                }
            }
        }
    }

    private func poll(with client: ZooKeeperClient) async {
        let lines = state.withLock { state in
            state.lines.filter { $0.value.head == nil }.sorted { $0.value.serial < $1.value.serial }.map { key, line in
                (key, [key.text, line.nodes.items] + (line.isForConsumers && line.hadItems ? [line.nodes.claims] : []))
            }
        }
        for start in stride(from: 0, to: lines.count, by: Self.linesPerRequest) {
            let part = lines[start...].prefix(Self.linesPerRequest)
            // A failed poll is repeated in a second. If the session is over, each call learns that from its line.
            guard let results = try? await client.read(part.flatMap(\.1).map { .data($0) }) else { return }
            var stats = results.map { result -> Stat? in if case .data(let node) = result { node.stat } else { nil } }[
                ...]
            for (key, paths) in part {
                let own = Array(stats.prefix(paths.count))
                stats = stats.dropFirst(paths.count)
                deliver(Reading(line: own[0], items: own[1], claims: own.count > 2 ? own[2] : nil), to: key)
            }
        }
    }

    private func deliver(_ reading: Reading, to key: NodeName) {
        state.withLock { state -> (@Sendable () -> Void)? in
            guard let oldest = state.lines[key]?.oldest else { return nil }
            state.lines[key]?.hadItems = reading.items?.numChildren ?? 0 > 0
            return state.lines[key]?.assign(.judge(reading), to: oldest)
        }?()
    }
}
