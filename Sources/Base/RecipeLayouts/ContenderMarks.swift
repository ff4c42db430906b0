/// What stands before the sequence number in the name of a contender: Curator's words, and kazoo's.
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

    /// Whether a node is known to be Conclave's. Without the mark it is Curator's, or from an earlier release.
    package static func hasMarkedID(_ name: some Sequence<UInt8>) -> Bool { name.starts(with: markedNamePrefix.utf8) }

    /// The only node of a lock without a queue. It has no number.
    package static let firstComeName = "lock"

    /// Written over the data of a holder's node, it asks for a release. Source: Curator's `Revoker`.
    package static let revocation = Array("__REVOKE__".utf8)

    /// Follows `_c_<uuid>` in the name of the marker of a lock delay.
    package static let held = "-held-"

    /// Whether the children of a lock have such a marker without its contender.
    package static func hasLockDelay(among names: [ArraySlice<UInt8>]) -> Bool {
        let idBytes = 39
        guard let marker = names.first(where: { $0.dropFirst(idBytes).starts(with: held.utf8) }) else { return false }
        return names.count { $0.starts(with: marker.prefix(idBytes)) } == 1
    }
}
