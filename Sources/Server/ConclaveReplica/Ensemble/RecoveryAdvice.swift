import ConclaveCore
import ConclaveStorage

/// Tells the operator what to do, from what a member has and what it has heard. Of the copies of one history, all
/// members that have heard each other advise keeping the same. Between unrelated histories, the advice never picks one.
struct RecoveryAdvice {
    /// The first part of a message, which ends with a blank, and the remedy that completes it.
    typealias Verdict = (finding: String, remedy: Remedy)

    /// This server, or another voter that is connected now and describes its history.
    struct Voter {
        let server: ServerID
        let summary: HistorySummary
        /// Whether the voter leads or follows.
        var hasLeader = false
    }

    let own: Voter
    /// Whether this server has loaded its own files, and misses nothing in them.
    let isWhole: Bool
    /// This server's history and what it holds, as text.
    let holding: String
    let peers: [Voter]
    /// The history that has replaced this server's.
    var successor: ClusterID?
    /// A connected voter that has data and does not describe it, as Apache's servers do.
    var undescribed: ServerID?
    /// Whether such voters form a quorum.
    var undescribedHaveQuorum = false
    /// A voter without a cluster id whose data precedes this server's ``HistoryOrigin``.
    var older: ServerID?

    private var copies: [Voter] { ([own] + peers).filter(\.summary.hasData) }

    /// The advice, or `nil` if the server only needs the others to come back.
    var verdict: Verdict? {
        let loadable = copies.map(\.summary.zxid).reduce(.zero, max)
        let damaged = ([own] + peers).first { $0.summary.proven ?? .zero > loadable }
        guard let damaged, let proven = damaged.summary.proven else { return verdict(damaged: nil) }
        let hint =
            "If it lacks only its snapshots, read \"Corruption\" in the manual before you go on. For now, "
        let finding =
            "the damaged files of server \(damaged.server) prove writes through \(proven), which no server can load. "
        return verdict(damaged: damaged.server).map { (finding + hint + $0.finding, $0.remedy) }
    }

    /// - Parameter damaged: a server whose files prove later writes than any copy holds.
    private func verdict(damaged: ServerID?) -> Verdict? {
        let mine = own.summary
        if let older {
            let finding =
                "this server has \(holding). Server \(older) has no cluster id, and holds another history, which may be "
                + "older or newer, and may be in use; 'conclave data show' prints its last write. They do not vote "
                + "together, and both keep their files. Do not start Apache's server on this server's files. "
            return (finding, .chooseBeside(older: older))
        }
        let rivals = peers.filter { $0.summary.isRival(of: mine) && ($0.summary.hasData || $0.hasLeader) }
        let needsData = !isWhole || !mine.hasData
        guard needsData || successor != nil || !rivals.isEmpty || mine.awaitsQuorum else { return nil }
        // An empty server may try to follow a candidate that will never lead.
        let settled = peers.filter { $0.hasLeader && ($0.summary.id != nil || $0.summary.hasData) }
        if undescribedHaveQuorum || settled.contains(where: { !$0.summary.isRival(of: mine) }) {
            guard successor == nil else {
                return ("the others go on with a history that has replaced this one. ", .join)
            }
            return ("the others can serve without it, and it joins them by itself. ", .checkNetwork)
        }
        if let leader = settled.first(where: { $0.summary.hasData || !mine.hasData }) {
            return choice(against: leader)
        }
        // A recovered copy gets no quorum while another copy has later writes, so it is no candidate.
        let candidates = copies.filter { copy in
            !copy.summary.awaitsQuorum || !copies.contains { copy.summary.fork.map($0.summary.hasWrites) == true }
        }
        if copies.contains(where: { one in copies.contains { $0.summary.divergesFrom(one.summary) } }) {
            guard mine.hasData, let rival = rivals.first(where: { !mine.replaces($0.summary) }) ?? rivals.first else {
                return ("the servers that answer have different histories. ", .readOtherLogs)
            }
            return choice(against: rival)
        }
        if let recovered = candidates.first(where: { $0.summary.awaitsQuorum && $0.summary.proven == nil }) {
            let finding = "server \(recovered.server) was recovered, and has no quorum yet. "
            return (finding, damaged.map { .giveUp(on: $0) } ?? .awaitQuorum(of: recovered.server))
        }
        var reason = "its data is missing or incomplete, and it has no leader to fetch the data from"
        if !needsData { reason = "the others have begun a history without any transaction" }
        if let successor { reason = "cluster id \(successor) has replaced its history, but no server offers that data" }
        if candidates.count < copies.count {
            reason = "a recovered copy lacks the newest writes, so the server that has them does not follow it"
        }
        reason += ". Start the servers that are down, and check that all volumes are mounted. If the missing "
        return (reason + "data is gone for good, ", recovery(from: candidates.max { $1.isNewer(than: $0) }))
    }

    private func recovery(from newest: Voter?) -> Remedy {
        if let undescribed { return .compareCopies(with: undescribed) }
        guard let newest else { return .restoreOrBeginEmpty }
        return .recover(on: newest.server == own.server ? nil : newest.server, keeping: newest.summary.lastText)
    }

    /// The advice for two histories, of which the operator can keep only one.
    private func choice(against rival: Voter) -> Verdict {
        let (mine, theirs) = (own.summary, rival.summary)
        let sides =
            "it has \(holding), and server \(rival.server) has \(theirs.label)\(rival.hasLeader ? " with a leader" : ""). "
        if mine.replaces(theirs) { return (sides + "This history has replaced that one. ", .keep) }
        if theirs.replaces(mine) || successor != nil && successor == theirs.id {
            return (sides + "That history has replaced this one, so this server does not follow it. ", .join)
        }
        guard mine.hasData else { return (sides + "This server has no copy that it could keep. ", .join) }
        let doubt =
            "Neither a leader nor a later write shows which history you need, because emptied servers may have begun a "
            + "new one. Start the servers that are down, compare their logs, and then choose. "
        return (sides + doubt, .choose)
    }
}

extension RecoveryAdvice.Voter {
    /// Compares two copies of one history. The server id breaks a tie, so that all servers name the same copy.
    fileprivate func isNewer(than other: Self) -> Bool { (summary.zxid, server) > (other.summary.zxid, other.server) }
}

extension HistorySummary {
    fileprivate var zxid: Zxid { copy.last?.zxid ?? .zero }
    fileprivate var hasData: Bool { copy.last == nil ? id != nil : zxid > .zero }
    fileprivate var awaitsQuorum: Bool { fork?.awaitsQuorum == true }
    fileprivate var lastText: String {
        (zxid < .zero ? "no intact data" : copy.last?.description ?? "last zxid unknown")
            + (proven.flatMap { $0 > max(zxid, .zero) ? ", and damaged files with later writes through \($0)" : nil }
                ?? "")
    }
    var label: String { (id.map { "cluster id \($0)" } ?? "no cluster id") + " (\(lastText))" }

    fileprivate func replaces(_ other: Self) -> Bool { other.id.map(ancestors.contains) == true }

    fileprivate func isRival(of other: Self) -> Bool {
        other.id == nil ? origin?.excludes(other) == true : id != nil && id != other.id
    }

    /// Copies of one history have diverged if one is later by its zxid, and the other by its time.
    fileprivate func divergesFrom(_ other: Self) -> Bool {
        guard isRival(of: other), let last = copy.last, let theirs = other.copy.last else { return isRival(of: other) }
        return copy.id != other.copy.id || last.isLater(than: theirs) && theirs.isLater(than: last)
    }
}
