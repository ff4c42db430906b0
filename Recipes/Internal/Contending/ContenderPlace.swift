import ConclaveCore

/// A contender's place in a lock's queue, computed from one listing. Contenders are ordered by sequence number, and
/// every earlier contender blocks a later one unless both are readers.
package struct ContenderPlace: Hashable, Sendable {
    /// The nearest earlier contender that blocks this one, or `nil` if this contender may hold.
    package let predecessor: ContenderName?
    /// The number of earlier contenders that block this one.
    package let ahead: Int
    /// Whether the calling task or one of its parents holds an earlier node, so that waiting would deadlock.
    package let isBehindOwnHold: Bool

    /// Finds the place of `own`. Returns `nil` if `own` is not in the listing.
    ///
    /// - Parameters:
    ///   - isShared: whether the contender is a reader, which other readers do not block.
    ///   - names: the children's names in any order. Names without a sequence number are skipped.
    ///   - ownHolds: the names of the nodes that the calling task and its parents hold.
    package init?(of own: ContenderName, isShared: Bool, among names: [String], ownHolds: Set<NodeName> = []) {
        var isPresent = false
        var nearest: ContenderName?
        var ahead = 0
        var isBehindOwnHold = false
        for text in names {
            if text == own.text {
                isPresent = true
                continue
            }
            guard let other = ContenderName(text), other < own else { continue }
            if !ownHolds.isEmpty, ownHolds.contains(text) { isBehindOwnHold = true }
            guard !(isShared && other.isShared) else { continue }
            ahead += 1
            if let known = nearest, other < known { continue }
            nearest = other
        }
        guard isPresent else { return nil }
        predecessor = nearest
        self.ahead = ahead
        self.isBehindOwnHold = isBehindOwnHold
    }
}
