import ConclaveConsensus
import ConclaveCore

/// Holds a leader's replies to session revalidations until they are safe to send.
///
/// Every reply waits until a quorum has confirmed this leader after the request arrived. Otherwise another server might
/// already lead, and count the session's timeout from an earlier time.
///
/// A session moves to a learner only after its earlier writes are committed. A learner matches transactions to writes
/// by session and cxid, and clients such as kazoo restart their cxids on each connection, so an old write's result
/// could be mistaken for a new one's. The replies for one session keep their order.
struct RevalidationReplies: Sendable {
    struct Entry: Sendable {
        let asked: Instant
        /// The learner that asked; `nil` for a client of the leader itself.
        let link: LinkID?
        let purpose: RevalidationRequest.Purpose
        let answer: RevalidationAnswer
    }

    private var awaitingCommit = RingBuffer<(zxid: Zxid, entry: Entry)>()
    /// The number of entries that each session has in `awaitingCommit`.
    private var delayed: [SessionID: Int] = [:]
    private var awaitingQuorum = RingBuffer<Entry>()

    var isEmpty: Bool { awaitingQuorum.isEmpty && awaitingCommit.isEmpty }

    /// - Parameter zxid: the transaction that must commit before the reply is sent, if any.
    mutating func append(_ entry: Entry, behind zxid: Zxid?) {
        guard zxid != nil || delayed[entry.answer.session] != nil else { return awaitingQuorum.append(entry) }
        delayed[entry.answer.session, default: 0] += 1
        awaitingCommit.append((zxid ?? .zero, entry))
    }

    mutating func committed(through zxid: Zxid) {
        while let entry = awaitingCommit.popFirst(where: { $0.zxid <= zxid })?.entry {
            let session = entry.answer.session
            delayed[session] = delayed[session].flatMap { $0 > 1 ? $0 - 1 : nil }
            awaitingQuorum.append(entry)
        }
    }

    mutating func next(followedAt followed: Instant) -> Entry? { awaitingQuorum.popFirst { $0.asked <= followed } }
}
