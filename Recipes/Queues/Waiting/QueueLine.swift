import ConclaveClient
import ConclaveCore
import ConclaveSystem
import Synchronization

/// One call's place in the line of the consumers that wait for an item, or of the producers that wait for room.
///
/// The line is a fair lock. Only its head watches the queue, so that a change wakes one client. But a client that has
/// died keeps its place until its session expires. So each session also *polls* the queue's `Stat`s (``QueuePolls``),
/// and its calls search if there is work and the line has stalled (``StallDetector``).
final class QueueLine {
    private let contenders: Contenders
    private let attempt: Attempt
    private let polls: QueuePolls
    private let ticket: QueuePolls.Ticket
    private var head: Hold? {
        didSet { polls.record(ticket, isHead: head != nil) }
    }

    /// Counts a call among its session's waiters. The call must ``leave()`` in the end.
    ///
    /// - Parameters:
    ///   - note: the data of the call's node.
    ///   - dueItems: the paused items that the head of the line has to return on time.
    init(at path: String, of queue: some QueuePart, note: String, dueItems: DueItems? = nil) {
        contenders = Contenders(queue.client, at: path, identity: note, acl: queue.settings.acl)
        (attempt, polls) = (queue.makeAttempt(), queue.client.locals[QueuePolls.self])
        ticket = polls.join(path, of: queue.nodes, queue.client, dueItems: dueItems, wake: attempt.waker)
    }

    /// Waits until the call is at the head of the line, or until `search` returns a value. The call keeps its place
    /// while it searches.
    ///
    /// - Parameters:
    ///   - offer: says what work a poll shows.
    ///   - search: is called if there is work although the line has stalled.
    /// - Returns: the value of `search`, or `nil` if the call is at the head.
    func waitForHead<Value: Sendable>(
        offer: (QueuePolls.Reading) async throws(ZooKeeperError) -> QueueOffer,
        search: () async throws(ZooKeeperError) -> Value?
    ) async throws(ZooKeeperError) -> Value? {
        if head?.isLive == true { return nil }
        head = nil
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
            let polled = await Self.result { () throws(ZooKeeperError) in
                try await doDuties(until: hasEnded, offer, search)
            }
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
            guard let first = try await headsName(),
                case .data(let node) = try await client.read([.data(contenders.node(first.text))])[0]
            else { return [] }
            return node.bytes
        }
    }

    /// Lets the next call in the line become its head. This call goes to the end if it waits again.
    func giveUpHead() { head.take()?.abandon() }

    func leave() {
        giveUpHead()
        polls.leave(ticket)
    }

    /// Does what the session's polls ask of this call, until a search returns a value or `end` fires.
    private func doDuties<Value>(
        until end: OneShot<Void>, _ offer: (QueuePolls.Reading) async throws(ZooKeeperError) -> QueueOffer,
        _ search: () async throws(ZooKeeperError) -> Value?
    ) async throws(ZooKeeperError) -> Value? {
        while end.value == nil {
            do throws(ZooKeeperError) {
                switch polls.takeDuty(of: ticket) {
                case nil: _ = try await attempt.wait()
                case .search: if let value = try await search() { return value }
                case .judge(let reading):
                    let work = try await offer(reading)
                    guard let line = reading.line, try await hasStalled(line, despite: work) else { continue }
                    if let value = try await search() {
                        polls.invite(work.count - 1, behind: ticket)
                        return value
                    }
                    polls.detect(for: ticket) { $0.foundNothing(in: work) }
                }
            } catch {
                // The next poll makes up for a request that was refused or lost.
                guard Cleaner.retries(after: error), !error.mayHaveWritten else { throw error }
            }
        }
        return nil
    }

    private func hasStalled(_ line: Stat, despite offer: QueueOffer) async throws(ZooKeeperError) -> Bool {
        let verdict = polls.detect(for: ticket) { $0.polled(departures: line.childDeletions, offer) }
        // Only a Conclave server can name the head without listing all waiters.
        guard verdict != .wait, attempt.client.confirmsPings || line.numChildren <= RecipeLimits.polledNames.value,
            let head = try await headsName()
        else { return verdict == .search }
        // The head is remembered in either case, because the calls that get work now will leave the line.
        let hasSameHead = polls.detect(for: ticket) { $0.isStalled(behind: NodeName(head.text)) }
        return verdict == .search || hasSameHead == true
    }

    private func headsName() async throws(ZooKeeperError) -> ContenderName? {
        var pipeline = Pipeline(attempt.client)
        let answer = pipeline.names(below: contenders.path, .first(1))
        await pipeline.send()
        return try await answer.valueIfPresent()?.names.compactMap(ContenderName.init).min()
    }

    private static func result<Value>(
        _ body: () async throws(ZooKeeperError) -> Value
    ) async -> Result<Value, ZooKeeperError> {
        do { return .success(try await body()) } catch { return .failure(error) }
    }
}
