import ConclaveClient
import ConclaveCore
import ConclaveSystem
import RecipeLayouts
import Synchronization

/// The implementation of the FIFO, priority and delay queues for one session.
///
/// A put creates sequential nodes. A take deletes an item, and a claim creates an ephemeral node that reserves the item
/// for one consumer; ``QueueNodes`` shows the layout. Takes and claims first *draw* candidates from a ``QueueWindow``
/// of items that were read ahead, and then race other clients with a conditional transaction. Puts and takes also write
/// a *mark* (``QueueMark``), from which the client learns the outcome after a lost reply.
final class QueueCore<Item: QueueItem>: Sendable {
    private struct State: ~Copyable {
        var window: QueueWindow
        /// Identifies the queue node from which the window was filled; `nil` before the first search.
        var incarnation: QueueIncarnation?
        var search: SharedSearch?
        /// How many calls have asked the window for items.
        var draws = 0
        /// Whether a listing has shown a pin, a child that is not an item; see ``LastingNode``.
        var hasSeenPin = false
        let random: RuntimeRandom
    }

    private let marks: QueueMarkPool
    let client: ZooKeeperClient
    let settings: QueueSettings
    let nodes: QueueNodes
    private let takers: Contenders
    private let putters: Contenders
    private let producer: QueueProducer
    private let listing: QueueListing
    private let state: Mutex<State>

    init(_ client: ZooKeeperClient, _ settings: QueueSettings) {
        self.client = client
        self.settings = settings
        nodes = QueueNodes(items: settings.path)
        takers = Contenders(client, at: nodes.takers, identity: settings.identity, acl: settings.acl)
        putters = Contenders(client, at: nodes.putters, identity: settings.identity, acl: settings.acl)
        producer = client.locals[QueueProducer.Table.self].producer(at: settings.path)
        listing = QueueListing(at: settings.path, ordering: settings.ordering)
        state = Mutex(State(window: QueueWindow(ordering: settings.ordering), random: RuntimeRandom(client.runtime)))
        marks = QueueMarkPool(client, below: nodes.marks)
    }

    var browser: QueueBrowser { QueueBrowser(client: client, nodes: nodes, ordering: settings.ordering) }

