import ConclaveCore
import ConclaveWire

/// Requests that learners hand on. A sync is answered only if nobody else had begun to lead when its client asked.
///
/// Any of three things shows that: the follower that asks makes a quorum with this server; ``LeaderMachine/leadsThrough`` has
/// come to the sync; or a quorum has acknowledged a proposal that was made after it.
extension LeaderMachine {
    mutating func forward(_ request: ForwardedRequest, _ identities: [Identity], slot: Int, now: Instant) {
        learners[slot].forwardedAt = now
        // The learner is about to leave a leader that retires, and its clients will ask again.
        guard phase == .leading else { return }
        // A sync changes nothing.
        if request.operation != .sync || isRelay { learners.lastForwarder = learners[slot].link }
        actions.append(.forwarded(learners[slot].link, request, identities))
    }

    /// Whether a client's session is alive and belongs to the learner now.
    package mutating func answer(_ answer: RevalidationAnswer, on link: LinkID, now: Instant) {
        guard let slot = slot(of: link), learners[slot].stage == .serving else { return }
        learners[slot].stream.send(QuorumPacket(.revalidate, data: answer.data).bytes, into: &actions)
        sweep()
    }

    /// A learner's client wants its server to have what was committed before now. The answer goes behind the COMMIT of that, and
    /// before the next one: the client may have asked for more meanwhile, and must hear in its own order.
    ///
    /// - Parameter last: the last transaction that was made when the sync came, whether it has been proposed or not.
    package mutating func sync(on link: LinkID, behind last: Zxid, now: Instant) {
        guard phase == .leading, let slot = learners.slot(of: link), learners[slot].stage == .serving else { return }
        let asker = voter(slot)
        let isQuorum = quorum.decidesWithLeader { $0 == asker }
        let asked = isQuorum || now <= leadsThrough ? Instant.start : now
        learners[slot].addSync(behind: last, asked: asked, lastPing: lease.lastPing)
        learners[slot].answerSyncs(committed: tracker.lastCommitted, askedThrough: leadsThrough, into: &actions)
        if !isQuorum { confirmForSync(now: now) }
        sweep()
    }

    /// Whether somebody waits for the last transaction that was committed.
    var isSyncAwaited: Bool { learners.contains { $0.awaitedBySync.map { $0 <= tracker.lastCommitted } ?? false } }

    /// Answers what waited for a transaction that is committed now, behind its COMMIT.
    mutating func answerSyncs(askedThrough: Instant) {
        for slot in learners.indices {
            learners[slot].answerSyncs(committed: tracker.lastCommitted, askedThrough: askedThrough, into: &actions)
        }
    }
}
