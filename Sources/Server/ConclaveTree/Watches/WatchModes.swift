/// The ways in which a connection can watch a path; it can have several at once (ZOOKEEPER-4466).
///
/// Source: ClientProtocol.md, section 9.1.
package struct WatchModes: OptionSet, Hashable, Sendable {
    package let rawValue: UInt8

    @inlinable
    package init(rawValue: UInt8) { self.rawValue = rawValue }

    /// A one-shot watch, set by exists and getData, that fires when the node is created, deleted or written.
    package static let data = WatchModes(rawValue: 1)
    /// A one-shot watch, set by getChildren, that fires when the children change or the node is deleted.
    package static let child = WatchModes(rawValue: 2)
    /// A watch for both data and child events that stays set after it fires.
    package static let persistent = WatchModes(rawValue: 4)
    /// A persistent watch that fires when the node or any descendant is created, deleted or written.
    package static let recursive = WatchModes(rawValue: 8)
    /// A watch like ``data`` that also fires when the release of a lock is announced ahead of its commit.
    package static let early = WatchModes(rawValue: 16)

    static let onceOnData: WatchModes = [.data, .early]
    static let once: WatchModes = [.data, .early, .child]
    package static let all: WatchModes = [.data, .early, .child, .persistent, .recursive]

    /// 1 if these modes watch both a node's data and its children, which Apache's server counts as two watches, and
    /// otherwise 0.
    var extraEntries: Int { !isDisjoint(with: [.child, .persistent]) && self != .child ? 1 : 0 }

    /// The mode that an addWatch request names: 0 persistent, 1 recursive; `nil` for anything else.
    package init?(addWatchMode: Int32) {
        switch addWatchMode {
        case 0: self = .persistent
        case 1: self = .recursive
        default: return nil
        }
    }

    /// The modes that a checkWatches or removeWatches request names: 1 children, 2 data, 3 any, 4 persistent, 5
    /// recursive; `nil` for anything else.
    package init?(watcherType: Int32) {
        switch watcherType {
        case 1: self = .child
        case 2: self = .onceOnData
        case 3: self = .all
        case 4: self = .persistent
        case 5: self = .recursive
        default: return nil
        }
    }
}
