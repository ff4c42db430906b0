import ConclaveClient
import ConclaveCore

/// A subscriber's cached view of a group, which tracks the nodes that must be read again.
struct Roster {
    private let path: String
    /// The sorted names from the last listing, without those found missing since.
    private var names: [NodeName] = []
    /// The members whose nodes have not changed since they were read.
    private var known: [NodeName: GroupMember] = [:]
    /// Whether the group's children may have changed since the last listing.
    private(set) var needsListing = true
    private var last: [GroupMember]?

    init(of path: String) { self.path = path }

    /// Records that a watch has fired, on either the group's node or a member's node.
    mutating func changed(_ changed: String) {
        if changed.isSameNode(as: path) {
            needsListing = true
        } else {
            known[NodeName(ofNodeAt: changed)] = nil
        }
    }

    /// Invalidates the whole view, because watch events may have been missed.
    mutating func forget() {
        needsListing = true
        known = [:]
    }

    mutating func listed(_ all: [String]) {
        needsListing = false
        names = all.map { NodeName($0) }.sorted()
        let current = Set(names)
        known = known.filter { current.contains($0.key) }
    }

    /// The names of the members that are new or have changed, and so must be read.
    var unread: [NodeName] { names.filter { known[$0] == nil } }

    /// Records the results of reading the `unread` members, in the same order. A missing node is `nil`.
    mutating func read(_ nodes: [NodeData?], of unread: [NodeName]) {
        for (name, node) in zip(unread, nodes) { known[name] = GroupMember.named(name.text, node: node) }
        // A missing member has left since the listing. If it rejoins, the child watch fires.
        names.removeAll { known[$0] == nil }
    }

    /// Returns the difference from the last reported state, or `nil` if there is none. Call it after all members have
    /// been read.
    mutating func change() -> GroupChange? {
        let now = names.compactMap { known[$0] }
        let change = GroupChange(from: last ?? [], to: now)
        guard last == nil || !change.isEmpty else { return nil }
        last = now
        return change
    }
}
