import ConclaveClient
import ConclaveCore
import ConclaveSystem
import Synchronization

/// One call's place in the line of the consumers that wait for an item, or of the producers that wait for room.
///
/// The line is a fair lock. Only its head watches the queue, so that a change wakes one client. But a client that has
/// died keeps its place until its session expires. So in each session, the call that has waited longest also *polls*
/// the queue once a second until it reaches the head. After a poll that has succeeded, the session's next call polls at
/// once, so that all of them get work if there is enough.
final class QueueLine {
    /// The calls of one session that wait in each line, by the line's path.
    private final class Table: SessionLocal {
        struct Calls {
            /// How to wake each call, by its number.
            var wakers: [Int: @Sendable () -> Void] = [:]
            var oldest = 0
            var next = 0
            /// The alarm for the next poll, or `nil` if a poll is due.
            var alarm: Alarm?
        }

        let lines = Mutex<[NodeName: Calls]>([:])

        /// Returns an alarm that makes a poll due in a second.
        func alarm(for key: NodeName, on runtime: any ClientRuntime) -> Alarm {
            runtime.alarm(at: runtime.now.advanced(by: .seconds(1))) { [self] in
                lines.withLock { lines in
                    // This may be the alarm of an earlier line at this path, so the present one must not fire as well.
                    lines[key]?.alarm.take()?.cancel()
                    return lines[key].flatMap { $0.wakers[$0.oldest] }
                }?()
            }
        }
    }

    private let contenders: Contenders
    private let attempt: Attempt
    private let table: Table
    private let key: NodeName
    private let number: Int
    private var head: Hold?

    /// Counts a call among its session's waiters. The call must ``leave()`` in the end.
    ///
    /// - Parameter note: the data of the call's node.
    init(at path: String, of queue: some QueuePart, note: String) {
        contenders = Contenders(queue.client, at: path, identity: note, acl: queue.settings.acl)
        (attempt, table, key) = (queue.makeAttempt(), queue.client.locals[Table.self], NodeName(path))
        let (waker, runtime) = (attempt.waker, queue.client.runtime)
        number = table.lines.withLock { [key, table] lines in
            var calls = lines.removeValue(forKey: key) ?? Table.Calls(alarm: table.alarm(for: key, on: runtime))
            defer { lines[key] = calls }
            calls.wakers[calls.next] = waker
            calls.next += 1
            return calls.next - 1
        }
    }

    /// Waits until the call is at the head of the line, or until `poll` returns a value. The call keeps its place
    /// while it polls.
    ///
    /// - Returns: the value of `poll`, or `nil` if the call is at the head.
    func waitForHead<Value: Sendable>(
        orUntil poll: () async throws(ZooKeeperError) -> Value?
    ) async throws(ZooKeeperError) -> Value? {
        if head?.isLive == true { return nil }
        let (contenders, waker, hasEnded) = (contenders, attempt.waker, OneShot<Void>())
        let (polled, turn) = await withTaskGroup(of: Result<Hold?, ZooKeeperError>.self) { group in
            group.addTask {
                defer {
                    hasEnded.fire(())
                    waker()
                }
                return await Self.result { () throws(ZooKeeperError) in
                    try await contenders.acquire(.lock, patience: .wait, deadline: .never, as: nil)
                }
            }
            let polled = await Self.result { () throws(ZooKeeperError) in try await repeating(poll, until: hasEnded) }
            group.cancelAll()
            return (polled, await group.next())
        }
        if case .success(let hold)? = turn { head = hold }
        if let value = try polled.get() { return value }
        _ = try turn?.get()
        return nil
    }

    /// Returns the note of the line's head, or no bytes if there is none that this client may read.
    func headsNote() async throws(ZooKeeperError) -> [UInt8] {
        try await attempt.repeating { [client = attempt.client] () async throws(ZooKeeperError) in
            guard
                let first = try await client.childrenIfPresent(of: contenders.path).compactMap(ContenderName.init)
                    .min(),
                case .data(let node) = try await client.read([.data(contenders.node(first.text))])[0]
            else { return [] }
            return node.bytes
        }
    }

    /// Lets the next call in the line become its head. This call goes to the end if it waits again.
    func giveUpHead() { head.take()?.abandon() }

    func leave() {
        giveUpHead()
        let next = table.lines.withLock { lines -> (@Sendable () -> Void)? in
            guard var calls = lines.removeValue(forKey: key) else { return nil }
            calls.wakers[number] = nil
            guard !calls.wakers.isEmpty else { return calls.alarm?.cancel }
            while calls.wakers[calls.oldest] == nil { calls.oldest += 1 }
            lines[key] = calls
            return calls.alarm == nil ? calls.wakers[calls.oldest] : nil
        }
        // This wakes the call that must poll now, or cancels the alarm if no call is left.
        next?()
    }

    /// Polls whenever it is this call's duty, until a poll returns a value or `end` fires.
    private func repeating<Value>(
        _ poll: () async throws(ZooKeeperError) -> Value?, until end: OneShot<Void>
    ) async throws(ZooKeeperError) -> Value? {
        while end.value == nil {
            guard table.lines.withLock({ $0[key].map { $0.oldest == number && $0.alarm == nil } }) == true else {
                _ = try await attempt.wait()
                continue
            }
            if let value = try await poll() { return value }
            table.lines.withLock { $0[key]?.alarm = table.alarm(for: key, on: attempt.client.runtime) }
        }
        return nil
    }

    private static func result<Value>(
        _ body: () async throws(ZooKeeperError) -> Value
    ) async -> Result<Value, ZooKeeperError> {
        do { return .success(try await body()) } catch { return .failure(error) }
    }
}
