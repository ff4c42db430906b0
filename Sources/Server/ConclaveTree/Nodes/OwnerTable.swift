import ConclaveCore

/// Stores each distinct value of the nodes' ephemeral owner field once, with a list of member nodes.
///
/// A session's members are all of its ephemeral nodes. For containers and for each TTL, the members are only the
/// childless nodes, since only they can expire. The order of members is determined by the tree's history alone.
struct OwnerTable: Sendable {
    /// The slot of nodes without an owner; it keeps no members.
    static let persistent: UInt32 = 0

    private struct Slot: Sendable {
        var stored: Int64
        var kind: NodeOwner
        var nodes = 0
        var members: [UInt32] = []
    }

    private var slots = [Slot(stored: 0, kind: .persistent)]
    private var slotOfValue: [Int64: UInt32] = [0: 0]
    private var freeSlots: [UInt32] = []
    /// How many nodes belong to sessions.
    private(set) var ephemeralCount = 0

    func stored(_ slot: UInt32) -> Int64 { slots[Int(slot)].stored }
    func kind(_ slot: UInt32) -> NodeOwner { slots[Int(slot)].kind }
    func members(_ slot: UInt32) -> [UInt32] { slots[Int(slot)].members }

    func members(ofSession session: SessionID) -> [UInt32] {
        guard let slot = slotOfValue[session.rawValue], case .ephemeral = slots[Int(slot)].kind else { return [] }
        return slots[Int(slot)].members
    }

    /// Sessions that own nodes, sorted.
    var sessions: [SessionID] {
        var result: [SessionID] = []
        for slot in slots where slot.nodes > 0 {
            if case .ephemeral(let session) = slot.kind { result.append(session) }
        }
        return result.sorted()
    }

    var slotCount: Int { slots.count }

    /// The number of childless containers or TTL nodes in a slot; 0 if the slot has another kind of owner.
    func expiringCount(_ slot: Int) -> Int {
        guard slot < slots.count else { return 0 }
        return switch slots[slot].kind {
        case .container, .timeToLive: slots[slot].members.count
        case .persistent, .ephemeral: 0
        }
    }

    func member(at place: Int, of slot: Int) -> UInt32 { slots[slot].members[place] }

    /// Adds a reference to an owner value, inserting it if necessary, and returns its slot.
    mutating func retain(_ stored: Int64, extendedTypes: Bool) -> UInt32 {
        guard stored != 0 else { return Self.persistent }
        let slot = slotOfValue[stored] ?? add(stored, NodeOwner(stored: stored, extendedTypes: extendedTypes))
        slots[Int(slot)].nodes += 1
        if case .ephemeral = slots[Int(slot)].kind { ephemeralCount += 1 }
        return slot
    }

    private mutating func add(_ stored: Int64, _ kind: NodeOwner) -> UInt32 {
        let slot: UInt32
        if let free = freeSlots.popLast() {
            slot = free
            slots[Int(slot)] = Slot(stored: stored, kind: kind)
        } else {
            slot = UInt32(slots.count)
            slots.append(Slot(stored: stored, kind: kind))
        }
        slotOfValue[stored] = slot
        return slot
    }

    /// Removes one node's reference to an owner.
    /// - Parameter keepsSlot: whether the owner will probably own nodes again, as an open session does.
    mutating func release(_ slot: UInt32, keepsSlot: Bool) {
        guard slot != Self.persistent else { return }
        slots[Int(slot)].nodes -= 1
        if case .ephemeral = slots[Int(slot)].kind { ephemeralCount -= 1 }
        if !keepsSlot { dropIfUnused(slot) }
    }

    /// Forgets a session that owns nothing any more.
    mutating func forget(_ session: SessionID) {
        guard let slot = slotOfValue[session.rawValue] else { return }
        dropIfUnused(slot)
    }

    private mutating func dropIfUnused(_ slot: UInt32) {
        guard slot != Self.persistent, slots[Int(slot)].nodes == 0 else { return }
        slotOfValue[slots[Int(slot)].stored] = nil
        slots[Int(slot)] = Slot(stored: 0, kind: .persistent)
        freeSlots.append(slot)
    }

    /// Appends a node to an owner's member list and returns its index there.
    mutating func addMember(_ node: UInt32, to slot: UInt32) -> UInt32 {
        slots[Int(slot)].members.append(node)
        return UInt32(slots[Int(slot)].members.count - 1)
    }

    /// Removes the member at index `place` by moving the last member there.
    /// - Returns: the member that was moved, or `nil` if the last member was removed.
    mutating func removeMember(at place: UInt32, from slot: UInt32) -> UInt32? {
        let last = slots[Int(slot)].members.removeLast()
        guard Int(place) < slots[Int(slot)].members.count else { return nil }
        slots[Int(slot)].members[Int(place)] = last
        return last
    }
}
