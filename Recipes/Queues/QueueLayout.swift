import ConclaveCore
import RecipeLayouts

/// How the nodes of new items are named, and how they contain the item. Items of all three layouts are taken.
public enum QueueLayout: Hashable, Sendable, CaseIterable {
    /// `qn-<n>`, the item as it is: the layout of the queue that comes with Apache ZooKeeper.
    case zooKeeper
    /// `queue-<n>`, the item in Curator's envelope: the layout of Curator's `DistributedQueue`, `DistributedPriorityQueue`
    /// and `DistributedDelayQueue`.
    case curator
    /// `entry-<priority>-<n>`, the item as it is: the layout of kazoo's `Queue`. Priorities from 0 to 999; 100 in queues
    /// without priorities.
    case kazoo

    /// What stands before the number that the server appends; `nil` if the layout cannot express the place.
    package func prefix(for place: ItemPlace) -> String? { nodes.prefix(for: place) }

    /// An item as a node's data.
    package func data(for item: [UInt8]) -> [UInt8] { nodes.data(for: item) }

    private var nodes: ItemLayout {
        switch self {
        case .zooKeeper: .zooKeeper
        case .curator: .curator
        case .kazoo: .kazoo
        }
    }
}

/// What decides who is first.
package enum QueueOrdering: Hashable, Sendable {
    /// The number alone.
    case arrival
    /// The priority, then the number.
    case priority
    /// The moment from which an item may be taken, then the number.
    case due
}
