import ConclaveConsensus
import ConclaveCore
import ConclaveStorage
import ConclaveTree
import ConclaveWire

/// Joins ``Lineage`` to elections, roles and the disk.
extension ReplicaMachine {
    /// `nil` until a quorum has agreed on one.
    package var historyID: HistoryID? { lineage.record.claim.settledID }

    /// A server that has found a wrong digest at its start lets others lead that start with it.
    private static let doubtMilliseconds: Int64 = 2_000

    var otherVoters: [ServerID] {
        (configuration.voters + (pendingConfiguration?.voters ?? [])).filter { $0 != options.myID }
    }

    private var digest: Int64? { server.tree.options.digestEnabled ? server.tree.digest : nil }

    mutating func assessLineage(_ data: MemberData) {
        lineage = Lineage(data, last: lastLogged, others: otherVoters)
        elector.greeting = lineage.greeting
        if data.lineage.hadWrongDigest, !otherVoters.isEmpty {
            candidacy.asideUntil = now.advanced(byMilliseconds: Self.doubtMilliseconds)
        }
    }

    /// Changes the record. It is on the disk before whatever storage is asked for next.
    mutating func updateLineage(_ change: (inout Lineage) -> Void = { _ in }) {
        guard let greeting = elector.greeting, !isStopping else { return }
        lineage.record.met = greeting.met
        change(&lineage)
        elector.greeting = lineage.greeting
        if let record = lineage.takeUnsaved() { storage.add(.saveHistory(record)) }
    }

    mutating func save(_ claim: HistoryClaim) {
        updateLineage { $0.record.claim = claim }
        relay?.announce(claim)
    }

    /// A leader without ids tells none. That of its other followers is the one to propose later.
    mutating func borrowID(in epoch: Int64) {
        guard historyID == nil, let id = elector.establishedID else { return }
        save(.proposed(id, epoch: epoch))
    }

    /// To be called before other voters can acknowledge something, and when none is left that could.
    /// - Parameter epoch: one that is about to be the current one.
    mutating func noteCompany(in epoch: Int64? = nil) {
        let company: HistoryRecord.Company = otherVoters.isEmpty ? .onlyVoter : .ensemble
        let epoch = company == .ensemble ? 0 : epoch ?? max(currentEpoch, acceptedEpoch)
        updateLineage { ($0.record.company, $0.record.epoch) = (company, epoch) }
    }

    /// For a leader, or a follower that serves observers.
    mutating func makeNaming() -> HistoryNaming? {
        guard elector.greeting != nil else { return nil }
        return lineage.naming(digest: digest)
    }

    var ownHistory: OwnHistory? {
        guard elector.greeting != nil else { return nil }
        return OwnHistory(
            lineage.record.claim, trail: lineage.record.trail, committed: lineage.committed,
            wasAlone: lineage.record.company == .alone,
            digest: digest, isWrong: lineage.isWrong)
    }

    /// Remembers how far the history is committed.
    mutating func noteCommitted() {
        guard phase != .alone, !hasEnded else { return }
        if server.role.hasQuorum { lineage.served(through: committedThrough) }
        if let zxid = lineage.takeNote(isLast: isStopping, now: now) { orders.append(.noteCommitted(zxid)) }
    }

    /// A wrong digest is corruption: the server serves no longer, and takes the tree of the next leader. It has forgotten
    /// nothing, so it votes, but for others as long as they can be expected to lead.
    ///
    /// A leader without ids is not believed in that: Apache's server loses count of its digest when it catches up under load.
    mutating func distrustTree() {
        guard !otherVoters.isEmpty, leader != nil || learner?.offer != nil && leaderID != lineage.donor else { return }
        (lineage.isWrong, mustReload) = (true, true)
        candidacy.asideUntil = now.advanced(byMilliseconds: options.syncMilliseconds)
        leave("serves no longer: digest mismatch in its tree")
    }

    /// The two histories may have parted in front of the cut.
    mutating func checkDigestAfterCut() {
        guard let offer = learner?.offer, offer.shared == lastLogged, let theirs = offer.digest, let digest,
            digest != theirs
        else { return }
        distrustTree()
    }

    // MARK: Other histories

    mutating func met(_ id: HistoryID, of other: ServerID) {
        let isInTheWay = !server.role.hasQuorum && otherVoters.contains(other)
        if isInTheWay { endReadOnly() }
        guard lineage.alarm.met(id, of: other, isInTheWay: isInTheWay, now: now), let own = historyID else { return }
        note(
            .warning,
            "cluster id mismatch: server \(other) has history \(id), and this one \(own): they do not vote together, and both keep their files"
        )
    }

    var lineageDeadline: Instant { phase == .looking ? lineage.alarm.nextCall : .distantFuture }

    mutating func tickLineage() {
        noteCommitted()
        guard now >= lineageDeadline else { return }
        lineage.alarm.called(now: now)
        guard let (other, id) = lineage.alarm.rival, let own = historyID else { return }
        note(
            .error,
            "has no leader: its history is \(own), and that of server \(other) is \(id). Start the servers that are down. "
                + "To go on with \(id), stop this server, run this and start it: \(lineage.stored.commandToGiveUp(own)). "
                + "To go on with \(own), leave this server running, stop all of other histories, move their files aside "
                + "in the same way, make an empty file \(FileName.acceptLoss) in their dataDir, and start them",
            .cannotHeal)
    }
}
