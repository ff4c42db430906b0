import ConclaveConsensus
import ConclaveCore
import ConclaveWire

/// What a leader has to say about sessions, to a learner or to an own client, until it may be said.
///
/// Every answer waits until a quorum has followed this server since the question: otherwise another might already lead, and count the
/// time of the session from an earlier moment.
///
/// A learner recognises the transaction of a write by session and cxid, and a client may count its requests anew on each connection, as
/// kazoo does. So a session comes to a learner only when its earlier writes are committed: their outcome would be taken for that of new
/// ones. The answers about one session keep their order.
struct SessionAnswers: Sendable {
    struct Entry: Sendable {
        let asked: Instant
        /// `nil` for an own client.
        let link: LinkID?
        var answer: RevalidationAnswer
    }

    private var awaitingCommit = RingBuffer<(zxid: Zxid, entry: Entry)>()
    /// How many of those each session has.
    private var delayed: [SessionID: Int] = [:]
    private var awaitingQuorum = RingBuffer<Entry>()

    var isEmpty: Bool { awaitingQuorum.isEmpty && awaitingCommit.isEmpty }

    /// - Parameter zxid: what has to be committed first.
    mutating func append(_ entry: Entry, behind zxid: Zxid?) {
        guard zxid != nil || delayed[entry.answer.session] != nil else { return awaitingQuorum.append(entry) }
        delayed[entry.answer.session, default: 0] += 1
        awaitingCommit.append((zxid ?? .zero, entry))
    }

    /// - Parameter lives: whether a session has outlasted the wait.
    mutating func committed(through zxid: Zxid, lives: (SessionID) -> Bool) {
        while var entry = awaitingCommit.popFirst(where: { $0.zxid <= zxid })?.entry {
            let session = entry.answer.session
            delayed[session] = delayed[session].flatMap { $0 > 1 ? $0 - 1 : nil }
            entry.answer = RevalidationAnswer(session: session, isValid: entry.answer.isValid && lives(session))
            awaitingQuorum.append(entry)
        }
    }

    mutating func next(followedAt followed: Instant) -> Entry? { awaitingQuorum.popFirst { $0.asked <= followed } }
}
