import ConclaveClient
import ConclaveCore
import RecipeLayouts
import Synchronization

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

extension QueueCore {
    /// The maximum number of items in one transaction. `batchBytes` limits their total size.
    static var batchLimit: Int { RecipeLimits.putBatch.value }
    static var batchBytes: Int { RecipeLimits.putBatchBytes.value }

    /// Returns the name prefix of items that are put at `place`. Throws if the queue's layout cannot express that
    /// place.
    func prefix(for place: ItemPlace) throws(ZooKeeperError) -> String {
        if let prefix = settings.layout.prefix(for: place) { return prefix }
        throw ZooKeeperError(
            .badArguments, path: settings.path, message: "the layout of this queue has no place \(place)")
    }

    /// Puts items in order, in transactions of at most a hundred.
    ///
    /// - Parameter rest: the payloads still to put. Each batch is removed from it once that batch is in the queue.
    /// - Returns: `false` if a non-blocking call found the queue full. Earlier batches stay in the queue.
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
                // The batch may exceed these servers' request size limit although each item fits, so halve the batch.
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
            // Only the first waiting producer watches the queue. Each of the others watches its predecessor.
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

    /// Puts items in one transaction, exactly once as long as the session lives. Returns `false` if there is no room.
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

    /// Puts the items of several calls in one transaction. If the servers reject it, retries each call separately.
    private func put(_ tickets: [BatchTicket<QueuePut>]) async {
        let padding = QueueRoom.padding(for: tickets.flatMap(\.call.creates), rootBytes: client.chroot.utf8.count)
        var sent = tickets
        do throws(ZooKeeperError) {
            // The session may have ended while this batch waited for earlier ones. Failing before anything is sent lets
            // the callers retry on the next session.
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

    /// Reads the `Stat` and pin count of the queue's node, retrying after lost connections.
    func lookSurely() async throws(ZooKeeperError) -> (queue: Stat?, pins: Int) {
        try await makeAttempt().repeating { () async throws(ZooKeeperError) in try await look() }
    }
}
