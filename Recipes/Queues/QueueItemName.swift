import ConclaveCore
import RecipeLayouts

/// The name of a node that is an item of a queue, taken apart.
///
/// ```
/// qn-0000000042                    ours and Apache ZooKeeper's
/// queue-0000000043                 Curator's
/// queue-1000000070000000044        Curator's with priority 7: sign, eight hexadecimal digits, number
/// queue-|18C5A4B2C00|0000000045    Curator's, due at a moment in milliseconds since 1970
/// entry-100-0000000046             kazoo's with priority 100
/// ```
///
/// All numbers come from the one counter of the parent, so they order items across layouts.
package struct QueueItemName: Hashable, Sendable {
    /// The whole name, without the path.
    package let text: String
    /// What orders before the number does: the priority or the moment; 0 in queues that know neither.
    package let rank: Int64
    package let sequence: Int32

    /// Reads a child's name; `nil` if it is not that of an item.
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

    /// The last number up to which items are put: a million below the end of the parent's counter.
    package static var lastSequence: Int32 { ContenderName.lastSequence }

}

extension QueueItemName: Comparable {
    /// Orders by rank, then by number; equal numbers (possible only for nodes made without the counter) by name.
    package static func < (left: QueueItemName, right: QueueItemName) -> Bool {
        if left.rank != right.rank { return left.rank < right.rank }
        return left.sequence != right.sequence ? left.sequence < right.sequence : left.text < right.text
    }
}