    /// Returns the queue that holds this queue's undeliverable items.
    func deadLetters(with sessions: any SessionSource) -> DistributedQueue<[UInt8]> {
        DistributedQueue<[UInt8]>(
            sessions, at: nodes.dead, deliveries: nil, identity: settings.identity, acl: settings.acl)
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
        guard let queue, queue.numChildren > 0, queue.version != 0 || state.withLock({ $0.hasSeenPin }) else {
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
                // Several items may have to wait for room that a later single item does not need.
                let need: AdmissionGates.Need? =
                    creates.count > 1 && settings.limit != nil ? nil : .room(limit: settings.limit)
                let isPut = try await call(need, waitPolicy) { expiry throws(ZooKeeperError) in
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
        // Only the first waiting producer watches the queue. Each of the others watches its predecessor.
        let place = try await waitForTurn(putters)
        defer { place.abandon() }
        repeat {
            try await waitForRoom(for: creates.count)
        } while try await !putIfRoom(creates, waitsForPuts: true, expiry)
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
            let results = try await performOnce(padding: padding, isFirst: tickets.contains(where: \.call.isFirst)) {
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
    private func statWithRetry() async throws(ZooKeeperError) -> (queue: Stat?, pins: Int) {
        try await makeAttempt().repeating { () async throws(ZooKeeperError) in try await statAndPins() }
    }

    // MARK: - Taking and claiming

    /// Takes at least one item and at most `count`; `nil` if the caller does not wait and there is none.
    func take(upTo count: Int, _ waitPolicy: QueueWaitPolicy) async throws(ZooKeeperError) -> [Item]? {
        guard count > 0 else { return [] }
        return try await call(.itemToTake, waitPolicy) { _ throws(ZooKeeperError) -> [Item]? in
            try await self.get(waits: waitPolicy.waits) { snapshot throws(ZooKeeperError) in
                try await self.takeNow(upTo: count, snapshot)?.map(\.item)
            }
        }
    }

    /// Claims an item for a consumer; `nil` if the caller does not wait and there is none.
    func claim(_ waitPolicy: QueueWaitPolicy) async throws(ZooKeeperError) -> QueueDelivery<Item>? {
        try await call(.itemToClaim, waitPolicy) { _ throws(ZooKeeperError) -> QueueDelivery<Item>? in
            try await self.get(waits: waitPolicy.waits) { snapshot throws(ZooKeeperError) in
                try await self.claimNow(snapshot)
            }
        }
    }

    /// Calls `getNow` until it returns a value, waiting in the line of consumers between attempts. If `waits` is false,
    /// tries only once.
    private func get<Value: Sendable>(
        waits: Bool, _ getNow: (QueueSnapshot?) async throws(ZooKeeperError) -> Value?
    ) async throws(ZooKeeperError) -> Value? {
        var place: Hold?
        var snapshot: QueueSnapshot?
        defer { place?.abandon() }
        while true {
            if let got = try await getNow(snapshot.take()) { return got }
            guard waits else { return nil }
            if place?.isLive != true { place = try await waitForTurn(takers) }
            snapshot = try await waitForItem()
            // There is an item for the next waiter too, so leave the line now and let that waiter proceed in parallel.
            if snapshot?.hasSeveral == true {
                place?.abandon()
                place = nil
            }
        }
    }

    /// Takes free items in one transaction; `nil` if there are none.
    private func takeNow(upTo count: Int, _ snapshot: QueueSnapshot?) async throws(ZooKeeperError) -> [DrawnItem<Item>]?
    {
        while true {
            var drawn = try await draw(upTo: count, claims: false, from: snapshot)
            if drawn.isEmpty { return nil }
            while !drawn.isEmpty {
                let chosen = drawn
                let taken = try await settle(&drawn) { () async throws(ZooKeeperError) in
                    let removals = chosen.flatMap { self.nodes.removal(of: $0.candidate, acl: self.settings.acl) }
                    _ = try await self.performOnce(taking: chosen.map(\.candidate)) { removals }
                    return chosen
                }
                if let taken { return taken }
            }
        }
    }

    /// Claims a free item; `nil` if there is none.
    private func claimNow(_ snapshot: QueueSnapshot?) async throws(ZooKeeperError) -> QueueDelivery<Item>? {
        while true {
            var drawn = try await draw(upTo: 1, claims: true, from: snapshot)
            if client.scopes.isClosing {
                // The client is closing, so the item would not be processed, yet a claim would count as a delivery.
                state.withLock { $0.window.giveBack(drawn.map(\.candidate)) }
                throw ZooKeeperError.closing(at: settings.path)
            }
            guard let got = drawn.first else { return nil }
            do throws(ZooKeeperError) {
                let zxid = try await settle(&drawn) { () async throws(ZooKeeperError) in
                    try await self.claim(got.candidate)
                }
                if let zxid { return QueueDelivery(got, claimed: zxid, core: self) }
            } catch {
                // Another library has put an item so large that the claim exceeds the request size limit. Skip it; it
                // can only be taken.
                guard error.code == .badArguments, !QueueClaiming.refusesLargeItems else { throw error }
                state.withLock { $0.window.skip(got.candidate) }
                report(error, "the item \(got.candidate.name.text) is too large to claim, and is skipped")
            }
        }
    }

    /// Runs a transaction that takes, claims or moves the drawn items, and records the outcome in the window.
    ///
    /// - Returns: `nil` if another client got one of the items first. That item is then removed from `drawn`.
    private func settle<R: Sendable>(
        _ drawn: inout [DrawnItem<Item>], _ transaction: @escaping @Sendable () async throws(ZooKeeperError) -> R
    ) async throws(ZooKeeperError) -> R? {
        do throws(ZooKeeperError) {
            let result = try await client.runToEnd(transaction)
            state.withLock { state in
                for got in drawn { state.window.recordWin(got.candidate) }
            }
            return result
        } catch {
            guard let place = drawn.firstIndex(where: { nodes.isLost($0.candidate, to: error) }) else {
                state.withLock { $0.window.giveBack(drawn.map(\.candidate)) }
                throw error
            }
            let lost = drawn.remove(at: place)
            state.withLock { $0.window.recordLoss(lost.candidate) }
            return nil
        }
    }

    /// Claims a free item, and returns the zxid that created the claim.
    private func claim(_ candidate: QueueCandidate) async throws(ZooKeeperError) -> Zxid {
        let id = AttemptID(drawnBy: client)
        let path = nodes.claim(candidate.name)
        let operations = nodes.claiming(
            of: candidate, QueueClaim.data(id, identity: settings.identity), acl: settings.acl)
        // True from the moment the claim is sent until it is certain that the claim was not created.
        var mayHave = false
        do throws(ZooKeeperError) {
            while true {
                do throws(ZooKeeperError) {
                    var zxid = mayHave ? try await client.findWrite(of: id, at: path)?.czxid : nil
                    if zxid == nil {
                        mayHave = true
                        let results = try await perform(operations, on: [candidate])
                        guard case .dataSet(let stat)? = results.last else {
                            throw ZooKeeperError(.protocolViolation, path: path)
                        }
                        zxid = stat.mzxid
                    }
                    // Return the claim only while the session is certainly alive. Otherwise reconnect and look for the
                    // claim again.
                    if let zxid, client.isHolding { return zxid }
                    throw ZooKeeperError(.connectionLoss, path: path)
                } catch {
                    mayHave = error.isOutcomeUnknown || error.code.isWorthReconnecting
                    try await recover(from: error)
                }
            }
        } catch {
            if mayHave, !error.isSessionOver {
                client.cleaner.start { client throws(ZooKeeperError) in
                    try await client.sync(path)
                    if try await client.findWrite(of: id, at: path) != nil { try await client.deleteIfPresent(path) }
                }
            }
            throw error
        }
    }

    // MARK: - Reading ahead

    /// Returns up to `count` items to try, from the read-ahead window or from a new search. The result is empty if no
    /// item is free. Undeliverable items are moved to the dead letters.
    ///
    /// - Parameters:
    ///   - claims: whether the caller will claim the items. If so, the search skips claimed items before it reads them,
    ///     and the delivery limit applies.
    ///   - snapshot: the listing that ended the caller's wait. The search uses it in place of its first listing.
    func draw(upTo count: Int, claims: Bool, from snapshot: QueueSnapshot? = nil) async throws(ZooKeeperError)
        -> [DrawnItem<Item>]
    {
        try await awaitConnection()
        let earlier = state.withLock { state in
            if state.incarnation?.isCurrent == false {
                state.incarnation = nil
                state.window.reset()
            }
            state.draws += 1
            return state.window.searches
        }
        var snapshot = snapshot
        while true {
            let candidates = state.withLock { $0.window.draw(upTo: count, after: earlier) }
            if candidates.isEmpty {
                let (number, hasFound) = try await readAhead(upTo: count, claims: claims, snapshot.take())
                // A search that began before this call may have missed items put since then, so it does not prove the
                // queue empty.
                guard hasFound || number <= earlier else { return [] }
            } else {
                let drawn = try await deliverable(candidates, claims: claims)
                if !drawn.isEmpty { return drawn }
            }
            try await awaitConnection()
        }
    }

    /// Starts a search for free items, or joins the search in progress, and waits for its result.
    ///
    /// - Returns: the serial number of the search, and whether it found a free item.
    private func readAhead(
        upTo count: Int, claims: Bool, _ snapshot: QueueSnapshot?
    ) async throws(ZooKeeperError) -> (Int, Bool) {
        var seen: QueueSnapshot?
        let (shared, search, isFirst) = state.withLock { state -> (SharedSearch, QueueSearch?, Bool) in
            defer { state.search?.waiters += 1 }
            if let shared = state.search { return (shared, nil, false) }
            if state.incarnation == nil { state.window.reset() }
            // Reuse the caller's listing only if no other draw has begun since. Such a draw may share this search, and
            // needs a listing made after its own start.
            if snapshot?.draws == state.draws - 1 { seen = snapshot }
            var random = state.random
            let search = state.window.search(for: count, using: &random)
            let shared = SharedSearch(number: state.window.searches)
            state.search = shared
            return (shared, search, state.incarnation == nil)
        }
        if let search {
            // The search has its own task, so that cancelling one caller does not stop it for the other callers.
            Task(executorPreference: client.runtime.executor) { [self, seen] in
                shared.outcome.fire(await run(search, seen, claims: claims, isFirst: isFirst))
            }
        }
        // The wait throws only when the task is cancelled.
        if let outcome = try? await shared.outcome.wait() { return (shared.number, try outcome.get()) }
        state.withLock { state in
            if state.search?.number == shared.number {
                state.search?.waiters -= 1
            } else if settings.ordering != .arrival {
                state.window.giveBack([])
            }
        }
        throw ZooKeeperError(.cancelled, path: settings.path)
    }

    /// Runs a search, stores its results in the window, and returns whether it found a free item.
    ///
    /// - Parameter isFirst: whether the ``QueueIncarnation`` is still unknown. It is then read concurrently with the
    ///   search.
    private func run(
        _ search: QueueSearch, _ snapshot: QueueSnapshot?, claims: Bool, isFirst: Bool
    ) async -> Result<Bool, ZooKeeperError> {
        // An error here is ignored, because the search reports its own. Without an incarnation, each item is read again
        // before it is taken.
        async let look = isFirst ? try? QueueIncarnation(at: nodes.items, client) : nil
        let result: Result<QueueSearch, ZooKeeperError>
        do throws(ZooKeeperError) {
            result = .success(try await complete(search, snapshot, claims: claims))
        } catch {
            result = .failure(error)
        }
        let incarnation = await look
        state.withLock { state in
            if let incarnation { state.incarnation = incarnation }
            // In a priority or delay queue a new item can come first, so a result that no caller waits for would be
            // stale by the next draw.
            let isWanted = settings.ordering == .arrival || state.search?.waiters != 0
            if isWanted, case .success(let search) = result { state.window.learn(search) }
            state.search = nil
        }
        return result.map { !$0.found.isEmpty }
    }

    /// Reads items until a free one is found, trying cached names before it lists the queue. Lists the claims only when
    /// they can affect the result.
    private func complete(
        _ start: QueueSearch, _ snapshot: QueueSnapshot?, claims: Bool
    ) async throws(ZooKeeperError) -> QueueSearch {
        let now = client.runtime.wallTime.milliseconds
        var (search, knowsClaims) = (start, false)
        if let snapshot {
            search.list(snapshot.free)
            search.learnFirst(snapshot.first)
            knowsClaims = true
        }
        while search.found.isEmpty {
            do throws(ZooKeeperError) {
                let names = search.next(now: now)
                if !names.isEmpty {
                    search.learn(try await client.dataOfMany(names.map(nodes.item)), at: names)
                    // An item with version 0 was never delivered, so it cannot have a claim.
                    guard !knowsClaims, search.found.contains(where: { $0.version != 0 }) else { continue }
                } else {
                    if search.hasListedAll { break }
                    search.list(try await listing.names(all: search.hasListed, with: client))
                    knowsClaims = false
                    guard claims, !search.names.isEmpty else { continue }
                }
                search.exclude(Set(names: try await client.childrenIfPresent(of: nodes.claims)))
                knowsClaims = true
            } catch {
                try await recover(from: error)
                (search, knowsClaims) = (start, false)
            }
        }
        return search
    }

    /// Decodes the candidates and returns the deliverable ones. A node with several Curator items is split. An item
    /// that cannot be decoded, or has reached the delivery limit, goes to the dead letters.
    private func deliverable(_ candidates: [QueueCandidate], claims: Bool) async throws(ZooKeeperError) -> [DrawnItem<
        Item
    >] {
        let deliveryLimit = claims ? settings.deliveryLimit ?? .max : .max
        var usable: [DrawnItem<Item>] = []
        for (place, candidate) in candidates.enumerated() {
            let contents = QueueBrowser.contents(of: candidate.data, in: candidate.name)
            let problem: any Error
            do {
                guard contents.count == 1 else { throw Undeliverable.notOneItem }
                guard candidate.version < deliveryLimit else { throw Undeliverable.deliveryLimit }
                let item = try Item(queueBytes: contents[0])
                usable.append(DrawnItem(item: item, candidate: candidate, bytes: contents[0]))
                continue
            } catch {
                problem = error
            }
            do {
                if contents.count > 1 {
                    try await split(candidate, contents)
                } else {
                    try await moveToDeadLetters(candidate, contents, because: problem)
                }
            } catch {
                let untried = usable.map(\.candidate) + candidates[place...]
                state.withLock { $0.window.giveBack(untried) }
                throw error
            }
        }
        return usable
    }

    // MARK: - Waiting for an item or for room

    /// Joins a first-in, first-out line of waiters, and returns on reaching its head. Only the head watches the queue,
    /// so a change wakes one client.
    private func waitForTurn(_ line: Contenders) async throws(ZooKeeperError) -> Hold {
        guard let hold = try await line.acquire(.lock, patience: .wait, deadline: .never, as: nil) else {
            preconditionFailure("an acquire without a deadline returned no hold and no error")
        }
        return hold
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
                if present < names.count { state.withLock { $0.hasSeenPin = true } }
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
            _ = try await attempt.wait(upTo: QueueListing.recheck)
        }
    }

    /// Waits until an item is due and unclaimed, ignoring items that this client cannot read or has skipped.
    ///
    /// - Returns: the listing that shows the item; `nil` if the caller has to search beyond the head of a long queue.
    private func waitForItem() async throws(ZooKeeperError) -> QueueSnapshot? {
        let attempt = makeAttempt()
        var predicted: String?
        while true {
            do throws(ZooKeeperError) {
                let draws = state.withLock { $0.draws }
                let isLong = listing.isLong
                let look = isLong ? try await watchLongQueue(attempt) : try await watchQueue(predicted, attempt)
                let ignored = state.withLock { $0.incarnation?.isCurrent == true ? $0.window.ignored : [] }
                var free = look.items
                free.names.removeAll { look.claimed.contains($0.text) }
                let useful = ignored.isEmpty ? free.names : free.names.filter { !ignored.contains($0.text) }
                let now = client.runtime.wallTime.milliseconds
                let due = settings.ordering == .due ? useful.prefix { $0.rank <= now }.count : useful.count
                if due > 0 { return QueueSnapshot(free: free, first: look.first, hasSeveral: due > 1, draws: draws) }
                predicted = look.nextName
                try await renewIncarnation()
                // Sleep for at most a minute, because the wall clock may be adjusted meanwhile.
                let untilNext = useful.first.map { Duration.milliseconds(min($0.rank - now, 60_000)) }
                let limit = isLong ? min(untilNext ?? QueueListing.recheck, QueueListing.recheck) : untilNext
                _ = try await attempt.wait(upTo: limit)
                // The listed head of the queue has no usable item, but more items follow it.
                if free.isTruncated, useful.isEmpty { return nil }
            } catch {
                try await attempt.recover(from: error)
            }
        }
    }

    /// The items and claims that a waiting consumer has listed. Watches on them wake the consumer when they change.
    private struct WatchedQueue {
        let items: QueueHead
        let claimed: Set<NodeName>
        var first: (name: String, node: NodeData)?
        /// The name that the next item will get if its producer uses this client's layout.
        var nextName: String?
    }

    /// Lists and watches the items and the claims in one round trip.
    ///
    /// - Parameter predicted: the predicted name of a new item, whose data is read in the same round trip.
    private func watchQueue(_ predicted: String?, _ attempt: Attempt) async throws(ZooKeeperError) -> WatchedQueue {
        while true {
            var pipeline = Pipeline(client)
            let items = pipeline.watchNames(below: nodes.items)
            let claims = pipeline.watchNames(below: nodes.claims)
            let first = predicted.map { ($0, pipeline.data(at: NodePath.text(of: $0, below: nodes.items))) }
            await pipeline.send()
            guard let (children, change) = try await items.valueIfPresent() else {
                // The node is persistent, because an empty container would be removed and its sequence numbers would
                // restart.
                try await attempt.makeParents(nodes.items, .persistent)
                continue
            }
            attempt.arm(change, .children)
            var look = WatchedQueue(
                items: listing.listed(children.names, with: client), claimed: try await claimed(claims, attempt))
            // This read is speculative. If it fails, the search reads the item again and handles the error.
            if let (name, answer) = first, let node = try? await answer.value() { look.first = (name, node) }
            if settings.ordering == .arrival, let prefix = settings.layout.prefix(for: .atTheEnd) {
                look.nextName = prefix + ContenderName.digits(of: SequentialName.nextNumber(below: children.stat))
            }
            return look
        }
    }

    private func watchLongQueue(_ attempt: Attempt) async throws(ZooKeeperError) -> WatchedQueue {
        var pipeline = Pipeline(client)
        let claims = pipeline.watchNames(below: nodes.claims)
        await pipeline.send()
        let items = try await listing.names(all: false, with: client)
        listing.whenChanged(attempt.waker)
        return WatchedQueue(items: items, claimed: try await claimed(claims, attempt))
    }

    /// Returns the names of the claimed items. Keeps the watch only if there are claims, since only the release of a
    /// claim can free an item.
    private func claimed(
        _ answer: Pending<(children: Children, change: Watch)>, _ attempt: Attempt
    ) async throws(ZooKeeperError) -> Set<NodeName> {
        guard let (children, change) = try await answer.valueIfPresent() else { return [] }
        if !children.names.isEmpty { attempt.arm(change, .children) }
        return Set(names: children.names)
    }

    /// Refreshes an outdated ``QueueIncarnation`` while the consumer is idle, so that the request does not delay the
    /// next take.
    private func renewIncarnation() async throws(ZooKeeperError) {
        guard state.withLock({ $0.search == nil && $0.incarnation?.isCurrent == false }) else { return }
        let new = try await QueueIncarnation(at: nodes.items, client)
        state.withLock { state in
            guard state.search == nil, state.incarnation?.isCurrent == false else { return }
            state.incarnation = new
            state.window.reset()
        }
    }

    // MARK: - Dead letters

    /// Splits a node that holds several Curator items into one node for each, at the end of the queue. The items go to
    /// the dead letters if the queue's sequence numbers are exhausted.
    private func split(_ candidate: QueueCandidate, _ contents: [[UInt8]]) async throws(ZooKeeperError) {
        do throws(ZooKeeperError) {
            try await move(candidate, to: nodes.prefix(of: candidate), contents.map { CuratorEnvelope.seal([$0]) })
        } catch let error where error.code == .sequenceExhausted {
            try await moveToDeadLetters(candidate, contents, because: error)
        }
    }

    /// Moves an item to the dead letters. If their sequence numbers are exhausted, this client skips the item instead.
    private func moveToDeadLetters(
        _ candidate: QueueCandidate, _ contents: [[UInt8]], because problem: any Error
    ) async throws(ZooKeeperError) {
        do throws(ZooKeeperError) {
            try await move(candidate, to: NodePath.text(of: QueueMarks.zooKeeper, below: nodes.dead), contents)
            reportDeadLetter(candidate.name.text, because: problem)
        } catch let error where error.code == .sequenceExhausted {
            state.withLock { $0.window.skip(candidate) }
            report(problem, "the item \(candidate.name.text) is skipped, since the dead letters have no numbers left")
        }
    }

    func reportDeadLetter(_ name: String, because problem: any Error) {
        report(problem, "the item \(name) goes to the dead letters")
    }

    /// Reports an error that no call of the queue throws.
    func report(_ error: any Error, _ consequence: @autoclosure () -> String) {
        client.report(error, of: "queue", at: settings.path, consequence())
    }

    private func move(
        _ candidate: QueueCandidate, to path: String, _ payloads: [[UInt8]]
    ) async throws(ZooKeeperError) {
        let creates = payloads.map {
            WriteOperation.create(path, $0, mode: .persistentSequential, acl: settings.acl)
        }
        do throws(ZooKeeperError) {
            try await client.runToEnd { () async throws(ZooKeeperError) in
                try await self.move([candidate], creates)
            }
        } catch {
            // Ignore the error if the item has already been moved or taken, whether by this client or by another.
            guard nodes.isLost(candidate, to: error) else { throw error }
        }
        state.withLock { $0.window.recordWin(candidate) }
    }

    /// Removes the candidates and performs `creates` in one transaction. Retrying after a lost reply is safe: if the
    /// first transaction was applied, the candidates are gone and the retry fails.
    private func move(
        _ candidates: [QueueCandidate], _ creates: [WriteOperation]
    ) async throws(ZooKeeperError) {
        let operations = candidates.flatMap { nodes.removal(of: $0, acl: settings.acl) } + creates
        while true {
            do throws(ZooKeeperError) {
                _ = try await perform(operations, on: candidates)
                return
            } catch {
                try await recover(from: error)
            }
        }
    }

    /// Moves dead letters back into the queue as new items, oldest first.
    ///
    /// - Parameter place: the position, priority or due time that the items get.
    /// - Returns: the number of items moved.
    func retryDeadLetters(at place: ItemPlace, limit: Int?) async throws(ZooKeeperError) -> Int {
        let prefix = try prefix(for: place)
        let letters = deadLetters(with: client).core
        // Fix the count now, so that this call does not retry items that become dead letters again while it runs.
        let limit = min(limit ?? .max, try await letters.count())
        let path = NodePath.text(of: prefix, below: nodes.items)
        var count = 0
        while count < limit {
            guard QueueAdmission.hasSequenceNumbers(try await statWithRetry().queue) else {
                throw ZooKeeperError(.sequenceExhausted, path: settings.path)
            }
            let moved = try await letters.moveFirst(upTo: min(limit - count, Self.batchLimit)) { [settings] letter in
                .create(path, settings.layout.data(for: letter), mode: .persistentSequential, acl: settings.acl)
            }
            guard moved > 0 else { break }
            count += moved
        }
        return count
    }

    /// Atomically replaces up to `count` free items at the head with the nodes that `create` describes, and returns how
    /// many were moved. Skips items that other clients get first.
    private func moveFirst(
        upTo count: Int, _ create: @escaping @Sendable ([UInt8]) -> WriteOperation
    ) async throws(ZooKeeperError) -> Int {
        var most = count
        while true {
            var drawn = try await draw(upTo: most, claims: true)
            if drawn.isEmpty { return 0 }
            while !drawn.isEmpty {
                do throws(ZooKeeperError) {
                    let letters = drawn
                    let moved = try await settle(&drawn) { () async throws(ZooKeeperError) in
                        try await self.move(letters.map(\.candidate), letters.map { create($0.bytes) })
                        return letters.count
                    }
                    if let moved { return moved }
                } catch {
                    // The batch may exceed these servers' request size limit, so retry with half as many items.
                    guard error.code == .badArguments, drawn.count > 1 else { throw error }
                    most = drawn.count / 2
                    drawn = []
                }
            }
        }
    }

    // MARK: - Transactions

    /// Creates an ``Attempt`` on demand. Only calls that wait or recover from an error need one.
    private func makeAttempt() -> Attempt { Attempt(client, settings.path, settings.acl) }

    /// Reconnects and syncs after a lost connection, and rethrows any other error.
    private func recover(from error: ZooKeeperError) async throws(ZooKeeperError) {
        try await makeAttempt().recover(from: error)
    }

    /// Performs a transaction, creating any missing parents of its new nodes.
    ///
    /// - Parameters:
    ///   - wanted: the operations, evaluated again each time the transaction is sent.
    ///   - candidates: the items that the transaction takes, claims or moves.
    ///   - isFirst: whether the queue was found not to exist.
    /// - Throws: `noNode` if a candidate's name now belongs to a different item; `sequenceExhausted`.
    func perform(
        _ wanted: @autoclosure () -> [WriteOperation], on candidates: [QueueCandidate] = [], isFirst: Bool = false
    ) async throws(ZooKeeperError) -> [OperationResult] {
        lazy var attempt = makeAttempt()
        var operations = wanted()
        var parents = QueueParents(for: operations, nodes, of: client, acl: settings.acl, areMissing: isFirst)
        while true {
            try await confirm(candidates)
            do throws(ZooKeeperError) {
                guard !parents.isEmpty else { return try await client.transaction(operations) }
                var pipeline = Pipeline(client)
                parents.provide(in: &pipeline)
                let answer = pipeline.transaction(operations)
                await pipeline.send()
                defer { parents.found() }
                return try await answer.value()
            } catch {
                guard let failed = operations.first(where: { $0.path == error.path }),
                    case .create(let path, _, let mode, _) = failed, let parent = NodePath(path).parent
                else { throw error }
                // An exhausted sequence counter repeats its last number, so the create collides with an existing node.
                if error.code == .nodeExists, mode.isSequential {
                    throw ZooKeeperError(.sequenceExhausted, path: parent.text)
                }
                guard error.code == .noNode else { throw error }
                try await parents.missed(parent.text, isNumbered: mode.isSequential, attempt)
                operations = wanted()
            }
        }
    }

    /// Reads items again if the queue's node may have been replaced since they were read; see ``QueueIncarnation``.
    private func confirm(_ candidates: [QueueCandidate]) async throws(ZooKeeperError) {
        let unverified = state.withLock { state in candidates.filter { state.incarnation?.contains($0) != true } }
        guard !unverified.isEmpty else { return }
        try await client.sync(nodes.items)
        let found = try await client.dataOfMany(unverified.map { nodes.item($0.name) })
        for (candidate, node) in zip(unverified, found) where node?.stat.czxid != candidate.created {
            throw ZooKeeperError(.noNode, path: nodes.item(candidate.name))
        }
    }

    /// Performs a transaction exactly once. The transaction also writes an attempt id to a ``QueueMark`` node, which
    /// shows after a lost reply whether the transaction was applied.
    ///
    /// - Parameters:
    ///   - padding: the number of bytes to add to the request; see ``QueuePadding``.
    ///   - taking: the items that the transaction removes. If it was applied but the call is cancelled, they are
    ///     restored in the background.
    ///   - operations: called each time the transaction is sent.
    /// - Returns: the results; `nil` if the transaction was applied but its reply was lost.
    /// - Throws: an error whose outcome is unknown if the transaction may have been applied. If the session has
    ///   expired, its cause is ``UnknownOutcome``, which keeps the call from being repeated on the next session.
    private func performOnce(
        padding: Int = 0, taking: [QueueCandidate] = [], isFirst: Bool = false, _ operations: () -> [WriteOperation]
    ) async throws(ZooKeeperError) -> [OperationResult]? {
        var repair = taking.isEmpty ? nil : try client.reserveRepair(ofQueueAt: settings.path)
        defer { repair.map(client.repairs.end) }
        let id = AttemptID(drawnBy: client)
        var mark = marks.take()
        // True from the moment the transaction is sent until it is certain that it was not applied.
        var mayBeDone = false
        do throws(ZooKeeperError) {
            while true {
                var isSending = false
                do throws(ZooKeeperError) {
                    let isDone = mayBeDone ? try await client.findWrite(of: id, at: mark.path) != nil : false
                    var results: [OperationResult]?
                    if !isDone {
                        (mayBeDone, isSending) = (true, true)
                        let note = mark.write(id, padding: padding, acl: settings.acl)
                        results = try await perform([note] + operations(), on: taking, isFirst: isFirst)
                    }
                    mark.exists = true
                    marks.giveBack(mark)
                    return results
                } catch {
                    // Only a rejection of the transaction proves that it was not applied. A failed read of the mark
                    // proves nothing.
                    if isSending {
                        mayBeDone = error.isOutcomeUnknown || error.code.isWorthReconnecting || error.isSessionOver
                    }
                    switch error.code {
                    case .nodeExists where error.path == mark.path: mark.exists = true
                    case .noNode where error.path == mark.path: mark.exists = false
                    default: try await recover(from: error)
                    }
                }
            }
        } catch {
            if mayBeDone, !error.isSessionOver {
                undo(id, mark, restoring: taking, for: repair.take())
            } else {
                marks.giveBack(mark)
            }
            guard mayBeDone, error.code == .sessionExpired else { throw error.afterWrite(if: mayBeDone) }
            throw ZooKeeperError(error.code, path: error.path, message: error.message, underlying: UnknownOutcome())
                .afterWrite()
        }
    }

    /// Deletes an abandoned attempt's mark in the background, and restores the items if the attempt did remove them.
    /// One transaction does both, so the items are restored only once.
    func undo(
        _ attempt: AttemptID, _ mark: QueueMark, restoring items: [QueueCandidate],
        for repair: PendingRepairs.Repair? = nil
    ) {
        let work: Cleaner.Work = { [self] client throws(ZooKeeperError) in
            guard !items.isEmpty else { return try await client.deleteIfPresent(mark.path) }
            // Send both reads in one round trip, because the link is probably slow and the client may be closing.
            var pipeline = Pipeline(client)
            let parent = pipeline.exists(nodes.items)
            await pipeline.send()
            guard try await client.findWrite(of: attempt, at: mark.path, consistency: .latest) != nil else {
                return try await client.deleteIfPresent(mark.path)
            }
            let hasSequenceNumbers = QueueAdmission.hasSequenceNumbers(try await parent.value())
            let creates = items.map {
                nodes.restoration(of: $0, hasSequenceNumbers: hasSequenceNumbers, acl: settings.acl)
            }
            _ = try await perform([.delete(mark.path)] + creates)
        }
        client.cleaner.run(work, for: repair)
    }

    // MARK: - Deadlines and cancellation

    /// Waits for a connection if there is none. Callers do this before they send a transaction, because until then a
    /// cancellation can take effect at once.
    private func awaitConnection() async throws(ZooKeeperError) {
        if Task.isCancelled { throw ZooKeeperError(.cancelled, path: settings.path) }
        let state = client.state
        guard client.lacksConnection || state == .connecting || state.isOver else { return }
        try await client.awaitConnection(for: settings.path)
    }

    /// Runs one put, take or claim within its deadline. A call that may wait and has a need is subject to the
    /// session's ``AdmissionControl``. A non-blocking call ends as soon as there is no connection.
    private func call<R: Sendable>(
        _ need: AdmissionGates.Need?, _ waitPolicy: QueueWaitPolicy,
        _ work: @escaping @Sendable (Expiry) async throws(ZooKeeperError) -> R
    ) async throws(ZooKeeperError) -> R {
        let deadline =
            switch waitPolicy {
            case .once: Deadline(whileConnected: client, path: settings.path)
            case .until(let deadline): deadline
            }
        // Consumers that time out are no reason for a warning, because they do so whenever the queue is empty.
        let recipe: String? = if case .room = need { "queue" } else { nil }
        // Consumers add nodes only to the state of the queue, so their cleanups do not hold puts back.
        let place = recipe == nil ? settings.path + QueueMarks.stateSuffix : settings.path
        let admission: Admission? =
            if waitPolicy.waits, let need {
                try await Admission(
                    .init(need, at: place, warningAs: recipe), for: settings.path, of: client, by: deadline)
            } else {
                nil
            }
        return try await deadline.limit { [self] (expiry: Expiry) async throws(ZooKeeperError) -> R in
            do throws(ZooKeeperError) {
                guard let admission else { return try await work(expiry) }
                return try await admission.run { () async throws(ZooKeeperError) in try await work(expiry) }
            } catch {
                throw explainCancellation(error, expiry)
            }
        }
    }

    /// Turns `cancelled` into `deadlineExceeded` if the deadline caused the cancellation. Other errors are unchanged.
    private func explainCancellation(_ error: ZooKeeperError, _ expiry: Expiry) -> ZooKeeperError {
        guard error.code == .cancelled else { return error }
        // Name a skipped item in the message, so that the user learns why a non-empty queue delivered nothing.
        let message = state.withLock { $0.window.skipped }.min().map {
            ZooKeeperError.Code.deadlineExceeded.explanation
                + "; \($0.text) is too large to claim and can only be taken"
        }
        return expiry.error(at: settings.path, on: client, message).afterWrite(if: error.mayHaveWritten)
    }
}

// MARK: - Supporting types

/// A search for free items that is in progress. Concurrent callers share it.
private struct SharedSearch {
    let number: Int
    /// Tells all waiting callers whether the search found a free item.
    let outcome = OneShot<Result<Bool, ZooKeeperError>>()
    var waiters = 0
}

/// Encodes the data of a claim node: the attempt id, a space, and the consumer's identity, truncated if it is too long.
enum QueueClaim {
    static func data(_ attempt: AttemptID, identity: String) -> [UInt8] {
        Array("\(attempt.text) \(identity.prefix(bytes: QueuePadding.identityBytes))".utf8)
    }

    static func identity(in data: [UInt8]) -> String {
        String(decoding: QueueMarks.consumer(inClaim: data), as: UTF8.self)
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

package enum QueueClaiming {
    /// Whether a claim throws `badArguments` for an item that is too large to claim, instead of skipping it. Set by
    /// callers that fall back to taking the item.
    @TaskLocal package static var refusesLargeItems = false
}

/// A decoded item from the read-ahead window, which the caller can now try to take or claim.
struct DrawnItem<Item: QueueItem>: Sendable {
    let item: Item
    let candidate: QueueCandidate
    /// The item's bytes, without Curator's envelope.
    let bytes: [UInt8]
}

/// The listing that ended a consumer's wait. The following search reuses it to save a round trip.
struct QueueSnapshot: Sendable {
    /// The items that are not claimed.
    let free: QueueHead
    /// An item whose name was predicted, so that its data was read in the same round trip as the listing.
    let first: (name: String, node: NodeData)?
    /// Whether more than one item can be taken now.
    let hasSeveral: Bool
    /// The number of calls of `QueueCore.draw` that had begun before the listing was requested.
    let draws: Int
}

/// Why an item is not delivered, apart from an error in decoding it.
enum Undeliverable: String, Error, CustomStringConvertible {
    case notOneItem = "its node does not hold exactly one item"
    case deliveryLimit = "it has reached the delivery limit"

    var description: String { rawValue }
}

/// The underlying error of a put or take that may have been applied, and so must not be retried on the next session.
struct UnknownOutcome: Error, CustomStringConvertible {
    var description: String { "a transaction got no reply: the outcome is unknown" }
}

extension ZooKeeperClient {
    /// Keeps the session open until a take has handed its items to the caller or has put them back. A service may
    /// cancel the take and close the client at the same moment.
    fileprivate func reserveRepair(ofQueueAt path: String) throws(ZooKeeperError) -> PendingRepairs.Repair {
        let (repair, isTooLate) = repairs.begin(
            "put back the items of an interrupted take", at: path)
        guard isTooLate else { return repair }
        repairs.end(repair)
        throw .closing(at: path)
    }

    /// Returns the `Stat` of a mark or claim if this session owns it and it holds the attempt's id, which proves that
    /// the attempt's transaction was applied. Otherwise returns `nil`.
    fileprivate func findWrite(of attempt: AttemptID, at path: String, consistency: ReadConsistency = .sequential)
        async throws(ZooKeeperError) -> Stat?
    {
        do throws(ZooKeeperError) {
            let node = try await data(at: path, consistency: consistency)
            let isOwn = node.stat.ephemeralOwner == sessionID && node.bytes.starts(with: attempt.text.utf8)
            return isOwn ? node.stat : nil
        } catch let error where error.code == .noNode {
            return nil
        }
    }
}

/// How long a call waits for an item, for room, or for a connection.
enum QueueWaitPolicy: Sendable {
    case once
    case until(Deadline)

    var waits: Bool {
        switch self {
        case .once: false
        case .until: true
        }
    }
}
