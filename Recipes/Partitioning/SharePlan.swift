import ConclaveCore

/// Computes the assignment of shares to members. The result depends only on the arguments.
///
/// The assignment is balanced: the members' share counts differ by at most one. It is also sticky, so that as few
/// shares as possible move: a member gives up only the shares above its quota, the larger quotas go to the members that
/// hold the most, and only shares without an owner are handed out.
package enum SharePlan {
    /// Returns the owner of each share.
    ///
    /// - Parameters:
    ///   - shares: the share names, without duplicates.
    ///   - members: the member names, without duplicates. Without members the result is empty.
    ///   - previous: the previous owner of each share. Shares and members that no longer exist are ignored.
    /// - Cost: O(n log n) in shares and members.
    package static func assign(
        _ shares: [String], to members: [String], keeping previous: [String: String]
    ) -> [String: String] {
        guard !members.isEmpty else { return [:] }
        // Compare member names bytewise. Other clients choose them, and two different names may be equal as Swift
        // strings.
        let members = members.inByteOrder()
        var kept: [NodeName: [String]] = Dictionary(uniqueKeysWithValues: members.map { (NodeName($0), []) })
        var free: [String] = []
        for share in shares.sorted() {
            if let owner = previous[share].map({ NodeName($0) }), kept[owner] != nil {
                kept[owner]?.append(share)
            } else {
                free.append(share)
            }
        }
        let counts = members.map { kept[NodeName($0)]?.count ?? 0 }
        // The members with the most shares get the larger quotas, and names break ties.
        let order = members.indices.sorted { (counts[$1], $0) < (counts[$0], $1) }
        let base = shares.count / members.count
        let larger = shares.count % members.count
        var plan: [String: String] = [:]
        var wanting: [(member: String, count: Int)] = []
        for (place, member) in order.lazy.map({ members[$0] }).enumerated() {
            let quota = place < larger ? base + 1 : base
            let own = kept[NodeName(member)] ?? []
            for share in own.prefix(quota) { plan[share] = member }
            free += own.dropFirst(quota)
            if own.count < quota { wanting.append((member, quota - own.count)) }
        }
        var rest = free.sorted()[...]
        for (member, count) in wanting {
            for share in rest.prefix(count) { plan[share] = member }
            rest = rest.dropFirst(count)
        }
        return plan
    }

    /// Returns the assignment that should replace `current`; `nil` if `current` already fits the members.
    ///
    /// The replacement is urgent if a departed member still owns shares.
    static func correction(
        of current: Partitioner.Assignment?, _ shares: [String], to members: [String]
    ) -> (new: Partitioner.Assignment, isUrgent: Bool)? {
        // Without members there is nothing to assign. Keep the old assignment as the starting point for the next
        // member.
        guard !members.isEmpty else { return nil }
        let owners = current?.owners ?? [:]
        let plan = assign(shares, to: members, keeping: owners)
        let isRight = plan.count == owners.count && plan.allSatisfy { owners[$0]?.isSameNode(as: $1) ?? false }
        guard !isRight || current == nil else { return nil }
        let present = Set(names: members)
        let new = Partitioner.Assignment(generation: (current?.generation ?? 0) &+ 1, owners: plan)
        return (new, owners.values.contains { !present.contains($0) })
    }
}

extension Partitioner {
    /// The assignment of shares to members, as the elected member last wrote it.
    public struct Assignment: Codable, Hashable, Sendable, ConfigurationValue {
        /// A number that grows by one with each new assignment.
        public var generation: Int64
        /// The name of the owning member, by share name.
        public var owners: [String: String]

        /// Creates an assignment.
        package init(generation: Int64, owners: [String: String]) {
            self.generation = generation
            self.owners = owners
        }

        /// The shares of a member, sorted.
        public func shares(of member: String) -> [String] {
            owners.filter { $0.value.isSameNode(as: member) }.map(\.key).sorted()
        }
    }
}
