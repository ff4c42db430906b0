import ConclaveCore

/// Stores each distinct ACL of a tree once, with a count of the nodes that use it.
///
/// Snapshots refer to an ACL by its key. Slot 0 holds the open ACL, which has the key -1 and is not written to
/// snapshots. Other keys count up from 1, or from the largest key that was loaded.
struct ACLTable: Sendable {
    static let open: UInt32 = 0
    static let openKey: Int64 = -1
    /// The ACL of a node whose key is missing from the snapshot. It admits only the super user, until a create or
    /// setACL replaces it.
    static let locked = [ACL([], for: .anyone)]

    private struct Slot: Sendable {
        var key: Int64
        var acl: [ACL]
        var nodes = 0
    }

    private var slots = [Slot(key: ACLTable.openKey, acl: .open)]
    private var slotOfList: [[ACL]: UInt32] = [:]
    private var slotOfKey: [Int64: UInt32] = [:]
    private var freeSlots: [UInt32] = []
    private var lastKey: Int64 = 0
    /// Caches the slot that was returned last, because most creates use the same ACL as the previous create.
    private var recent = ACLTable.open

    func key(_ slot: UInt32) -> Int64 { slots[Int(slot)].key }
    func acl(_ slot: UInt32) -> [ACL] { slots[Int(slot)].acl }

    /// All ACLs in use except the open ACL, sorted by key.
    var entries: [(key: Int64, acl: [ACL])] {
        slots.dropFirst().filter { $0.nodes > 0 }.map { ($0.key, $0.acl) }.sorted { $0.key < $1.key }
    }

    /// Adds a reference to `acl`, inserting it if necessary, and returns its slot.
    mutating func retain(_ acl: [ACL]) -> UInt32 {
        if slots[Int(recent)].acl == acl, recent == Self.open || slots[Int(recent)].nodes > 0 {
            return retainSlot(recent)
        }
        if acl == .open {
            recent = Self.open
            return Self.open
        }
        let slot = slotOfList[acl] ?? add(acl, key: nextKey())
        slotOfList[acl] = slot
        recent = slot
        return retainSlot(slot)
    }

    private mutating func retainSlot(_ slot: UInt32) -> UInt32 {
        if slot != Self.open { slots[Int(slot)].nodes += 1 }
        return slot
    }

    mutating func release(_ slot: UInt32) {
        guard slot != Self.open else { return }
        slots[Int(slot)].nodes -= 1
        if slots[Int(slot)].nodes == 0 { drop(slot) }
    }

    private mutating func drop(_ slot: UInt32) {
        slotOfKey[slots[Int(slot)].key] = nil
        let acl = slots[Int(slot)].acl
        if slotOfList[acl] == slot { slotOfList[acl] = nil }
        slots[Int(slot)] = Slot(key: 0, acl: [])
        freeSlots.append(slot)
        if recent == slot { recent = Self.open }
    }

    private mutating func add(_ acl: [ACL], key: Int64) -> UInt32 {
        let slot: UInt32
        if let free = freeSlots.popLast() {
            slot = free
            slots[Int(slot)] = Slot(key: key, acl: acl)
        } else {
            slot = UInt32(slots.count)
            slots.append(Slot(key: key, acl: acl))
        }
        slotOfKey[key] = slot
        return slot
    }

    private mutating func nextKey() -> Int64 {
        repeat { lastKey = lastKey == .max ? 1 : lastKey + 1 } while slotOfKey[lastKey] != nil
        return lastKey
    }

    // MARK: Loading

    /// Adds an entry from a snapshot's ACL table. Returns `false` and ignores the entry if its key is already taken.
    mutating func load(key: Int64, _ acl: [ACL]) -> Bool {
        guard key != Self.openKey, slotOfKey[key] == nil else { return false }
        lastKey = max(lastKey, key)
        // Apache's server can also store the open ACL under an ordinary key. Map that key to slot 0.
        if acl == .open {
            slotOfKey[key] = Self.open
            return true
        }
        let slot = add(acl, key: key)
        if slotOfList[acl] == nil { slotOfList[acl] = slot }
        return true
    }

    /// Adds a reference to the ACL with the given key. An unknown key gets the `locked` ACL.
    /// - Returns: the slot, and whether the key was in the table.
    mutating func retain(key: Int64) -> (slot: UInt32, isKnown: Bool) {
        guard key != Self.openKey else { return (Self.open, true) }
        if let slot = slotOfKey[key] { return (retainSlot(slot), true) }
        let slot = add(Self.locked, key: key)
        lastKey = max(lastKey, key)
        return (retainSlot(slot), false)
    }

    /// Removes the ACLs that no node uses.
    mutating func dropUnused() {
        for index in slots.indices.dropFirst() where slots[index].nodes == 0 && slots[index].key != 0 {
            drop(UInt32(index))
        }
    }
}
