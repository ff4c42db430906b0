/// Lets an exclusive contender find its predecessor among only the newest children of a lock, so that joining a long
/// queue costs no more than joining a short one. Servers other than Conclave's always return all children.
///
/// **Why this is safe.** An incomplete listing never grants the lock; it only chooses the node to watch. The children
/// that it omits are older and so have lower numbers, which makes the nearest node in it the true predecessor. The
/// exception is a new node that has replaced an old one under the old number. Such a node gives no receipt, so a
/// contender that watches it reads a full listing before it holds.
struct ShortListing {
    /// How many children to request: enough to include the predecessor when other contenders join at the same time.
    static let limit: Int32 = 16

    private var predecessor: ContenderName?

    /// Remembers the predecessor of `own` among `names`, unless its name is unusual and it may not be a contender.
    mutating func read(_ names: [String], for own: ContenderName) {
        let nearest = ContenderPlace(of: own, isShared: false, among: names)?.predecessor
        if let nearest, ForeignNodes.hasStandardName(nearest.text) { predecessor = nearest }
    }

    mutating func takePredecessor() -> ContenderName? { predecessor.take() }
}
