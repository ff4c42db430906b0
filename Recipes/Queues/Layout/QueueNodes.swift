import ConclaveClient
import ConclaveCore
import RecipeLayouts

/// The nodes of a queue.
///
/// ```
/// jobs                     persistent, so that sequence numbers never restart
/// ├─ qn-0000000041         an item; its version counts how often it was handed to a consumer
/// └─ qn-0000000042
/// jobs-state               kept apart from the items, because other libraries treat every child as an item
/// ├─ claims
/// │  └─ qn-0000000041      ephemeral: a consumer has the item; holds the attempt id and the consumer's identity
/// ├─ marks
/// │  └─ 1f0e…              ephemeral: the id of a client's last put or take, which it reads after a lost reply
/// ├─ _pauses
/// │  └─ qn-0000000041-ms   persistent: the item must wait for this many milliseconds from this node's last change
/// ├─ takers                a lock that orders the consumers waiting for an item
/// └─ putters               a lock that orders the producers waiting for room
/// jobs-dead                a queue of the items that were delivered too often or could not be decoded
/// ```
package struct QueueNodes: Hashable, Sendable {
    /// The parent of the items.
    package let items: String

    package init(items: String) { self.items = items }

    package var state: String { items + QueueMarks.stateSuffix }
    package var claims: String { state + QueueStateChild.claims.suffix }
    package var marks: String { state + QueueStateChild.marks.suffix }
    package var pauses: String { state + QueueStateChild.pauses.suffix }
    package var takers: String { state + QueueStateChild.takers.suffix }
    package var putters: String { state + QueueStateChild.putters.suffix }
    package var dead: String { items + QueueMarks.deadSuffix }

    /// Asks a Conclave server to list only `count` free items, which follow `skip` others.
    func free(_ count: Int, after skip: Int = 0) -> ListingScope {
        .free(count: count, skip: skip, claimsSuffix: QueueMarks.stateSuffix + QueueStateChild.claims.suffix)
    }

    package func item(_ name: QueueItemName) -> String { NodePath.text(of: name.text, below: items) }

    package func claim(_ name: QueueItemName) -> String { NodePath.text(of: name.text, below: claims) }

    /// Without this suffix, the console and the metrics would take a pause's record for an item.
    private static let pauseSuffix = "-ms"

    package func pause(_ name: QueueItemName) -> String {
        NodePath.text(of: name.text + Self.pauseSuffix, below: pauses)
    }

    /// Returns the item whose pause the record with this name stores.
    func item(ofPause record: String, ordering: QueueOrdering) -> QueueItemName? {
        guard record.hasSuffix(Self.pauseSuffix) else { return nil }
        return QueueItemName(String(record.dropLast(Self.pauseSuffix.count)), ordering: ordering)
    }
}
