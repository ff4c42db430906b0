import ConclaveClient
import ConclaveCore
import RecipeLayouts
import Synchronization

/// Puts items into a queue, counts them, and waits for room if the queue has a limit.
final class QueuePutter: QueuePart {
    let client: ZooKeeperClient
    let settings: QueueSettings
    private let transactions: QueueTransactions
    private let producer: QueueProducer
    /// Whether a listing has shown a pin, a child that is not an item; see ``LastingNode``.
    private let hasSeenPin = Atomic(false)

    init(_ transactions: QueueTransactions) {
        (client, settings, self.transactions) = (transactions.client, transactions.settings, transactions)
        producer = client.locals[QueueProducer.Table.self].producer(at: settings.path)
    }

    // MARK: - Counting

    /// How many items there are, claimed ones included.
    func count() async throws(ZooKeeperError) -> Int {
        let (queue, pins) = try await statAndPins()
        return max(0, Int(queue?.numChildren ?? 0) - pins)
    }

    /// Returns the `Stat` of the queue's node and its number of pins, 0 or 1. A pin is not an item, but a child that
    /// keeps a value stored in the node from being removed; see ``LastingNode``.
    private func statAndPins() async throws(ZooKeeperError) -> (queue: Stat?, pins: Int) {
        let queue = try await client.exists(nodes.items)
        // Skip the request for the pin if the node was never written and no listing has shown one. Such a node has a
        // pin only if a writer stopped between pinning and writing.
        guard let queue, queue.numChildren > 0, queue.version != 0 || hasSeenPin.load(ordering: .relaxed) else {
            return (queue, 0)
        }
        let pin = try await client.exists(NodePath.text(of: LastingNode.pinName, below: nodes.items))
        return (queue, pin == nil ? 0 : 1)
    }

    // MARK: - Putting

    /// The maximum number of items in one transaction. `batchBytes` limits their total size.
    private static var batchLimit: Int { RecipeLimits.putBatch.value }
    private static var batchBytes: Int { RecipeLimits.putBatchBytes.value }

    /// Returns the name prefix of items that are put at `place`. Throws if the queue's layout cannot express that
    /// place.
    func prefix(for place: ItemPlace) throws(ZooKeeperError) -> String {
        if let prefix = settings.layout.prefix(for: place) { return prefix }
        throw ZooKeeperError(
            .badArguments, path: settings.path, message: "the layout of this queue cannot express \(place)")
    }

    /// Puts items in order, in transactions of at most a hundred.
    ///
    /// - Parameter rest: the payloads still to put. Each batch is removed from it once that batch is in the queue.
    /// - Returns: `false` if a non-blocking call found the queue full. Earlier batches stay in the queue.
    func put(
        _ rest: inout ArraySlice<[UInt8]>, prefix: String, _ waitPolicy: QueueWaitPolicy
    ) async throws(ZooKeeperError) -> Bool {
        let path = NodePath.text(of: prefix, below: nodes.items)
        var countLimit = min(Self.batchLimit, settings.limit ?? .max)
        while !rest.isEmpty {
            var batch: [WriteOperation] = []
            var bytes = 0
            for payload in rest.prefix(countLimit) {
                guard batch.isEmpty || bytes + payload.count <= Self.batchBytes else { break }
                batch.append(.create(path, payload, mode: .persistentSequential, acl: settings.acl))
                bytes += payload.count
            }
            let creates = batch
            do throws(ZooKeeperError) {
                let isPut = try await call(waitPolicy) { expiry throws(ZooKeeperError) in
                    try await self.put(creates, waits: waitPolicy.waits, expiry)
                }
                guard isPut else { return false }
            } catch {
                guard error.code == .badArguments, !error.isOutcomeUnknown else { throw error }
                guard creates.count > 1 else { throw oversizeError(of: rest.first?.count ?? 0, error) }
                // The batch may exceed these servers' request size limit although each item fits, so halve the batch.
                countLimit = creates.count / 2
                continue
            }
            rest = rest.dropFirst(creates.count)
        }
        return true
    }

