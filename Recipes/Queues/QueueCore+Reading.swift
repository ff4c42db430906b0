import ConclaveClient
import ConclaveCore
import ConclaveSystem
import Synchronization

/// A decoded item from the read-ahead window, which the caller can now try to take or claim.
struct QueueGot<Item: QueueItem>: Sendable {
    let item: Item
    let candidate: QueueCandidate
    /// The item's bytes, without Curator's envelope.
    let bytes: [UInt8]
}

/// Reading ahead: what is handed out next, and what is no item.
extension QueueCore {
    /// Returns up to `count` items to try, from the read-ahead window or from a new search. The result is empty if no
    /// item is free. Undeliverable items are moved to the dead letters.
    ///
    /// - Parameters:
    ///   - claims: whether the caller will claim the items. If so, the search skips claimed items before it reads them,
    ///     and the delivery limit applies.
    ///   - sighting: the listing that ended the caller's wait. The search uses it in place of its first listing.
    func draw(upTo count: Int, claims: Bool, from sighting: QueueSighting? = nil) async throws(ZooKeeperError)
        -> [QueueGot<Item>]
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
        var sighting = sighting
        while true {
            let candidates = state.withLock { $0.window.draw(upTo: count, after: earlier) }
            if candidates.isEmpty {
                let (number, hasFound) = try await readAhead(upTo: count, claims: claims, sighting.take())
                // A search that began before this call may have missed items put since then, so it does not prove the
                // queue empty.
                guard hasFound || number <= earlier else { return [] }
            } else {
                let drawn = try await sort(candidates, claims: claims)
                if !drawn.isEmpty { return drawn }
            }
            try await awaitConnection()
        }
    }

    /// Starts a search for free items, or joins the search in progress, and waits for its result.
    ///
    /// - Returns: the serial number of the search, and whether it found a free item.
    private func readAhead(
        upTo count: Int, claims: Bool, _ sighting: QueueSighting?
    ) async throws(ZooKeeperError) -> (Int, Bool) {
        var seen: QueueSighting?
        let (shared, search, isFirst) = state.withLock { state -> (SharedSearch, QueueSearch?, Bool) in
            defer { state.search?.waiters += 1 }
            if let shared = state.search { return (shared, nil, false) }
            if state.incarnation == nil { state.window.reset() }
            // Reuse the caller's listing only if no other draw has begun since. Such a draw may share this search, and
            // needs a listing made after its own start.
            if sighting?.draws == state.draws - 1 { seen = sighting }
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
        _ search: QueueSearch, _ sighting: QueueSighting?, claims: Bool, isFirst: Bool
    ) async -> Result<Bool, ZooKeeperError> {
        // An error here is ignored, because the search reports its own. Without an incarnation, each item is read again
        // before it is taken.
        async let look = isFirst ? try? QueueIncarnation(at: nodes.items, client) : nil
        let result: Result<QueueSearch, ZooKeeperError>
        do throws(ZooKeeperError) {
            result = .success(try await complete(search, sighting, claims: claims))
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
        _ start: QueueSearch, _ sighting: QueueSighting?, claims: Bool
    ) async throws(ZooKeeperError) -> QueueSearch {
        let now = client.runtime.wallTime.milliseconds
        var (search, knowsClaims) = (start, false)
        if let sighting {
            search.list(sighting.free)
            search.learnFirst(sighting.first)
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
                search.leaveOut(Set(names: try await client.childrenIfPresent(of: nodes.claims)))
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
    private func sort(_ candidates: [QueueCandidate], claims: Bool) async throws(ZooKeeperError) -> [QueueGot<Item>] {
        let deliveryLimit = claims ? settings.deliveryLimit ?? .max : .max
        var usable: [QueueGot<Item>] = []
        for (place, candidate) in candidates.enumerated() {
            let contents = QueueBrowser.contents(of: candidate.data, in: candidate.name)
            // The decoding error is dropped, because a reader of the dead letters can reproduce it from the bytes.
            if contents.count == 1, candidate.version < deliveryLimit, let item = try? Item(queueBytes: contents[0]) {
                usable.append(QueueGot(item: item, candidate: candidate, bytes: contents[0]))
                continue
            }
            do {
                if contents.count > 1 {
                    try await part(candidate, contents)
                } else {
                    try await bury(candidate, contents)
                }
            } catch {
                let untried = usable.map(\.candidate) + candidates[place...]
                state.withLock { $0.window.giveBack(untried) }
                throw error
            }
        }
        return usable
    }
}
