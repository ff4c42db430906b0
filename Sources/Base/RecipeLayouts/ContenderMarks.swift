/// The markers that precede the sequence number in a contender's node name, as Curator and kazoo write them.
///
/// They are static strings because a waiting client compares them with every name in its queue.
package enum ContenderMarks {
    package static let lock: StaticString = "lock-"
    package static let read: StaticString = "__READ__"
    package static let write: StaticString = "__WRIT__"
    package static let latch: StaticString = "latch-"
    package static let lease: StaticString = "lease-"
    package static let command: StaticString = "cmd-"
    package static let kazooLock: StaticString = "__lock__"
    package static let kazooRead: StaticString = "__rlock__"

    /// The first 24 bits of the UUID in the names of Conclave's leases and candidates.
    package static let idPrefix: UInt64 = 0xC0C1A7
    private static let markedNamePrefix = "_c_" + String(idPrefix, radix: 16)

    /// Returns whether a node's name carries ``idPrefix``, which shows that Conclave created the node. A node without
    /// the prefix comes from Curator.
    package static func hasMarkedID(_ name: some Sequence<UInt8>) -> Bool { name.starts(with: markedNamePrefix.utf8) }

    /// The name of the single node of a first-come lock, which has no queue and therefore no sequence number.
    package static let firstComeName = "lock"

    /// The data that a client writes into a holder's node to ask the holder to release. Source: Curator's `Revoker`.
    package static let revocation = Array("__REVOKE__".utf8)

    /// The text that follows `_c_<uuid>` in the name of a lock-delay marker node.
    package static let held = "-held-"

    /// Returns whether a lock's children include a lock-delay marker whose contender node no longer exists.
    package static func hasLockDelay(among names: [ArraySlice<UInt8>]) -> Bool {
        let idBytes = 39
        guard let marker = names.first(where: { $0.dropFirst(idBytes).starts(with: held.utf8) }) else { return false }
        return names.count { $0.starts(with: marker.prefix(idBytes)) } == 1
    }
}
