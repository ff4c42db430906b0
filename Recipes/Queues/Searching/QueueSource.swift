import ConclaveClient
import ConclaveCore
import RecipeLayouts

/// Lists the items at the head of a queue; see ``HintedListing`` and ``FullListing``.
protocol QueueSource: QueuePart {
    /// Returns the names that `search` needs next. That normally costs one request.
    func list(for search: QueueSearch) async throws(ZooKeeperError) -> QueueHead

    /// Returns the free items, and makes a change of them end the attempt's wait.
    ///
    /// - Parameters:
    ///   - ignored: how many items the caller cannot use, which must not hide the others.
    ///   - predicted: the predicted name of a new item, whose data may be read in the same round trip.
    func watch(ignored: Int, predicted: String?, _ attempt: Attempt) async throws(ZooKeeperError) -> QueueHead
}

/// The names of a queue's first items, in queue order.
package struct QueueHead: Sendable {
    var names: [QueueItemName]
    /// Whether the queue has more items than `names` holds.
    var isTruncated = false
    /// Whether the claimed items have been left out.
    var excludesClaims = false
    /// The constants that suit such names.
    var tuning = FullListing.tuning
    /// An item whose name was predicted, so that its data was read together with the listing.
    var first: (name: String, node: NodeData)?
    /// The name that the next item will get if its producer uses this client's layout.
    var nextName: String?
    /// The queue's last change, if a persistent watch follows the queue. Such a watch can miss later changes, so a waiter
    /// must compare this with the queue's `Stat` now and then; see ``FullListing/recheck``.
    var indexedUntil: Zxid?

    mutating func exclude(claims: [String]) {
        let claimed = Set(names: claims)
        if !claimed.isEmpty { names.removeAll { claimed.contains($0.text) } }
        excludesClaims = true
    }
}

extension QueueHead {
    package init(_ children: [String], ordering: QueueOrdering) {
        self.init(names: children.compactMap { QueueItemName($0, ordering: ordering) }.sorted())
    }
}

extension QueueSource {
    /// Lists and watches the claims and the items in one round trip. Creates the queue's node if it is missing.
    ///
    /// - Parameter parse: turns the reply for the items into a head, from which the listed claims are then removed.
    func watchChildren(
        _ scopes: (claims: ListingScope, items: ListingScope)?, _ predicted: String?, _ attempt: Attempt,
        parse: (Children) -> QueueHead
    ) async throws(ZooKeeperError) -> (head: QueueHead, claims: Children?) {
        while true {
            var pipeline = Pipeline(client)
            // The claims come first, so that their watch covers the release of every item that the server omits.
            let claims = pipeline.watchNames(below: nodes.claims, scopes?.claims)
            let items = pipeline.watchNames(below: nodes.items, scopes?.items)
            let first = predicted.map { ($0, pipeline.data(at: NodePath.text(of: $0, below: nodes.items))) }
            await pipeline.send()
            guard let (children, change) = try await items.valueIfPresent() else {
                // An empty container would be removed, and its sequence numbers would restart.
                try await attempt.makeParents(nodes.items, .persistent)
                continue
            }
            attempt.arm(change, .children)
            var head = parse(children)
            let listed = try await claims.valueIfPresent()
            exclude(listed, from: &head, attempt)
            // This read is speculative. If it fails, the search reads the item again and handles the error.
            if let (name, answer) = first, let node = try? await answer.value() { head.first = (name, node) }
            if settings.ordering == .arrival, let prefix = settings.layout.prefix(for: .atTheEnd) {
                head.nextName = prefix + ContenderName.digits(of: SequentialName.nextNumber(below: children.stat))
            }
            return (head, listed?.children)
        }
    }

    /// Removes the claimed items. Keeps the watch on the claims only if the release of one could free an item.
    func exclude(_ claims: (children: Children, change: Watch)?, from head: inout QueueHead, _ attempt: Attempt) {
        if let claims, head.excludesClaims || !claims.children.names.isEmpty { attempt.arm(claims.change, .children) }
        head.exclude(claims: claims?.children.names ?? [])
    }
}
