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
    /// Whether the last count has shown a pin, a child that is not an item; see ``LastingNode``.
    private let hasSeenPin = Atomic(false)

    init(_ transactions: QueueTransactions) {
        (client, settings, self.transactions) = (transactions.client, transactions.settings, transactions)
        producer = client.locals[QueueProducer.Table.self].producer(at: settings.path)
    }

    // MARK: - Counting

    /// How many items there are, claimed and paused ones included.
    func count() async throws(ZooKeeperError) -> Int { try await QueueLength(of: nodes, client).count }

    /// Counts the free places, retrying after lost connections.
    ///
    /// - Parameter mark: an existing mark that should get a share of the places.
    /// - Returns: the places, and whether the queue's node is missing.
    /// - Throws: `sequenceExhausted`, or the error of a request.
    func countRoom(for mark: QueueMark? = nil) async throws(ZooKeeperError) -> (room: QueueRoom, isFirst: Bool) {
        let length = try await makeAttempt().until { () async throws(ZooKeeperError) -> QueueLength? in
            let length = try await QueueLength(of: nodes, client, countsMarks: mark != nil)
            guard length.limitVersion == -1 else { return length }
            // No write can be conditional on this version, so step over it. An extra write only causes a new count.
            try await client.setData(at: nodes.limit, to: [])
            return nil
        }
        hasSeenPin.store(length.hasPin, ordering: .relaxed)
        try requireSequenceNumbers(length.queue)
        let limit = settings.limit ?? .max
        var room = QueueRoom(places: limit - length.count, version: length.limitVersion)
        if let mark, let marks = length.marks { room.offerShare(to: mark, among: marks, limit: limit) }
        return (room, length.queue == nil)
    }

    /// Returns the ACL for a transaction that may have to create the node `_limit`.
    func acl(forReserving room: QueueRoom?) async throws(ZooKeeperError) -> [ACL] {
        guard let room, room.version == nil else { return settings.acl }
        return try await makeAttempt().repeating { () throws(ZooKeeperError) in try await sharedACL() }
    }

    private func requireSequenceNumbers(_ queue: Stat?) throws(ZooKeeperError) {
        let areLeft = QueueAdmission.hasSequenceNumbers(queue)
        producer.admission.withLock { $0.hasSequenceNumbers = areLeft }
        guard areLeft else { throw ZooKeeperError(.sequenceExhausted, path: settings.path) }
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
        if try await putIfRoom(creates, expiry) { return true }
        guard waits else { return false }
        let line = QueueLine(at: nodes.putters, of: self, note: Self.needPrefix + "\(creates.count)")
        defer { line.leave() }
        func offer(_ reading: QueuePolls.Reading) -> QueueOffer {
            // A poll does not show the paused items. The room that the head collects can become free when the head
            // changes.
            let pins = hasSeenPin.load(ordering: .relaxed) ? 1 : 0
            let room = (settings.limit ?? .max) - max(0, Int(reading.items?.numChildren ?? 0) - pins)
            return QueueOffer(
                count: room / creates.count,
                counters: [reading.items?.cversion ?? 0, reading.line?.childDeletions ?? 0])
        }
        func search() async throws(ZooKeeperError) -> Bool? {
            let room = try await countRoom().room.places
            // A batch at the head must be able to collect its places. Once they are free, a living head takes them.
            guard room >= creates.count, room >= min(Self.need(in: try await line.headsNote()), settings.limit ?? .max)
            else { return nil }
            return try await putIfRoom(creates, expiry) ? true : nil
        }
        while try await line.waitForHead(offer: offer, search: search) == nil {
            try await waitForRoom(for: creates.count)
            if try await putIfRoom(creates, expiry) { break }
        }
        return true
    }

    /// Puts items in one transaction, exactly once as long as the session lives. Returns `false` if there is no room.
    private func putIfRoom(_ creates: [WriteOperation], _ expiry: Expiry) async throws(ZooKeeperError) -> Bool {
        try await awaitConnection()
        var isFirst = false
        if settings.limit == nil, !producer.admission.withLock({ $0.hasSequenceNumbers }) {
            let queue = try await makeAttempt().repeating { () async throws(ZooKeeperError) in
                try await client.exists(nodes.items)
            }
            try requireSequenceNumbers(queue)
            isFirst = queue == nil
        }
        let key = PutKey(path: NodeName(settings.path), acl: settings.acl, limit: settings.limit)
        do throws(ZooKeeperError) {
            let isPut =
                settings.limit == nil
                ? try await batch(QueuePut<WithoutLimit>(key: key, creates: creates, isFirst: isFirst))
                : try await batch(QueuePut<WithLimit>(key: key, creates: creates, isFirst: false))
            if let isPut { return isPut }
        } catch {
            guard error.code == .cancelled, error.mayHaveWritten, expiry.isSet else { throw error }
            throw ZooKeeperError(
                .operationTimeout, path: settings.path,
                message: "no reply arrived in time; the outcome is unknown")
        }
        throw ZooKeeperError(.cancelled, path: settings.path)
    }

    private func batch<Kind>(_ put: QueuePut<Kind>) async throws(ZooKeeperError) -> Bool? {
        try await CallBatcher.run(put, with: client) { await self.put($0) }
    }

    /// Puts the items of several calls in one transaction. If the servers reject it, retries each call separately.
    private func put<Kind>(_ tickets: [BatchTicket<QueuePut<Kind>>]) async {
        var open = tickets
        do throws(ZooKeeperError) {
            // The session may have ended while this batch waited for earlier ones. Failing before anything is sent lets
            // the callers retry on the next session.
            try await awaitConnection()
            if let limit = settings.limit {
                try await send(&open, within: limit)
            } else {
                _ = try await send(&open, reserving: nil, isFirst: tickets.contains(where: \.call.isFirst))
            }
            for ticket in open { ticket.answer(.success(true)) }
        } catch {
            if open.count > 1, !error.isOutcomeUnknown, !error.isSessionOver {
                for ticket in open where ticket.isAwaited { await put([ticket]) }
            } else {
                for ticket in open { ticket.answer(.failure(error)) }
            }
        }
        for ticket in tickets where !ticket.isAwaited { ticket.answer(.failure(ZooKeeperError(.cancelled))) }
    }

    /// Puts the items of the calls for which there is room. Answers the other calls, and removes them from `tickets`.
    private func send<Kind>(
        _ tickets: inout [BatchTicket<QueuePut<Kind>>], within limit: Int
    ) async throws(ZooKeeperError) {
        func count() -> Int { tickets.reduce(0) { $0 + $1.call.creates.count } }
        var backoff = ConflictBackoff(on: client.runtime, isHot: true)
        while true {
            // Only a producer whose mark exists can get a share. If this write fails, the count says why.
            if limit > QueueRoom.reserve, transactions.marks.next == nil,
                producer.admission.withLock({ $0.hasRivals == true })
            {
                _ = try? await transactions.performOnce { _ in [] }
            }
            let (wanted, mark) = (count(), transactions.marks.next)
            let credit = producer.admission.withLock { $0.takeCredit(for: wanted, limit: limit, mark: mark) }
            let (room, isFirst) = if let credit { (credit, false) } else { try await countRoom(for: mark) }
            backoff.willWrite(with: client)
            var (places, admitted) = (room.places, [BatchTicket<QueuePut<Kind>>]())
            for ticket in tickets where ticket.isAwaited {
                guard !ticket.isCancelled || backoff.conflicts == 0 else {
                    ticket.answer(.failure(ZooKeeperError(.cancelled, path: settings.path)))
                    continue
                }
                guard ticket.call.creates.count <= places else {
                    ticket.answer(.success(false))
                    continue
                }
                places -= ticket.call.creates.count
                admitted.append(ticket)
            }
            tickets = admitted
            guard !tickets.isEmpty else { return }
            do throws(ZooKeeperError) {
                let isShared = try await send(&tickets, reserving: room, isFirst: isFirst)
                let filled = count()
                return producer.admission.withLock { $0.filled(filled, of: room, limit: limit, isShared: isShared) }
            } catch let error where nodes.isTakenRoom(error) {
                producer.admission.withLock { $0.hasRivals = true }
                await backoff.conflicted()
            }
        }
    }

    /// Sends one transaction, and leaves in `tickets` the calls whose items it had.
    ///
    /// - Returns: whether the items went into the room's share.
    private func send<Kind>(
        _ tickets: inout [BatchTicket<QueuePut<Kind>>], reserving room: QueueRoom?, isFirst: Bool
    ) async throws(ZooKeeperError) -> Bool {
        let padding = QueuePadding.padding(for: tickets.flatMap(\.call.creates), rootBytes: client.chroot.utf8.count)
        let acl = try await acl(forReserving: room)
        var isShared = false
        let results = try await transactions.performOnce(padding: padding, isFirst: isFirst, parentsACL: acl) { mark in
            tickets = tickets.filter(\.isAwaited)
            let creates = tickets.flatMap(\.call.creates)
            guard let room else { return creates }
            isShared = room.isShared(by: mark, putting: creates.count)
            return [room.reservation(in: nodes, acl: acl, isShared: isShared)] + creates
        }
        if case .created(let path, _)? = results?.last, let sequence = ContenderName(path)?.sequence {
            let count = tickets.reduce(0) { $0 + $1.call.creates.count }
            producer.admission.withLock { $0.received(sequence: sequence, count: count) }
        }
        return isShared
    }

    // MARK: - Waiting for room

    /// A producer's node in the line says for how many places it waits, as in `places=5`.
    private static var needPrefix: String { "places=" }

    /// Returns the places that a note asks for, and 1 if there is no note.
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
                let present = try await attempt.watchNames(below: nodes.items).count { $0 != LastingNode.pinName }
                let most = (settings.limit ?? .max) - count
                if present <= most, try await self.count() <= most { return }
                // If paused items fill the queue, no watch reports that an operator removes one.
                _ = try await attempt.wait(recheckingAfter: present <= most ? FullListing.recheck : nil)
            } catch {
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

/// Says how many transactions of a session may put items into one queue at once.
private protocol PutKind: Sendable {
    static var width: Int { get }
}

private enum WithoutLimit: PutKind {
    static var width: Int { 4 }
}

/// Concurrent transactions would void each other's ``QueueRoom``.
private enum WithLimit: PutKind {
    static var width: Int { 1 }
}

/// Puts share a transaction only if their ACLs match, because the mark and any new parents get the first put's ACL.
private struct PutKey: Hashable {
    let path: NodeName
    let acl: [ACL]
    let limit: Int?
}

/// The items of one put, which may share a transaction with concurrent puts of the same session.
private struct QueuePut<Kind: PutKind>: BatchedCall {
    /// Whether there was room for the items.
    typealias Answer = Bool
    static var width: Int { Kind.width }
    static var awaitsLastAnswer: Bool { true }

    let key: PutKey
    let creates: [WriteOperation]
    /// Whether the queue was found not to exist.
    let isFirst: Bool

    var share: Int {
        var bytes = 0
        for case .create(let path, let data, _, _) in creates { bytes += path.utf8.count + (data?.count ?? 0) }
        return max(creates.count * 1_000 / RecipeLimits.putBatch.value, bytes * 1_000 / RecipeLimits.sharedBytes.value)
    }
}
