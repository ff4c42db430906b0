import ConclaveClient
import ConclaveCore
import ConclaveSystem
import Synchronization

/// Finds free items for the takes and claims of one session, which *draw* them from a ``QueueWindow`` of items that
/// were read ahead. Concurrent calls share one search.
final class QueueReader: QueuePart {
    private struct State: ~Copyable {
        var window: QueueWindow
        /// Identifies the queue node from which the window was filled; `nil` before the first search.
        var incarnation: QueueIncarnation?
        var stamp: QueueStamp?
        var search: SharedSearch?
        /// How many calls have asked the window for items.
        var draws = 0
        /// How many items the calls in progress want.
        var demand = 0
        var hasWon = false
        let random: RuntimeRandom
    }

    let client: ZooKeeperClient
    let settings: QueueSettings
    private let listing: FullListing
    private let state: Mutex<State>

    init(_ client: ZooKeeperClient, _ settings: QueueSettings) {
        (self.client, self.settings) = (client, settings)
        listing = FullListing(client, settings)
        state = Mutex(State(window: QueueWindow(ordering: settings.ordering), random: RuntimeRandom(client.runtime)))
    }

    /// Where the names of items come from on the current connection.
    var source: any QueueSource {
        settings.ordering == .arrival && client.confirmsPings ? HintedListing(fallback: listing) : listing
    }

    /// How many draws have begun.
    var draws: Int { state.withLock { $0.draws } }

    /// The items whose presence does not end a wait; see ``QueueWindow/ignored``.
    var ignored: Set<NodeName> { state.withLock { $0.incarnation?.isCurrent == true ? $0.window.ignored : [] } }

    /// Whether the queue's node existed at the last search.
    var hasFoundQueue: Bool { state.withLock { $0.incarnation?.created != nil } }

    var skipped: Set<NodeName> { state.withLock { $0.window.skipped } }

    /// Tells the reader that its calls wait behind other clients; see ``FullListing/rest(beside:wasUseful:)``.
    func rest(beside queue: Stat) {
        guard let hasWon = state.withLock({ $0.search == nil ? $0.hasWon : nil }),
            listing.rest(beside: queue, wasUseful: hasWon)
        else { return }
        // The protocol can remove a persistent watch only together with all other watches on its path.
        _ = state.withLock { $0.search == nil ? $0.incarnation.take() : nil }
    }

    // Each drawn item must be passed to one of the following methods; see ``QueueWindow``.

    func recordWins(_ won: [QueueCandidate]) {
        state.withLock { state in
            state.hasWon = true
            for candidate in won { state.window.recordWin(candidate) }
        }
    }
    func recordLoss(_ candidate: QueueCandidate) { state.withLock { $0.window.recordLoss(candidate) } }
    func giveBack(_ untried: [QueueCandidate]) { state.withLock { $0.window.giveBack(untried) } }
    func skip(_ candidate: QueueCandidate) { state.withLock { $0.window.skip(candidate) } }

    /// See ``QueueWindow/prefer(_:)``.
    func prefer(_ returned: QueueItemName) { state.withLock { $0.window.prefer(returned) } }

    /// Returns up to `count` items to try, from the read-ahead window or from a new search. The result is empty if no
    /// item is free.
    ///
    /// - Parameter snapshot: the listing that ended the caller's wait. The search uses it in place of its first
    ///   listing.
    func draw(upTo count: Int, from snapshot: QueueSnapshot?) async throws(ZooKeeperError) -> [QueueCandidate] {
        try await awaitConnection()
        let wanted = min(count, QueueWindow.chunkLimit)
        let earlier = state.withLock { state in
            if state.incarnation?.isCurrent == false {
                state.incarnation = nil
                state.window.reset()
            }
            state.draws += 1
            state.demand += wanted
            return state.window.searches
        }
        defer { state.withLock { $0.demand -= wanted } }
        var snapshot = snapshot
        while true {
            let candidates = state.withLock { $0.window.draw(upTo: count, after: earlier) }
            guard candidates.isEmpty else { return candidates }
            let (number, hasFound) = try await readAhead(snapshot.take(), after: earlier)
            // A search that began before this call may have missed items put since then, so it does not prove the
            // queue empty.
            guard hasFound || number <= earlier else { return [] }
            try await awaitConnection()
        }
    }

