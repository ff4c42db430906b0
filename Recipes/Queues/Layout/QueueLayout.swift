import ConclaveCore
import RecipeLayouts

/// How a producer names and encodes the nodes of new items. Consumers accept items of all three layouts.
public enum QueueLayout: Hashable, Sendable, CaseIterable {
    /// The layout of Apache ZooKeeper's queue recipe: nodes are named `qn-<n>` and hold the item's bytes unchanged.
    case zooKeeper
    /// The layout of Curator's `DistributedQueue`, `DistributedPriorityQueue` and `DistributedDelayQueue`: nodes are
    /// named `queue-<n>` and hold the item in Curator's envelope format.
    case curator
    /// The layout of kazoo's `Queue`: nodes are named `entry-<priority>-<n>` and hold the item's bytes unchanged.
    /// Priorities range from 0 to 999, and a FIFO queue uses 100.
    case kazoo

    /// Returns the part of an item's name before the sequence number; `nil` if the layout cannot express the priority
    /// or due time in `place`.
    package func prefix(for place: ItemPlace) -> String? { nodes.prefix(for: place) }

    /// Returns the node data that stores an item in this layout.
    package func data(for item: [UInt8]) -> [UInt8] { nodes.data(for: item) }

    private var nodes: ItemLayout {
        switch self {
        case .zooKeeper: .zooKeeper
        case .curator: .curator
        case .kazoo: .kazoo
        }
    }
}

/// The order in which a queue delivers its items.
package enum QueueOrdering: Hashable, Sendable {
    /// Items are ordered by sequence number.
    case arrival
    /// Items are ordered by priority, then by sequence number.
    case priority
    /// Items are ordered by due time, then by sequence number.
    case due
}
