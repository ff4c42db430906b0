import ConclaveClient
import ConclaveCore

/// A subscriber's cached view of a group, which tracks the nodes that must be read again.
struct Roster {
    private let path: String
    /// The sorted names from the last listing, without those found missing since.
    private var names: [NodeName] = []
    /// The members as they were last read.
    private var known: [NodeName: GroupMember] = [:]
    /// The listed members that are new, or whose nodes may have changed since they were read.
    private var stale: Set<NodeName> = []
    /// Whether the group's children may have changed since the last listing.
    private(set) var needsListing = true
    /// Whether the members may differ from `last` by more than their heartbeats.
    private var mayDiffer = true
    private var last: [GroupMember]?

    init(of path: String) { self.path = path }

    /// Records that a watch has fired, on either the group's node or a member's node.
    mutating func changed(_ changed: String) {
        if changed.isSameNode(as: path) {
            needsListing = true
        } else if case let name = NodeName(ofNodeAt: changed), known[name] != nil {
            stale.insert(name)
        }
    }

    /// Invalidates the whole view, because watch events may have been missed.
    mutating func forget() {
        needsListing = true
        known = [:]
    }

    mutating func listed(_ all: [String]) {
        (needsListing, mayDiffer) = (false, true)
        names = all.map { NodeName($0) }.sorted()
        let current = Set(names)
        known = known.filter { current.contains($0.key) }
        stale = stale.intersection(current).union(names.lazy.filter { [known] in known[$0] == nil })
    }

    /// The names of the members that are new or have changed, and so must be read.
    var unread: [NodeName] { stale.sorted() }

    /// Records the results of reading the `unread` members, in the same order. A missing node is `nil`.
    mutating func read(_ nodes: [NodeData?], of unread: [NodeName]) {
        for (name, node) in zip(unread, nodes) {
            let (old, new) = (known[name], GroupMember.named(name.text, node: node))
            if old?.incarnation != new?.incarnation || old?.payload != new?.payload { mayDiffer = true }
            known[name] = new
        }
        stale = []
        // A missing member has left since the listing. If it rejoins, the child watch fires.
        if mayDiffer { names.removeAll { known[$0] == nil } }
    }

    /// Returns the difference from the last reported state, or `nil` if there is none. Call it after all members have
    /// been read. After a heartbeat, it takes constant time.
    mutating func change() -> Group.Change? {
        guard exchange(&mayDiffer, with: false) else { return nil }
        let now = names.compactMap { known[$0] }
        let change = Group.Change(from: last ?? [], to: now)
        guard last == nil || !change.isEmpty else { return nil }
        last = now
        return change
    }
}
