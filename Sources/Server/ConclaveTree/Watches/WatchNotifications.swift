import ConclaveCore

/// A reusable buffer of watch events and the connections that must receive them.
package struct WatchNotifications: Sendable {
    /// One event for one or more connections.
    package struct Event: Equatable, Sendable {
        package let kind: WatchEvent.Kind
        package let path: NodePath
        /// The ACL in which a receiver needs the READ permission (CVE-2024-23944), or `nil` if no check is needed.
        package let acl: [ACL]?
        /// The range of ``WatchNotifications/watchers`` that holds the event's receivers, in ascending order.
        package let receivers: Range<Int>
    }

    package internal(set) var events: [Event] = []
    package internal(set) var watchers: [UInt64] = []

    package init() {}

    package var isEmpty: Bool { events.isEmpty }

    /// Empties the buffer and keeps its capacity.
    package mutating func removeAll() {
        events.removeAll(keepingCapacity: true)
        watchers.removeAll(keepingCapacity: true)
    }

    /// Adds an event for the receivers that were appended to `watchers` from index `start`. Does nothing if there are
    /// none.
    mutating func close(_ kind: WatchEvent.Kind, _ path: NodePath, _ acl: [ACL]?, from start: Int) {
        guard watchers.count > start else { return }
        if watchers.count - start > 1 {
            watchers[start...].sort()
            // Remove duplicates, because a connection may watch the node itself and several ancestors recursively.
            var kept = start + 1
            for index in (start + 1)..<watchers.count where watchers[index] != watchers[kept - 1] {
                watchers[kept] = watchers[index]
                kept += 1
            }
            watchers.removeLast(watchers.count - kept)
        }
        events.append(Event(kind: kind, path: path, acl: acl, receivers: start..<watchers.count))
    }
}
