import ConclaveCore
import RecipeLayouts

/// The free places of a queue with a limit, as of one version of the queue's node `_limit`.
///
/// Every transaction that fills such a place also writes that node, on the condition that it still has this version. So
/// of two producers that have counted the same free place, only one gets it.
struct QueueRoom: Hashable {
    var places: Int
    /// The version of the node `_limit`, which is never -1; `nil` if the node does not exist.
    var version: Int32?
    /// Whether the places are a producer's credit, so that the queue may have more.
    var isCredit = false

    func reservation(in nodes: QueueNodes, acl: [ACL]) -> WriteOperation {
        precondition(version != -1, "A write with the version -1 would not be conditional.")
        return version.map { .setData(nodes.limit, [], version: $0) } ?? .create(nodes.limit, [], acl: acl)
    }
}

/// What one session knows about a queue from its earlier puts, so that a put need not read the queue first.
struct QueueAdmission {
    /// Whether sequence numbers were left when this client last saw the queue's counter.
    var hasSequenceNumbers = false
    /// The places that may be filled without counting the queue again, and the queue limit for which that holds.
    private var credit: (room: QueueRoom, limit: Int)?
    /// The version that this session has last given the node `_limit`.
    private var written: Int32?

    /// Returns the credit if it covers `count` items. Otherwise the caller has to count the queue.
    mutating func takeCredit(for count: Int, limit: Int) -> QueueRoom? {
        guard let credit = credit.take(), hasSequenceNumbers, credit.limit == limit, credit.room.places >= count else {
            return nil
        }
        return credit.room
    }

    /// Records that `count` items were put into `room`.
    mutating func filled(_ count: Int, of room: QueueRoom, limit: Int) {
        precondition(count <= room.places, "More items were put than the counted room had places.")
        let (left, version) = (room.places - count, room.version.map { $0 &+ 1 } ?? 0)
        // Another producer's put voids a credit, so a session that has just seen one gets none.
        let isAlone = written == nil || written == room.version
        written = version
        guard isAlone, version != -1 else { return }
        // The credit is small, because producers without a limit, and those of other libraries, do not void it.
        let places = room.isCredit ? left : min(RecipeLimits.putCredit.value, left / 16)
        credit = (QueueRoom(places: places, version: version, isCredit: true), limit)
    }

    /// Records the sequence number that a put has received.
    mutating func received(sequence: Int32) {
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
