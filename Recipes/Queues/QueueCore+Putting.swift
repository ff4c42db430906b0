import ConclaveClient
import ConclaveCore
import RecipeLayouts
import Synchronization

/// The items of one call that go into one transaction, with those of other calls.
private struct QueuePut: BatchedCall {
    /// The number of the last item of the transaction, if it is known.
    typealias Answer = Int32?
    static var width: Int { 4 }
    static var awaitsLastAnswer: Bool { true }

    /// The mark and the parents get the access list of the first call.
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

extension QueueCore {
    /// The most items, and bytes, of one transaction.
    static var batchLimit: Int { RecipeLimits.putBatch.value }
    static var batchBytes: Int { RecipeLimits.putBatchBytes.value }

    /// What the names of items begin with that go to this place.
    func prefix(for place: ItemPlace) throws(ZooKeeperError) -> String {
        if let prefix = settings.layout.prefix(for: place) { return prefix }
        throw ZooKeeperError(
            .badArguments, path: settings.path, message: "the layout of this queue has no place \(place)")
    }

    /// Puts items one behind the other, in transactions of at most a hundred.
    ///
    /// - Parameter rest: loses those that have been put.
    /// - Returns: whether there was room; in parts only if nobody was to wait and the first parts had room.
    func put(
        _ rest: inout ArraySlice<[UInt8]>, prefix: String, _ patience: QueuePatience
    ) async throws(ZooKeeperError) -> Bool {
        let path = NodePath.text(of: prefix, below: nodes.items)
        let (deadline, waits) = (deadline(patience), patience.waits)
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
                let isPut = try await deadline.limit { (expiry: Expiry) async throws(ZooKeeperError) -> Bool in
                    try await self.put(creates, waits: waits, expiry)
                }
                guard isPut else { return false }
            } catch {
                guard error.code == .badArguments, !(error.underlying is UnknownOutcome) else { throw error }
                guard creates.count > 1 else { throw refusal(of: rest.first?.count ?? 0, error) }
                // The servers may take less at once than others do: each item may still fit.
                countLimit = creates.count / 2
                continue
            }
            rest = rest.dropFirst(creates.count)
        }
        return true
    }

    private func refusal(of bytes: Int, _ error: ZooKeeperError) -> ZooKeeperError {
        ZooKeeperError(
            error.code, path: settings.path, message: "an item of \(bytes) bytes was not put: \(error.message)",
            underlying: error.underlying)
    }

    private func put(
        _ creates: [WriteOperation], waits: Bool, _ expiry: Expiry
    ) async throws(ZooKeeperError) -> Bool {
        do throws(ZooKeeperError) {
            if try await putIfRoom(creates, insists: !waits, expiry) { return true }
            guard waits else { return false }
            // One of those who wait watches the queue, the others the one before them.
            let place = try await standInLine(putters)
            defer { place.abandon() }
            repeat {
                try await waitForRoom(for: creates.count)
            } while try await !putIfRoom(creates, insists: true, expiry)
            return true
        } catch {
            throw explained(error, expiry)
        }
    }

    /// Puts items in one transaction, once as long as the session lives; `false` if there is no room for them.
    ///
    /// - Parameter insists: see ``QueueProducer/admit(_:limit:at:insists:look:)``.
    private func putIfRoom(
        _ creates: [WriteOperation], insists: Bool, _ expiry: Expiry
    ) async throws(ZooKeeperError) -> Bool {
        try await awaitConnection()
        var isFirst = false
        let hasRoom = try await producer.admit(
            creates.count, limit: settings.limit, at: settings.path, insists: insists
        ) {
            () async throws(ZooKeeperError) in
            let look = try await lookSurely()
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
                message: "no answer came in time; the outcome is unknown")
        }
        throw ZooKeeperError(.cancelled, path: settings.path)
    }

    /// Puts the items of several calls in one transaction; call by call if the servers refuse that.
    private func put(_ tickets: [BatchTicket<QueuePut>]) async {
        let padding = QueueRoom.padding(for: tickets.flatMap(\.call.creates), rootBytes: client.chroot.utf8.count)
        var sent = tickets
        do throws(ZooKeeperError) {
            // The batch may have waited for others. What has not been sent can go on with the next session.
            try await awaitConnection()
            let results = try await performOnce(padding: padding, isFirst: tickets.contains(where: \.call.isFirst)) {
                sent = tickets.filter(\.isAwaited)
                return sent.flatMap(\.call.creates)
            }
            var sequence: Int32?
            if case .created(let path, _)? = results?.last { sequence = ContenderName(path)?.sequence }
            for ticket in sent { ticket.answer(.success(sequence)) }
        } catch {
            if sent.count > 1, !error.isOutcomeUnknown, !error.isSessionOver, !(error.underlying is UnknownOutcome) {
                for ticket in sent where ticket.isAwaited { await put([ticket]) }
            } else {
                for ticket in sent { ticket.answer(.failure(error)) }
            }
        }
        for ticket in tickets where !ticket.isAwaited { ticket.answer(.failure(ZooKeeperError(.cancelled))) }
    }

    /// See ``look()``; through lost connections.
    func lookSurely() async throws(ZooKeeperError) -> (queue: Stat?, pins: Int) {
        try await makeAttempt().repeating { () async throws(ZooKeeperError) in try await look() }
    }
}
