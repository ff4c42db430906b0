import ConclaveClient
import ConclaveCore

/// Asks a Conclave server for only a few free items of a FIFO queue. A server that ignores the hint answers with all
/// children, which then count as a ``FullListing``.
struct HintedListing: QueueSource {
    /// All clients return to the same head, so they must spread out sooner. Asking again is cheaper than trying stale
    /// names, and the items that are read together are won or lost together.
    static let tuning = QueueWindow.Tuning(widening: 8, smallestChunk: 1, keepsNamesUpToSpread: 1, itemsPerRace: .max)

    let fallback: FullListing

    var client: ZooKeeperClient { fallback.client }
    var settings: QueueSettings { fallback.settings }

    func list(for search: QueueSearch) async throws(ZooKeeperError) -> QueueHead {
        // The server counts from the present head, where an item would linger if every start were equally likely.
        // Squaring the offset favours early starts, and the last quarter of the range is left as a margin, so that an
        // item is rarely overtaken by more items than the range holds.
        let skip = search.offset * search.offset / search.spread * 3 / 4
        var pipeline = Pipeline(client)
        let answer = pipeline.names(below: nodes.items, nodes.free(search.wanted, after: skip))
        await pipeline.send()
        return try await answer.valueIfPresent().map { Self.head($0, wanted: search.wanted) } ?? QueueHead(names: [])
    }

    func watch(ignored: Int, predicted: String?, _ attempt: Attempt) async throws(ZooKeeperError) -> QueueHead {
        if ignored == 0 {
            let few = QueueWindow.chunkLimit
            let (head, claims) = try await watchChildren((.newest(Int32(few)), nodes.free(few)), predicted, attempt) {
                Self.head($0, wanted: few)
            }
            // A short listing without items justifies waiting only if the claims are watched, and if no foreign
            // children have crowded out the items. A listing of all children needs all claims.
            let suffices =
                head.tuning == Self.tuning
                ? !head.names.isEmpty || claims != nil && !head.isTruncated
                : claims.map { $0.names.count == $0.stat.numChildren } != false
            if suffices { return head }
        }
        return try await fallback.watch(ignored: ignored, predicted: predicted, attempt)
    }

    private static func head(_ children: Children, wanted: Int) -> QueueHead {
        var head = QueueHead(children.names, ordering: .arrival)
        guard children.names.count < children.stat.numChildren else { return head }
        (head.isTruncated, head.excludesClaims, head.tuning) = (children.names.count == wanted, true, tuning)
        return head
    }
}
