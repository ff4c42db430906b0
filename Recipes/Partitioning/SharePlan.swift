import ConclaveCore

/// Who should have which share: pure, the same answer everywhere for the same question.
///
/// Balanced: no two members differ by more than one share. Sticky: as few shares as possible move, which means that a
/// member gives up only what is above its quota, the larger quotas go to those who have most, and only what has no
/// owner is handed out.
package enum SharePlan {
    /// - Parameters:
    ///   - shares: the names, without duplicates.
    ///   - members: the names, without duplicates; without any the plan is empty.
    ///   - previous: who had what; shares and members that are not there any more are ignored.
    /// - Cost: O(n log n) in shares and members.
    package static func assign(
        _ shares: [String], to members: [String], keeping previous: [String: String]
    ) -> [String: String] {
        guard !members.isEmpty else { return [:] }
        // Members are nodes of others' making: two of them may differ in their bytes only.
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
        // Whoever has most keeps most; among equals the order of the names decides.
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

    /// What has to take the place of an assignment; `nil` if that is right for these members.
    ///
    /// - Returns: also whether it is urgent, because a member that has gone still has shares.
    static func correction(
        of current: ShareAssignment?, _ shares: [String], to members: [String]
    ) -> (new: ShareAssignment, isUrgent: Bool)? {
        // Without members nobody could have anything, and whoever comes first finds what was before.
        guard !members.isEmpty else { return nil }
        let owners = current?.owners ?? [:]
        let plan = assign(shares, to: members, keeping: owners)
        let isRight = plan.count == owners.count && plan.allSatisfy { owners[$0]?.isSameNode(as: $1) ?? false }
        guard !isRight || current == nil else { return nil }
        let present = Set(names: members)
        let new = ShareAssignment(generation: (current?.generation ?? 0) &+ 1, owners: plan)
        return (new, owners.values.contains { !present.contains($0) })
    }
}

/// Who should have which share, as the elected member wrote it last.
public struct ShareAssignment: Codable, Hashable, Sendable, ConfigurationValue {
    /// Grows by one with each assignment.
    public var generation: Int64
    /// The member of each share.
    public var owners: [String: String]

    /// An assignment.
    public init(generation: Int64, owners: [String: String]) {
        self.generation = generation
        self.owners = owners
    }

    /// The shares of a member, sorted.
    public func shares(of member: String) -> [String] {
        owners.filter { $0.value.isSameNode(as: member) }.map(\.key).sorted()
    }
}
