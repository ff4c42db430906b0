import ConclaveClient
import ConclaveCore

/// The requests that change a ``SharedCounter``: read, compute, and write over the version that was read.
struct CounterNode: Hashable, Sendable {
    /// One change. Those of one session take turns, for they would overtake each other.
    struct Edit: BatchedCall {
        typealias Answer = SharedCounter.Change
        static var width: Int { 1 }
        static var awaitsLastAnswer: Bool { false }
        let key: CounterNode
        /// Takes what the counter shows and returns what is to stand in its place; `nil` leaves it as it is. It is asked again
        /// whenever somebody else was faster.
        let next: @Sendable (Int64) throws(ZooKeeperError) -> Int64?
        var share: Int { 0 }
    }

    let path: String
    let acl: [ACL]

    /// - Parameter alone: whether it is made within the attempt, which tries only once.
    func change(
        by next: @escaping @Sendable (Int64) throws(ZooKeeperError) -> Int64?, alone: Bool, _ attempt: Attempt
    ) async throws(ZooKeeperError) -> SharedCounter.Change {
        let (edit, client) = (Edit(key: self, next: next), attempt.client)
        if alone { return try await apply([BatchTicket(edit)], attempt)[0].1.get() }
        let change = try await CallBatcher.run(edit, with: client) { tickets in
            do throws(ZooKeeperError) {
                for (ticket, result) in try await apply(tickets, Attempt(client, path, acl)) { ticket.answer(result) }
            } catch {
                for ticket in tickets { ticket.answer(.failure(error)) }
            }
            // Those that were left out.
            for ticket in tickets where !ticket.isAwaited { ticket.answer(.failure(ZooKeeperError(.cancelled))) }
        }
        guard let change else { throw ZooKeeperError(.cancelled, path: path) }
        return change
    }

    /// Makes the changes one after the other, with one write. One that fails leaves the number to the next.
    private func apply(
        _ tickets: [BatchTicket<Edit>], _ attempt: Attempt
    ) async throws(ZooKeeperError) -> [(BatchTicket<Edit>, Result<SharedCounter.Change, ZooKeeperError>)] {
        var overtaken = 0
        while true {
            let node = try await read(attempt)
            let (first, form) = try decode(node)
            var number = first
            var bytes: [UInt8]?
            let results = tickets.filter(\.isAwaited).map { ticket in
                let result = Result { () throws(ZooKeeperError) -> SharedCounter.Change in
                    let before = number
                    guard let after = try ticket.call.next(before) else { return .init(before: before, after: before) }
                    guard let encoded = form.encode(after) else {
                        throw ZooKeeperError(.sequenceExhausted, path: path, message: "the counter has 4 bytes only")
                    }
                    (number, bytes) = (after, encoded)
                    return .init(before: before, after: after)
                }
                return (ticket, result)
            }
            guard let bytes else { return results }
            guard try await keep(node.stat, attempt) else { continue }
            let isWanted = { results.allSatisfy(\.0.isAwaited) }
            if try await write(bytes, over: node.stat, while: isWanted, attempt) { return results }
            overtaken += 1
            if let pause = Self.pause(afterOvertaken: overtaken, random: attempt.client.runtime.random()) {
                _ = try await attempt.wait(upTo: pause)
            }
        }
    }

    /// How long to wait after others were faster so often: the first time not at all, then at random, so that contenders
    /// part, with a limit that doubles up to 50 ms.
    static func pause(afterOvertaken count: Int, random: UInt64) -> Duration? {
        guard count > 1 else { return nil }
        let longest = min(500 << min(count - 2, 10), 50_000)
        return .microseconds(random % UInt64(longest) + 1)
    }

    func decode(_ node: NodeData) throws(ZooKeeperError) -> (number: Int64, form: CounterForm) {
        guard let counter = CounterForm.decode(node.bytes) else {
            throw IDNodes.noCounter(node.bytes, at: path, for: "a counter")
        }
        return counter
    }

    /// Reads the node, which is made with 0 if there is none.
    private func read(_ attempt: Attempt) async throws(ZooKeeperError) -> NodeData {
        while true {
            do throws(ZooKeeperError) {
                if let node = try await attempt.client.dataIfPresent(at: path) { return node }
                _ = try await LastingNode(attempt.client, at: path, acl: acl).create(CounterBlock.encode(0))
            } catch {
                // Else somebody else has made it.
                if error.code != .nodeExists { try await attempt.recover(from: error) }
            }
        }
    }

    /// Sees to it that the node stays; `false` if it has to be read again.
    private func keep(_ stat: Stat, _ attempt: Attempt) async throws(ZooKeeperError) -> Bool {
        do throws(ZooKeeperError) {
            try await LastingNode(attempt.client, at: path, acl: acl).keep(stat)
            return true
        } catch {
            if error.code != .noNode { try await attempt.recover(from: error) }
            return false
        }
    }

    /// Writes over what was read; `false` if somebody else was faster, or a caller has left before it was written.
    ///
    /// It names the version that was read, so a repeated write can never be performed twice: if the first was performed,
    /// the second is refused. Only when somebody has written since is it impossible to tell whether this write was among
    /// those performed; then the outcome is unknown, and nothing more is changed.
    private func write(
        _ bytes: [UInt8], over read: Stat, while isWanted: () -> Bool, _ attempt: Attempt
    ) async throws(ZooKeeperError) -> Bool {
        var isRepeated = false
        while true {
            do throws(ZooKeeperError) {
                let now = isRepeated ? try await attempt.client.exists(path) : read
                if now?.czxid == read.czxid, now?.version == read.version {
                    guard isWanted() else { return false }
                    try await attempt.client.setData(at: path, to: bytes, version: read.version)
                    return true
                }
            } catch {
                if error.code != .badVersion, error.code != .noNode {
                    try await attempt.recover(from: error)
                    isRepeated = true
                    continue
                }
            }
            guard isRepeated else { return false }
            // Whatever overtook a repeated write may have been the first one.
            throw ZooKeeperError(
                .connectionLoss, path: path,
                message: "the connection was lost and the counter has changed since: the outcome is unknown")
        }
    }
}