    /// Starts a search for free items, or joins the search in progress, and waits for its result.
    ///
    /// - Parameter earlier: see ``QueueWindow/draw(upTo:after:)``.
    /// - Returns: the serial number of the search, and whether it found a free item.
    private func readAhead(_ snapshot: QueueSnapshot?, after earlier: Int) async throws(ZooKeeperError) -> (Int, Bool) {
        var seen: QueueHead?
        let begun = state.withLock { state -> (SharedSearch, QueueSearch?, Bool)? in
            // Another call's search may have ended just now. A new one would replace its items with later ones.
            if state.window.hasCandidates(after: earlier) { return nil }
            defer { state.search?.waiters += 1 }
            if let shared = state.search { return (shared, nil, false) }
            if state.incarnation == nil { state.window.reset() }
            // Reuse the caller's listing only if no other draw has begun since. Such a draw may share this search, and
            // needs a listing made after its own start.
            if snapshot?.draws == state.draws - 1 { seen = snapshot?.free }
            var random = state.random
            let search = state.window.search(for: state.demand, using: &random)
            let shared = SharedSearch(number: state.window.searches)
            state.search = shared
            return (shared, search, state.incarnation == nil)
        }
        guard let (shared, search, isFirst) = begun else { return (earlier, true) }
        if let search {
            // The search has its own task, so that cancelling one caller does not stop it for the other callers.
            Task(executorPreference: client.runtime.executor) { [self, seen] in
                shared.outcome.fire(await run(search, seen, isFirst: isFirst))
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
    /// - Parameter isFirst: whether the ``QueueIncarnation`` is still unknown. The queue's node must be watched
    ///   before anything is read, so the search then discards the older `head`.
    private func run(_ search: QueueSearch, _ head: QueueHead?, isFirst: Bool) async -> Result<Bool, ZooKeeperError> {
        let request = isFirst ? await QueueIncarnation.Request(at: nodes.items, client) : nil
        // On a new connection, the first reply tells the client which ``source`` it can use.
        if settings.ordering == .arrival, client.awaitsConfirmation { _ = try? await request?.value() }
        let result: Result<QueueSearch, ZooKeeperError>
        do throws(ZooKeeperError) {
            result = .success(try await complete(search, isFirst ? nil : head))
        } catch {
            result = .failure(error)
        }
        // An error here is ignored, because the search reports its own. Without an incarnation, the next search starts
        // afresh.
        let incarnation = try? await request?.value()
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
    private func complete(_ start: QueueSearch, _ head: QueueHead?) async throws(ZooKeeperError) -> QueueSearch {
        let now = client.runtime.wallTime.milliseconds
        var search = start
        if let head { search.list(head) }
        while search.found.isEmpty {
            let names = search.next(now: now)
            if names.isEmpty, search.hasListedAll { break }
            do throws(ZooKeeperError) {
                if names.isEmpty {
                    search.list(try await source.list(for: search))
                } else {
                    search.learn(try await client.dataOfMany(names.map(nodes.item)), at: names)
                }
                if search.needsClaims {
                    search.exclude(Set(names: try await client.childrenIfPresent(of: nodes.claims)))
                }
            } catch {
                try await recover(from: error)
                search = start
            }
        }
        return search
    }

    /// Returns the operations that keep a transaction from mistaking new items for these, if the queue's node is
    /// recreated.
    ///
    /// - Throws: `noNode` if a candidate's name may already belong to a different item.
    func checks(for candidates: [QueueCandidate]) async throws(ZooKeeperError) -> [WriteOperation] {
        guard !candidates.isEmpty else { return [] }
        let stamp = try await stamp()
        if let stale = candidates.first(where: { stamp?.covers($0) != true }) {
            throw ZooKeeperError(.noNode, path: nodes.item(stale.name))
        }
        if stamp?.checks.isEmpty == true { try await confirm(candidates) }
        return stamp?.checks ?? []
    }

    /// Records that the operations of ``checks(for:)`` have failed.
    func forgetStamp() { state.withLock { $0.stamp = nil } }

    private func stamp() async throws(ZooKeeperError) -> QueueStamp? {
        if let known = state.withLock({ $0.stamp }) { return known }
        let stamp = try await QueueStamp.read(by: self)
        state.withLock { $0.stamp = stamp }
        return stamp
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

    /// Reads the ``QueueStamp`` and refreshes an outdated ``QueueIncarnation`` while the consumer is idle, so that
    /// these requests do not delay the next take.
    func renewIncarnation() async throws(ZooKeeperError) {
        do throws(ZooKeeperError) {
            _ = try await stamp()
        } catch {
            throw error.withoutWrite
        }
        guard state.withLock({ $0.search == nil && $0.incarnation?.isCurrent == false }) else { return }
        let new = try await QueueIncarnation.Request(at: nodes.items, client).value()
        state.withLock { state in
            guard state.search == nil, state.incarnation?.isCurrent == false else { return }
            // A stamp fires the watch too, but leaves the items as they are.
            if new.created != state.incarnation?.created { state.window.reset() }
            state.incarnation = new
        }
    }
}

/// A search for free items that is in progress. Concurrent callers share it.
private struct SharedSearch {
    let number: Int
    /// Tells all waiting callers whether the search found a free item.
    let outcome = OneShot<Result<Bool, ZooKeeperError>>()
    var waiters = 0
}
