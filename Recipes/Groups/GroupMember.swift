import ConclaveClient
public import ConclaveCore

/// A snapshot of one member of a group.
public struct GroupMember: Hashable, Sendable {
    /// The name of the member's node, which is unique in the group.
    public let name: String
    /// The data of the member's node.
    public let payload: [UInt8]
    /// When the member joined, in milliseconds since 1970 by the leader's clock.
    package let joinedMilliseconds: Int64
    /// When the payload was last written, even with the same bytes, in milliseconds since 1970 by the leader's clock.
    package let writtenMilliseconds: Int64
    /// The zxid that created the member's node. It changes whenever the member rejoins.
    public let incarnation: Zxid
    /// The node's data version, which grows with each update and each heartbeat.
    public let version: Int32
    /// The session that owns the member's node; `.none` if the node is not ephemeral.
    public let session: SessionID

    /// Returns the member for a child of the group; `nil` if the child is missing or is a pin, which only keeps the
    /// group's node from being removed.
    static func named(_ name: String, node: NodeData?) -> GroupMember? {
        guard let node, name != LastingNode.pinName || node.stat.isOfSession else { return nil }
        return GroupMember(name: name, node: node)
    }

    init(name: String, node: NodeData) {
        self.name = name
        payload = node.bytes
        joinedMilliseconds = node.stat.ctime
        writtenMilliseconds = node.stat.mtime
        incarnation = node.stat.czxid
        version = node.stat.version
        session = node.stat.ephemeralOwner
    }

    /// The member's display name. This is the node's name, except for kazoo's `Party`, which stores the name in the
    /// node's data.
    public var identity: String {
        name.utf8.reversed().starts(with: Group.partyMark.utf8.reversed())
            ? String(decoding: payload, as: UTF8.self) : name
    }

    /// The payload as text.
    public var text: String { String(decoding: payload, as: UTF8.self) }
}

extension Group {
    /// The members of a group, and what has changed since the previous element.
    public struct Change: Hashable, Sendable {
        /// All current members, sorted by name.
        public let members: [GroupMember]
        /// The members that have joined. In a sequence's first element, these are all members.
        public let joined: [GroupMember]
        /// The members that have left, as they were last seen. A member that has left and rejoined is also in `joined`.
        public let left: [GroupMember]
        /// The members whose payload has changed, as they are now.
        public let changed: [GroupMember]

        package init(members: [GroupMember], joined: [GroupMember], left: [GroupMember], changed: [GroupMember]) {
            self.members = members
            self.joined = joined
            self.left = left
            self.changed = changed
        }

        /// Computes the difference between two member lists, which must both be sorted by name.
        package init(from before: [GroupMember], to now: [GroupMember]) {
            var joined: [GroupMember] = []
            var left: [GroupMember] = []
            var changed: [GroupMember] = []
            var place = 0
            for member in now {
                while place < before.count, NodeName(before[place].name) < NodeName(member.name) {
                    left.append(before[place])
                    place += 1
                }
                guard place < before.count, before[place].name.isSameNode(as: member.name) else {
                    joined.append(member)
                    continue
                }
                let earlier = before[place]
                place += 1
                if earlier.incarnation != member.incarnation {
                    left.append(earlier)
                    joined.append(member)
                } else if earlier.payload != member.payload {
                    changed.append(member)
                }
            }
            left += before[place...]
            self.init(members: now, joined: joined, left: left, changed: changed)
        }

        /// Whether no member has joined, left or changed.
        package var isEmpty: Bool { joined.isEmpty && left.isEmpty && changed.isEmpty }
    }
}
