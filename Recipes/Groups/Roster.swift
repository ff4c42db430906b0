import ConclaveClient
import ConclaveCore

/// What a subscriber knows of a group, and what it has to read next.
struct Roster {
    private let path: String
    /// The names of the last listing that are not known to have gone, sorted.
    private var names: [NodeName] = []
    /// Those whose nodes have not changed since they were read.
    private var known: [NodeName: GroupMember] = [:]
    /// Whether the names may be other ones by now.
    private(set) var needsListing = true
    private var last: [GroupMember]?

    init(of path: String) { self.path = path }

    /// A watch has fired at this path: the group's or that of a member.
    mutating func changed(_ changed: String) {
        if changed.isSameNode(as: path) {
            needsListing = true
        } else {
            known[NodeName(ofNodeAt: changed)] = nil
        }
    }

    /// Nobody knows what has happened since the last reading.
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

    /// Who is new or has changed.
    var unread: [NodeName] { names.filter { known[$0] == nil } }

    /// Takes the nodes of those who were unread, in their order; `nil` for who is missing.
    mutating func read(_ nodes: [NodeData?], of unread: [NodeName]) {
        for (name, node) in zip(unread, nodes) { known[name] = GroupMember.named(name.text, node: node) }
        // Who is missing has left since the listing; should it come back, the watch on the children tells.
        names.removeAll { known[$0] == nil }
    }

    /// What has changed since the last change that was told, when everybody has been read; `nil` if nothing has.
    mutating func change() -> GroupChange? {
        let now = names.compactMap { known[$0] }
        let change = GroupChange(from: last ?? [], to: now)
        guard last == nil || !change.isEmpty else { return nil }
        last = now
        return change
    }
}
