import ConclaveCore

/// Names a node for as long as it exists; the number is used again after the node has been deleted.
package struct NodeIndex: Hashable, Sendable {
    package let rawValue: UInt32

    @inlinable
    package init(rawValue: UInt32) { self.rawValue = rawValue }
}

/// The 56-byte record that every node has. The node's name and data are in the ``BlockStore``.
///
/// A persistent node that was never modified and never had children needs no other record: its mzxid and pzxid equal
/// its czxid, its mtime equals its ctime, and its versions are 0. Other nodes also have a ``SideRecord``.
struct NodeRecord: Sendable {
    static let none = UInt32.max
    /// The value of ``parent`` that marks a free slot. ``next`` then links to the next free slot.
    static let freeSlot = UInt32.max - 1

    var czxid: Int64
    var ctime: Int64
    // The three fields that a path lookup reads are adjacent, for cache locality.
    var parent: UInt32
    var block: UInt32
    var nameBytes: UInt32
    /// The length of the data, or -1 for null data.
    var dataBytes: Int32
    /// A slot of the ``ACLTable``.
    var acl: UInt32
    var side = NodeRecord.none
    /// A slot of the ``OwnerTable``.
    var owner: UInt32
    /// The cached CRC-32 of the path and data, or 0 if digests are disabled. Continuing the CRC over the stat gives the
    /// node's digest.
    var contentChecksum: UInt32 = 0
    /// The sibling that was created next.
    var next = NodeRecord.none
    /// The previous sibling in creation order. For the oldest child it wraps around to the newest.
    var previous = NodeRecord.none
}

/// The additional 48-byte record of a node that has been modified, has had children or has an owner.
struct SideRecord: Sendable {
    var mzxid: Int64
    var mtime: Int64
    var pzxid: Int64
    var version: Int32 = 0
    var aversion: Int32 = 0
    var childCreates: Int32 = 0
    var childCount: UInt32 = 0
    /// The oldest child. In a free record, this links to the next free record.
    var firstChild = NodeRecord.none
    /// The node's index in its owner's member list in the ``OwnerTable``.
    var memberPlace = NodeRecord.none

    mutating func set(_ stat: StoredStat) {
        (mzxid, mtime, pzxid) = (stat.mzxid.rawValue, stat.mtime, stat.pzxid.rawValue)
        (version, aversion, childCreates) = (stat.version, stat.aversion, stat.childCreates)
    }
}
