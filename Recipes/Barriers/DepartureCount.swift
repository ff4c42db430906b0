import ConclaveClient
import ConclaveCore

/// Detects that a member has left a barrier, even a member that no listing has shown.
///
/// A member that arrives and dies between two listings appears in neither, but the parent's `Stat` counts it.
/// `cversion` is twice the number of children ever created, minus the current number, so (`cversion` − `numChildren`) /
/// 2 children have been deleted. A member records that number before it joins, and compares it in every later listing.
/// An increase means that a child was deleted during the wait.
///
/// The number restarts if the parent is removed as an empty container and recreated, which a new `czxid` reveals.
package struct DepartureCount: Hashable, Sendable {
    private let parent: Zxid
    private let deletions: UInt32
    /// The members of earlier rounds in the first listing. Their departures are expected and do not count.
    private let leaving: Set<NodeName>

    /// Records the baseline from `children`, the listing made before this member joined, which is `nil` if the parent
    /// did not exist.
    package init(_ children: Children?, leaving: Set<NodeName> = []) {
        parent = children?.stat.czxid ?? .zero
        deletions = children.map(Self.deletions) ?? 0
        self.leaving = leaving
    }

    /// Returns whether a member of the current round has left since the baseline was recorded.
    package func hasLost(_ children: Children) -> Bool {
        guard children.stat.czxid == parent else { return Self.deletions(children) > 0 }
        let gone = (Self.deletions(children) &- deletions) & Self.mask
        return gone
            > (leaving.isEmpty ? 0 : UInt32(leaving.subtracting(children.names.lazy.map { NodeName($0) }).count))
    }

    /// Returns how many children have been deleted. The number wraps to zero at 2³¹, because `cversion` wraps.
    private static func deletions(_ children: Children) -> UInt32 {
        UInt32(bitPattern: children.stat.cversion &- children.stat.numChildren) >> 1
    }

    private static var mask: UInt32 { .max >> 1 }
}
