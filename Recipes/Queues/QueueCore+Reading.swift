import ConclaveClient
import ConclaveCore
import ConclaveSystem
import Synchronization

/// An item that was drawn, and may be taken or claimed.
struct QueueGot<Item: QueueItem>: Sendable {
    let item: Item
    let candidate: QueueCandidate
    /// The item's bytes without an envelope.
    let bytes: [UInt8]
}

/// Reading ahead: what is handed out next, and what is no item.
extension QueueCore {
    /// Items to try, read before or now; none if there are none. What cannot be handed out goes to the dead letters.
    ///
    /// - Parameters:
    ///   - claims: whether they are to be claimed: whoever claims leaves out what others have.
    ///   - sighting: what the caller has seen when it waited; it stands for the first listing.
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
                // A search that began before this call may have missed what was put in between.
                guard hasFound || number <= earlier else { return [] }
            } else {
                let drawn = try await sort(candidates, claims: claims)
                if !drawn.isEmpty { return drawn }
            }
            try await awaitConnection()
        }
    }

    /// Searches once for all who wait for it.
    ///
    /// - Returns: the number of the search, and whether there is anything free.
    private func readAhead(
        upTo count: Int, claims: Bool, _ sighting: QueueSighting?
    ) async throws(ZooKeeperError) -> (Int, Bool) {
        var seen: QueueSighting?
        let (shared, search, isFirst) = state.withLock { state -> (SharedSearch, QueueSearch?, Bool) in
            defer { state.search?.waiters += 1 }
            if let shared = state.search { return (shared, nil, false) }
            if state.incarnation == nil { state.window.reset() }
            // Whoever else has come since may rely on a listing that is younger than its call.
            if sighting?.draws == state.draws - 1 { seen = sighting }
            var random = state.random
            let search = state.window.search(for: count, using: &random)
            let shared = SharedSearch(number: state.window.searches)
            state.search = shared
            return (shared, search, state.incarnation == nil)
        }
        if let search {
            // Others may share what it brings, so the cancellation of one does not stop it.
            Task(executorPreference: client.runtime.executor) { [self, seen] in
                shared.outcome.fire(await run(search, seen, claims: claims, isFirst: isFirst))
            }
        }
        // Throws only when cancelled.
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

    /// Completes a search and tells the window.
    ///
    /// - Parameter isFirst: whether it is the first of this ``QueueIncarnation``, which is looked at beside the listing.
    private func run(
        _ search: QueueSearch, _ sighting: QueueSighting?, claims: Bool, isFirst: Bool
    ) async -> Result<Bool, ZooKeeperError> {
        // If that fails the search tells why; without it each item is looked at again before it is taken.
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
            // Where later items can come first, what nobody waits for any more is old when somebody does.
            let isWanted = settings.ordering == .arrival || state.search?.waiters != 0
            if isWanted, case .success(let search) = result { state.window.learn(search) }
            state.search = nil
        }
        return result.map { !$0.found.isEmpty }
    }

    /// Reads data, at first of the names that are known, until an item is free; asks for claims only where they matter.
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
                    // What was never handed out is not claimed; the version says so.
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

    // MARK: - What is no item

    /// Keeps what can be handed out: several items of Curator in one node are put apart; what cannot be read, or was handed out as
    /// often as allowed, is buried.
    private func sort(_ candidates: [QueueCandidate], claims: Bool) async throws(ZooKeeperError) -> [QueueGot<Item>] {
        let deliveryLimit = claims ? settings.deliveryLimit ?? .max : .max
        var usable: [QueueGot<Item>] = []
        for (place, candidate) in candidates.enumerated() {
            let contents = QueueBrowser.contents(of: candidate.data, in: candidate.name)
            // Why others are no items is told by whoever reads the dead letters.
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
