import ConclaveCore
import RecipeLayouts

/// The parsed name of a queue item's node.
///
/// ```
/// qn-0000000042                    ours and Apache ZooKeeper's
/// queue-0000000043                 Curator's
/// queue-1000000070000000044        Curator's with priority 7: sign, eight hexadecimal digits, number
/// queue-|18C5A4B2C00|0000000045    Curator's, due at a moment in milliseconds since 1970
/// entry-100-0000000046             kazoo's with priority 100
/// ```
///
/// All sequence numbers come from the parent's counter, so they order items across layouts.
package struct QueueItemName: Hashable, Sendable {
    /// The whole name, without the path.
    package let text: String
    /// The primary sort key: the priority or the due time, or 0 in a FIFO queue.
    package let rank: Int64
    package let sequence: Int32

    /// Parses a child's name; returns `nil` if the child is not an item.
    package init?(_ text: String, ordering: QueueOrdering) {
        guard let name = SequentialName(Array(text.utf8)[...]), let sequence = Int32(exactly: name.number),
            let place = QueueMarks.place(name.prefix)
        else { return nil }
        self.text = text
        self.sequence = sequence
        rank =
            switch (ordering, place) {
            case (.priority, .priority(let priority)): Int64(priority)
            case (.due, .due(let milliseconds)): milliseconds
            case (.arrival, _), (.priority, _), (.due, _): 0
            }
    }

    /// The highest sequence number at which puts are accepted, a million below the maximum of the parent's counter.
    package static var lastSequence: Int32 { ContenderName.lastSequence }

}

extension QueueItemName: Comparable {
    /// Orders by rank, then by sequence number, then by name. Sequence numbers tie only for nodes that were not created
    /// as sequential.
    package static func < (left: QueueItemName, right: QueueItemName) -> Bool {
        if left.rank != right.rank { return left.rank < right.rank }
        return left.sequence != right.sequence ? left.sequence < right.sequence : left.text < right.text
    }
}
