import ConclaveCore
import RecipeLayouts

/// The free places of a queue with a limit, as of one version of the queue's node `_limit`.
///
/// A transaction that fills such a place also writes that node, on the condition that it still has this version. So of
/// two producers that have counted the same free place, only one gets it.
///
/// That makes producers race, which is needless while there is a *share* of places for each of them. A put that stays
/// within the share of its ``QueueMark`` therefore only checks the version. The limit still holds. Consider the latest
/// count on which such a put has relied. After it, each mark that it has seen can add one share at most. One further
/// producer can write `_limit`, which voids all shares, and add a batch and its credit. That count has found room for
/// all of these.
struct QueueRoom: Hashable {
    struct Share: Hashable {
        /// The mark as it was before the count. Any other use of the mark voids the share.
        var mark: QueueMark
        var places: Int
    }

    var places: Int
    /// The version of the node `_limit`, which is never -1; `nil` if the node does not exist.
    var version: Int32?
    /// Whether the places are a producer's credit, so that the queue may have more.
    var isCredit = false
    var share: Share?

    /// The places that shares leave to the one producer that writes `_limit` next.
    static let reserve = RecipeLimits.putBatch.value + RecipeLimits.putCredit.value

    /// Gives `mark` a share if there is room for the shares of all the queue's `marks`, and for the reserve.
    mutating func offerShare(to mark: QueueMark, among marks: Int, limit: Int) {
        let size = min(RecipeLimits.putBatch.value, limit / 64)
        if version != nil, places >= marks * size + Self.reserve { share = Share(mark: mark, places: size) }
    }

    /// Returns whether a transaction with this mark can put `count` items without voiding the room of others.
    func isShared(by mark: QueueMark, putting count: Int) -> Bool {
        share.map { $0.mark == mark && count <= $0.places } ?? false
    }

    func reservation(in nodes: QueueNodes, acl: [ACL], isShared: Bool = false) -> WriteOperation {
        precondition(version != -1, "A write with the version -1 would not be conditional.")
        guard let version else { return .create(nodes.limit, [], acl: acl) }
        return isShared ? .check(nodes.limit, version: version) : .setData(nodes.limit, [], version: version)
    }
}

/// What one session knows about a queue from its earlier puts, so that a put need not read the queue first.
struct QueueAdmission {
    /// Whether sequence numbers were left when this client last saw the queue's counter.
    var hasSequenceNumbers = false
    /// The places that may be filled without counting the queue again, and the queue limit for which that holds.
    private var credit: (room: QueueRoom, limit: Int)?
    /// Whether another client has come between this session's last two puts; `nil` until that is known.
    var hasRivals: Bool?
    private var lastSequence: Int32?

    /// Returns the credit if it covers `count` items. Otherwise the caller has to count the queue.
    ///
    /// - Parameter mark: the mark that the put will use, if that exists already.
    mutating func takeCredit(for count: Int, limit: Int, mark: QueueMark? = nil) -> QueueRoom? {
        guard let credit = credit.take(), hasSequenceNumbers, credit.limit == limit, credit.room.places >= count,
            credit.room.share == nil || credit.room.share?.mark == mark
        else { return nil }
        return credit.room
    }

    /// Records that `count` items were put into `room`, or into its share.
    mutating func filled(_ count: Int, of room: QueueRoom, limit: Int, isShared: Bool = false) {
        precondition(count <= room.places, "More items were put than the counted room had places.")
        // The credit is small, because producers without a limit, and those of other libraries, do not void it.
        let left = room.places - count
        let places = room.isCredit ? left : min(RecipeLimits.putCredit.value, left / 16)
        if isShared, var share = room.share {
            (share.mark, share.places) = (share.mark.used, share.places - count)
            let places = min(places, share.places)
            credit = (QueueRoom(places: places, version: room.version, isCredit: true, share: share), limit)
            return
        }
        // Such a credit would let this session outrun its rivals, and void their room again and again.
        let version = room.version.map { $0 &+ 1 } ?? 0
        guard hasRivals == false, version != -1 else { return }
        credit = (QueueRoom(places: places, version: version, isCredit: true), limit)
    }

    /// Records the sequence number that the last of a put's `count` items has received.
    mutating func received(sequence: Int32, count: Int) {
        if let lastSequence { hasRivals = Int(sequence) - Int(lastSequence) != count }
        lastSequence = sequence
        if !(0..<QueueItemName.lastSequence).contains(sequence) { hasSequenceNumbers = false }
    }

    /// Returns whether the queue's next sequence number is still in the range allowed for items.
    static func hasSequenceNumbers(_ queue: Stat?) -> Bool {
        queue.map { SequentialName.nextNumber(below: $0) <= QueueItemName.lastSequence } ?? true
    }
}

extension QueueNodes {
    /// Returns whether a transaction failed because its ``QueueRoom`` is out of date.
    func isTakenRoom(_ error: ZooKeeperError) -> Bool {
        error.path == limit && [.badVersion, .nodeExists, .noNode].contains(error.code)
    }
}
