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
/// ├─ _paused
/// │  └─ qn-0000000040-item a paused item, as an `ItemRecord`
/// ├─ _due
/// │  └─ 1799400/16/123-qn-0000000040   empty: that item is due at the millisecond 1799400016123
/// ├─ _failures
/// │  └─ qn-0000000000-why  the `ItemRecord` of the dead letter with this name
/// ├─ _limit                orders the puts into a queue with a limit; see `QueueRoom`
/// ├─ _stamp
/// │  └─ 1000003f5          the `czxid` of the queue's node; see `QueueStamp`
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
    package var paused: String { state + QueueStateChild.paused.suffix }
    package var due: String { state + QueueStateChild.due.suffix }
    package var failures: String { state + QueueStateChild.failures.suffix }
    package var limit: String { state + QueueStateChild.limit.suffix }
    package var stamp: String { state + QueueStateChild.stamp.suffix }
    package var earlierPauses: String { state + QueueStateChild.earlierPauses.suffix }
    package var takers: String { state + QueueStateChild.takers.suffix }
    package var putters: String { state + QueueStateChild.putters.suffix }
    package var dead: String { items + QueueMarks.deadSuffix }

    /// Asks a Conclave server to list only `count` free items, which follow `skip` others.
    func free(_ count: Int, after skip: Int = 0) -> ListingScope {
        .free(count: count, skip: skip, claimsSuffix: QueueMarks.stateSuffix + QueueStateChild.claims.suffix)
    }

    package func item(_ name: QueueItemName) -> String { NodePath.text(of: name.text, below: items) }

    package func claim(_ name: QueueItemName) -> String { NodePath.text(of: name.text, below: claims) }

    /// The nodes of the queue whose dead letters are at this path, or `nil` if this is an ordinary queue.
    package var origin: QueueNodes? {
        items.hasSuffix(QueueMarks.deadSuffix)
            ? QueueNodes(items: String(items.dropLast(QueueMarks.deadSuffix.count))) : nil
    }

    func failure(ofLetter name: String) -> String {
        NodePath.text(of: name + ItemRecord.failureSuffix, below: failures)
    }

    static let earlierPauseSuffix = "-ms"

    func earlierPause(_ name: QueueItemName) -> String {
        NodePath.text(of: name.text + Self.earlierPauseSuffix, below: earlierPauses)
    }

    // MARK: - Paused items

    func paused(_ name: QueueItemName) -> String {
        NodePath.text(of: name.text + ItemRecord.pausedSuffix, below: paused)
    }

    /// Returns the item that the child of ``paused`` with this name stores.
    package static func item(ofPaused child: String, ordering: QueueOrdering) -> QueueItemName? {
        guard child.hasSuffix(ItemRecord.pausedSuffix) else { return nil }
        return QueueItemName(String(child.dropLast(ItemRecord.pausedSuffix.count)), ordering: ordering)
    }

    /// The milliseconds that a folder spans at each level of the index of due times. Two levels keep every listing
    /// short.
    static let dueSpans: [Int64] = [1_000_000, 1_000]

    /// Returns the path of an item's entry in the index of due times.
    func dueEntry(_ name: QueueItemName, at milliseconds: Int64) -> String {
        "\(due)/\(milliseconds / 1_000_000)/\(milliseconds / 1_000 % 1_000)/\(milliseconds % 1_000)-\(name.text)"
    }

    /// Returns the item whose entry in the index of due times is at this path.
    func item(ofDueEntry path: String, ordering: QueueOrdering) -> QueueItemName? {
        QueueItemName(String(NodeName(ofNodeAt: path).text.drop { $0 != "-" }.dropFirst()), ordering: ordering)
    }

    /// Returns the operations that delete a paused item's record, and its entry unless that is missing.
    func removal(ofPaused name: QueueItemName, entry: String?) -> [WriteOperation] {
        [paused(name), entry].compactMap { $0.map { .delete($0) } }
    }

    /// Returns the children of a folder of the index with the times at which they begin, the earliest first.
    ///
    /// - Parameters:
    ///   - start: the time at which the folder begins.
    ///   - span: the milliseconds that each child spans.
    static func dueChildren(_ names: [String], from start: Int64, span: Int64) -> [(time: Int64, name: String)] {
        names.compactMap { name -> (time: Int64, name: String)? in
            Int64(name.prefix { $0 != "-" }).flatMap { Int64(exactly: Int128(start) + Int128($0) * Int128(span)) }
                .map { ($0, name) }
        }.sorted { $0 < $1 }
    }
}

extension ListingScope {
    /// The children with the lowest numbers. No claims exist at this suffix, so all children count as free.
    static func first(_ count: Int) -> ListingScope { .free(count: count, skip: 0, claimsSuffix: "/-") }
}

extension WallTime {
    /// Returns the time that is `delay` later, as the milliseconds of a due time, which are never negative.
    func milliseconds(after delay: Duration) -> Int64 {
        max(0, Int64(clamping: Int128(milliseconds) + Int128(delay.wholeMilliseconds)))
    }

    /// Returns how long to wait for a due time. That is at most a minute, because the clock may be adjusted meanwhile.
    func wait(until due: Int64) -> Duration {
        .milliseconds(min(60_000, max(0, Int64(clamping: Int128(due) - Int128(milliseconds)))))
    }
}
