import ConclaveClient
import ConclaveCore

/// Changes a ``SharedCounter`` by compare-and-set: reads it, computes the new number, and writes it if the version is
/// unchanged.
struct CounterNode: Hashable, Sendable {
    /// One change of the counter. A session runs one batch of changes at a time, because concurrent batches would
    /// conflict.
    struct Edit: BatchedCall {
        typealias Answer = SharedCounter.Change
        static var width: Int { 1 }
        static var awaitsLastAnswer: Bool { false }
        let key: CounterNode
        /// Computes the new number from the current one, or returns `nil` to leave it unchanged. It is called again
        /// after each conflict.
        let next: @Sendable (Int64) throws(ZooKeeperError) -> Int64?
        let timeout: Duration?
        var share: Int { 0 }
    }

    let path: String
    let acl: [ACL]

    /// Applies one change, normally batched with concurrent changes of the same session.
    ///
    /// A call with a timeout of zero bypasses batching. Its requests run in the calling task, and are not retried after
    /// a lost connection.
    func change(
        by next: @escaping @Sendable (Int64) throws(ZooKeeperError) -> Int64?, timeout: Duration?, _ attempt: Attempt
    ) async throws(ZooKeeperError) -> SharedCounter.Change {
        let (edit, client) = (Edit(key: self, next: next, timeout: timeout), attempt.client)
        if attempt.isImmediate { return try await apply([BatchTicket(edit)], attempt)[0].1.get() }
        let change = try await CallBatcher.run(edit, with: client) { tickets in
            do throws(ZooKeeperError) {
                for (ticket, result) in try await apply(tickets, Attempt(client, path, acl)) { ticket.answer(result) }
            } catch {
                for ticket in tickets { ticket.answer(.failure(error)) }
            }
            // Complete the tickets that `apply` skipped because their callers had stopped waiting.
            for ticket in tickets where !ticket.isAwaited { ticket.answer(.failure(ZooKeeperError(.cancelled))) }
        }
        guard let change else { throw ZooKeeperError(.cancelled, path: path) }
        return change
    }

    /// Applies the changes in order and stores the result with one write. A change that fails leaves the number
    /// unchanged for the next change.
    private func apply(
        _ tickets: [BatchTicket<Edit>], _ attempt: Attempt
    ) async throws(ZooKeeperError) -> [(BatchTicket<Edit>, Result<SharedCounter.Change, ZooKeeperError>)] {
        var backoff = ConflictBackoff(on: attempt.client.runtime, isHot: true)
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
                        throw ZooKeeperError(
                            .sequenceExhausted, path: path, message: "the 4-byte counter would overflow")
                    }
                    (number, bytes) = (after, encoded)
                    return .init(before: before, after: after)
                }
                return (ticket, result)
            }
            guard let bytes else { return results }
            guard try await keep(node.stat, attempt) else { continue }
            backoff.willWrite(with: attempt.client)
            let isWanted = { results.allSatisfy(\.0.isAwaited) }
            if try await write(bytes, over: node.stat, while: isWanted, attempt) { return results }
            await backoff.conflicted(timeout: tickets.lazy.filter(\.isAwaited).compactMap(\.call.timeout).min())
            if attempt.isImmediate, backoff.conflicts > 1 { throw .timeout(at: path) }
        }
    }

    func decode(_ node: NodeData) throws(ZooKeeperError) -> (number: Int64, form: CounterForm) {
        guard let counter = CounterForm.decode(node.bytes) else {
            throw IDNodes.noCounter(node.bytes, at: path, for: "a counter")
        }
        return counter
    }

    /// Reads the node, first creating it with the value 0 if it is missing.
    private func read(_ attempt: Attempt) async throws(ZooKeeperError) -> NodeData {
        // `nodeExists` means that another client has created the node, so just read it again.
        try await attempt.until(despite: [.nodeExists]) { () throws(ZooKeeperError) in
            if let node = try await attempt.client.dataIfPresent(at: path) { return node }
            _ = try await LastingNode(attempt.client, at: path, acl: acl).create(CounterBlock.encode(0))
            return nil
        }
    }

    /// Ensures that the node cannot be removed as an empty container. Returns `false` if the node has to be read again.
    private func keep(_ stat: Stat, _ attempt: Attempt) async throws(ZooKeeperError) -> Bool {
        do throws(ZooKeeperError) {
            try await LastingNode(attempt.client, at: path, acl: acl).keep(stat)
            return true
        } catch {
            if error.code != .noNode { try await attempt.recover(from: error) }
            return false
        }
    }

    /// Writes the counter if its version is unchanged. Returns `false` if another client wrote first, or if a caller
    /// stopped waiting before the write.
    ///
    /// The version check ensures that a retry after a lost reply is never applied twice. If the version has changed by
    /// the time of the retry, the first write may or may not be the cause, and the method throws an error with an
    /// unknown outcome.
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
            // The write that conflicts with this retry may have been this client's first try.
            throw ZooKeeperError(
                .connectionLoss, path: path,
                message: "the connection was lost and the counter has changed since: the outcome is unknown")
        }
    }
}