    private func oversizeError(of bytes: Int, _ error: ZooKeeperError) -> ZooKeeperError {
        ZooKeeperError(
            error.code, path: settings.path, message: "an item of \(bytes) bytes was not put: \(error.message)",
            underlying: error.underlying)
    }

    private func put(
        _ creates: [WriteOperation], waits: Bool, _ expiry: Expiry
    ) async throws(ZooKeeperError) -> Bool {
        if try await putIfRoom(creates, waitsForPuts: !waits, expiry) { return true }
        guard waits else { return false }
        let line = QueueLine(at: nodes.putters, of: self, note: Self.needPrefix + "\(creates.count)")
        defer { line.leave() }
        func offer(_ reading: QueuePolls.Reading) -> QueueOffer {
            // One child may be a pin. The room that the head collects can become free when the head changes.
            let pins = reading.items?.version != 0 || hasSeenPin.load(ordering: .relaxed) ? 1 : 0
            let room = (settings.limit ?? .max) - max(0, Int(reading.items?.numChildren ?? 0) - pins)
            return QueueOffer(
                count: room / creates.count,
                counters: [reading.items?.cversion ?? 0, reading.line?.childDeletions ?? 0])
        }
        func search() async throws(ZooKeeperError) -> Bool? {
            let (queue, pins) = try await statWithRetry()
            let room = (settings.limit ?? .max) - max(0, Int(queue?.numChildren ?? 0) - pins)
            // A batch at the head must be able to collect its places. Once they are free, a living head takes them.
            guard room >= creates.count, room >= min(Self.need(in: try await line.headsNote()), settings.limit ?? .max)
            else { return nil }
            return try await putIfRoom(creates, waitsForPuts: true, expiry) ? true : nil
        }
        while try await line.waitForHead(offer: offer, search: search) == nil {
            try await waitForRoom(for: creates.count)
            if try await putIfRoom(creates, waitsForPuts: true, expiry) { break }
        }
        return true
    }

    /// Puts items in one transaction, exactly once as long as the session lives. Returns `false` if there is no room.
    ///
    /// - Parameter waitsForPuts: see ``QueueProducer/admit(_:limit:at:waitsForPuts:look:)``.
    private func putIfRoom(
        _ creates: [WriteOperation], waitsForPuts: Bool, _ expiry: Expiry
    ) async throws(ZooKeeperError) -> Bool {
        try await awaitConnection()
        var isFirst = false
        let hasRoom = try await producer.admit(
            creates.count, limit: settings.limit, at: settings.path, waitsForPuts: waitsForPuts
        ) {
            () async throws(ZooKeeperError) in
            let look = try await statWithRetry()
            isFirst = look.queue == nil
            return look
        }
        guard hasRoom else { return false }
        var sequence: Int32?
        defer { producer.finish(creates.count, sequence: sequence) }
        do throws(ZooKeeperError) {
            let put = QueuePut(
                key: .init(path: NodeName(settings.path), acl: settings.acl), creates: creates, isFirst: isFirst)
            if let last = try await CallBatcher.run(put, with: client, { await self.put($0) }) {
                sequence = last
                return true
            }
        } catch {
            guard error.code == .cancelled, expiry.isSet else { throw error }
            throw ZooKeeperError(
                .operationTimeout, path: settings.path,
                message: "no reply arrived in time; the outcome is unknown")
        }
        throw ZooKeeperError(.cancelled, path: settings.path)
    }

