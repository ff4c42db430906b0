import ConclaveCore

/// One client's read-ahead cache for the head of a queue: the names that it has listed and the items that it has read.
///
/// The window decides how many items to read ahead, and how far from the head to start. A lone consumer starts at the
/// head, which gives FIFO order. Every lost race widens the range from which the next start is picked at random, so
/// that many consumers spread out instead of competing for the same item. Wins narrow the range again.
package struct QueueWindow: Sendable {
    /// The constants that depend on what a listing costs. Each ``QueueSource`` has its own.
    struct Tuning: Equatable {
        /// The factor by which a lost race widens the range.
        let widening: Int
        /// The fewest items to read at a time.
        let smallestChunk: Int
        /// The widest range at which cached names are tried before the queue is listed again.
        let keepsNamesUpToSpread: Int
        /// How many wins of one read count as a single race at most.
        let itemsPerRace: Int
    }

    package static var spreadLimit: Int { RecipeLimits.spread.value }
    package static var chunkLimit: Int { RecipeLimits.readAhead.value }
    /// The maximum number of bytes to read ahead, estimated from the sizes of the items read last.
    package static var readAheadBytes: Int { RecipeLimits.readAheadBytes.value }

    /// Returns how many names to cache from a listing of `count` items. An item that a consumer gives back is noticed
    /// after at most that many others.
    ///
    /// The limit grows with the queue, so that draining a long queue lists it a few dozen times, whatever its length.
    package static func nameLimit(of count: Int) -> Int { max(RecipeLimits.keptNames.value, count / 8) }

    private let ordering: QueueOrdering
    private var names: [QueueItemName] = []
    /// The items that this client has returned from their pauses since the last search began.
    private var returned: [QueueItemName] = []
    private var tuning = FullListing.tuning
    private var candidates: ArraySlice<QueueCandidate> = []
    /// The items that `draw` has returned and whose take or claim has no outcome yet.
    private var inFlight: Set<NodeName> = []
    /// The items that this client cannot get. They stay in `inFlight`, so that they are not read again.
    package private(set) var skipped: Set<NodeName> = []
    /// The items that were missing or unreadable in the last search that found nothing.
    private var unusable: Set<NodeName> = []
    private var chunk = 4
    private var wins = 0
    private var winsToNarrow = 8
    /// The size of the largest item in the last read; `nil` before the first read.
    private var itemBytes: Int?
    package private(set) var spread = 1
    /// How many searches have begun. Only one runs at a time.
    package private(set) var searches = 0
    /// The serial number of the search that found the current candidates.
    private var origin = 0

    package init(ordering: QueueOrdering) { self.ordering = ordering }

    /// Returns up to `count` cached items to try, and marks them as in flight until their outcome is recorded.
    ///
    /// - Parameter searches: how many searches had begun when the caller's take began. A priority queue ignores their
    ///   results, because they may have missed a more urgent item.
    package mutating func draw(upTo count: Int, after searches: Int = -1) -> [QueueCandidate] {
        guard hasCandidates(after: searches) else { return [] }
        let drawn = Array(candidates.prefix(max(0, count)))
        candidates = candidates.dropFirst(drawn.count)
        for candidate in drawn { inFlight.insert(NodeName(candidate.name.text)) }
        return drawn
    }

    /// Returns whether ``draw(upTo:after:)`` has an item to offer.
    func hasCandidates(after searches: Int) -> Bool {
        !candidates.isEmpty && (ordering != .priority || origin > searches)
    }

    /// Starts the next search, and moves the cached names into it.
    ///
    /// - Parameter count: how many items are wanted now.
    package mutating func search(for count: Int = 1, using random: inout some RandomNumberGenerator) -> QueueSearch {
        defer { (names, returned) = ([], []) }
        searches += 1
        // In a priority queue, only a fresh listing shows which item comes first.
        let isFresh = ordering == .priority
        if spread > tuning.keepsNamesUpToSpread { names = [] }
        if !returned.isEmpty { names = Set(returned + names).sorted() }
        var search = QueueSearch(
            names: isFresh ? [] : names.filter { !inFlight.contains($0.text) },
            size: isFresh ? 1 : size(for: count),
            offset: spread == 1 || !returned.isEmpty ? 0 : Int.random(in: 0..<spread, using: &random),
            excluded: inFlight, ordering: ordering)
        // A lone consumer's names do not go stale, so it lists enough for several reads.
        (search.wanted, search.spread) = (spread == 1 ? max(search.size, 8 * chunk) : search.size, spread)
        winsToNarrow = spread == 1 ? 8 : 8 * min(count, search.size, tuning.itemsPerRace)
        return search
    }

    /// Returns how many items to read at a time. Until the size of the items is known, nothing is read ahead.
    private func size(for count: Int) -> Int {
        let wanted = min(max(1, count), Self.chunkLimit)
        guard let itemBytes else { return min(wanted, 16) }
        return max(1, min(max(chunk, wanted), Self.readAheadBytes / max(1, itemBytes)))
    }

    /// Stores the names and items that a search has found.
    package mutating func learn(_ search: QueueSearch) {
        (origin, tuning) = (searches, search.tuning ?? tuning)
        names = search.hasListed ? Array(search.names.prefix(Self.nameLimit(of: search.names.count))) : search.names
        candidates = search.found.filter { !inFlight.contains($0.name.text) }[...]
        if let largest = search.found.map(\.data.count).max() { itemBytes = largest }
        if search.found.isEmpty { unusable = search.unusable }
    }

    /// Records that this client has returned an item from its pause. It comes before the items that were read ahead.
    package mutating func prefer(_ item: QueueItemName) {
        names.insert(contentsOf: exchange(&candidates, with: []).map(\.name), at: 0)
        returned.append(item)
        // A new listing finds so many items too.
        if returned.count > RecipeLimits.keptNames.value { (names, returned) = ([], []) }
    }

    /// The items that this client has skipped or could not read. Their presence does not end a wait for an item.
    package var ignored: Set<NodeName> { skipped.union(unusable) }

    /// Records that this client got the item, or disposed of it as undeliverable.
    package mutating func recordWin(_ candidate: QueueCandidate) {
        inFlight.remove(NodeName(candidate.name.text))
        wins += 1
        guard wins >= winsToNarrow else { return }
        wins = 0
        spread = max(1, spread / 2)
        chunk = min(Self.chunkLimit, chunk * 2)
    }

    /// Records that another client got the item first. The other cached items are dropped, because they are probably
    /// stale too.
    package mutating func recordLoss(_ candidate: QueueCandidate) {
        inFlight.remove(NodeName(candidate.name.text))
        wins = 0
        spread = min(Self.spreadLimit, spread * tuning.widening)
        chunk = max(tuning.smallestChunk, chunk / 2)
        candidates = []
    }

    /// Skips an item that this client can never get, now and in later searches.
    package mutating func skip(_ candidate: QueueCandidate) {
        candidates.removeAll { $0.name == candidate.name }
        inFlight.insert(NodeName(candidate.name.text))
        skipped.insert(NodeName(candidate.name.text))
    }

    /// Releases drawn items that were not taken. They may no longer be first, so the cache is cleared and the queue is
    /// listed again.
    package mutating func giveBack(_ untried: [QueueCandidate]) {
        for candidate in untried { inFlight.remove(NodeName(candidate.name.text)) }
        (names, candidates) = ([], [])
    }

    /// Forgets all cached names, because the queue's node may have been recreated and the names reused for other items.
    package mutating func reset() {
        inFlight.subtract(skipped)
        (names, candidates, skipped, unusable) = ([], [], [], [])
    }
}