    /// Puts the items of several calls in one transaction. If the servers reject it, retries each call separately.
    private func put(_ tickets: [BatchTicket<QueuePut>]) async {
        let padding = QueuePadding.padding(for: tickets.flatMap(\.call.creates), rootBytes: client.chroot.utf8.count)
        var sent = tickets
        do throws(ZooKeeperError) {
            // The session may have ended while this batch waited for earlier ones. Failing before anything is sent lets
            // the callers retry on the next session.
            try await awaitConnection()
            let results = try await transactions.performOnce(
                padding: padding, isFirst: tickets.contains(where: \.call.isFirst)
            ) {
                sent = tickets.filter(\.isAwaited)
                return sent.flatMap(\.call.creates)
            }
            var sequence: Int32?
            if case .created(let path, _)? = results?.last { sequence = ContenderName(path)?.sequence }
            for ticket in sent { ticket.answer(.success(sequence)) }
        } catch {
            if sent.count > 1, !error.isOutcomeUnknown, !error.isSessionOver {
                for ticket in sent where ticket.isAwaited { await put([ticket]) }
            } else {
                for ticket in sent { ticket.answer(.failure(error)) }
            }
        }
        for ticket in tickets where !ticket.isAwaited { ticket.answer(.failure(ZooKeeperError(.cancelled))) }
    }

    /// Reads the `Stat` and pin count of the queue's node, retrying after lost connections.
    func statWithRetry() async throws(ZooKeeperError) -> (queue: Stat?, pins: Int) {
        try await makeAttempt().repeating { () async throws(ZooKeeperError) in try await statAndPins() }
    }

    // MARK: - Waiting for room

    /// A producer's node in the line says for how many places it waits, as in `places=5`.
    private static var needPrefix: String { "places=" }

    /// Version 0.2.0 does not say what it waits for.
    private static func need(in note: [UInt8]) -> Int {
        guard note.starts(with: needPrefix.utf8) else { return 1 }
        return Int(String(decoding: note.dropFirst(needPrefix.utf8.count), as: UTF8.self)) ?? 1
    }

    /// Waits until the queue has room for `count` items.
    private func waitForRoom(for count: Int) async throws(ZooKeeperError) {
        let attempt = makeAttempt()
        while true {
            do throws(ZooKeeperError) {
                if let limit = settings.limit, limit > RecipeLimits.longListing.value,
                    let watch = try await OptionalWatches(of: client).watchRecursively(nodes.items)
                {
                    return try await wait(untilAtMost: limit - count, watch, attempt)
                }
                let names = try await attempt.watchChildren(of: nodes.items).names
                let present = names.count { $0 != LastingNode.pinName }
                // Remember the pin, so that the next admission check also leaves it out of the item count.
                if present < names.count { hasSeenPin.store(true, ordering: .relaxed) }
                if present + count <= settings.limit ?? .max { return }
                _ = try await attempt.wait()
            } catch {
                if error.code == .noNode { return }
                try await attempt.recover(from: error)
            }
        }
    }

    /// Waits until the queue holds at most `most` items. Uses a persistent watch and the child count, because setting a
    /// one-shot child watch would transfer every name.
    private func wait(
        untilAtMost most: Int, _ watch: PersistentWatch, _ attempt: Attempt
    ) async throws(ZooKeeperError) {
        // If the watch has ended, return; the next call of `waitForRoom` sets a new one.
        while (try? watch.takeUnread()) != nil, try await count() > most {
            watch.whenUnread(attempt.waker)
            _ = try await attempt.wait(recheckingAfter: FullListing.recheck)
        }
    }
}

/// The items of one put, which may share a transaction with concurrent puts of the same session.
private struct QueuePut: BatchedCall {
    /// The sequence number of the transaction's last item, if it is known.
    typealias Answer = Int32?
    static var width: Int { 4 }
    static var awaitsLastAnswer: Bool { true }

    /// Puts share a transaction only if their ACLs match, because the mark and any new parents get the first put's ACL.
    struct Key: Hashable {
        let path: NodeName
        let acl: [ACL]
    }

    let key: Key
    let creates: [WriteOperation]
    /// Whether the queue was found not to exist.
    let isFirst: Bool

    var share: Int {
        var bytes = 0
        for case .create(let path, let data, _, _) in creates { bytes += path.utf8.count + (data?.count ?? 0) }
        return max(creates.count * 1_000 / RecipeLimits.putBatch.value, bytes * 1_000 / RecipeLimits.sharedBytes.value)
    }
}
