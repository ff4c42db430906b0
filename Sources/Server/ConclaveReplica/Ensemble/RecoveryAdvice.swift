import ConclaveCore
import ConclaveStorage
import ConclaveWire

/// Tells the operator what to do, from what a member has and what it has heard. All members that have heard each other
/// advise keeping the same copy, and every command comes with what it would lose.
package struct RecoveryAdvice {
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
    let peers: [Voter]
    let stored: StoredHistory
    /// The history that has replaced this server's.
    var successor: ClusterID?
    /// A connected voter that has data and does not describe it, as Apache's servers do.
    var undescribed: ServerID?
    /// Whether such voters form a quorum.
    var undescribedHaveQuorum = false
    /// A voter without a cluster id whose data precedes this server's ``HistoryOrigin``.
    var older: ServerID?

    private var copies: [Voter] { ([own] + peers).filter(\.summary.hasData) }

    /// The advice, or `nil` if the server only needs the others to come back. A command to copy stands at the end.
    var text: String? {
        let loadable = copies.map(\.summary.zxid).reduce(.zero, max)
        let damaged = ([own] + peers).first { $0.summary.proven ?? .zero > loadable }
        guard let damaged, let proven = damaged.summary.proven else { return remedy(damaged: nil) }
        let hint =
            "If it lacks only its snapshots, read \"Corruption\" in the manual before you go on. For now, "
        let finding =
            "the damaged files of server \(damaged.server) prove writes through \(proven), which no server can load. "
        return remedy(damaged: damaged.server).map { finding + hint + $0 }
    }

    /// - Parameter damaged: a server whose files prove later writes than any copy holds.
    private func remedy(damaged: ServerID?) -> String? {
        let mine = own.summary
        if let older {
            return "server \(older) has no cluster id, and has data from before this server's history began. They do "
                + "not vote together, and both keep their files. Do not start Apache's server on this server's files. "
                + "To go on with the data of server \(older), and lose this history (\(mine.lastText)), stop all "
                + "servers that log this error, run this command on each and start them: " + stored.command(.giveUp)
        }
        let rivals = peers.filter { $0.summary.isRival(of: mine) && ($0.summary.hasData || $0.hasLeader) }
        let needsData = !isWhole || !mine.hasData
        guard needsData || successor != nil || !rivals.isEmpty || mine.awaitsQuorum else { return nil }
        // An empty server may try to follow a candidate that will never lead.
        let settled = peers.filter { $0.hasLeader && ($0.summary.id != nil || $0.summary.hasData) }
        if undescribedHaveQuorum || settled.contains(where: { !$0.summary.isRival(of: mine) }) {
            guard successor == nil else { return "the others go on without it. To rejoin them, " + giveUpHere }
            return "the others can serve without it, and it joins them by itself. If it does not, check the network"
        }
        if let leader = settled.first(where: { $0.summary.hasData || !mine.hasData }) {
            return choice(against: leader)
        }
        // A recovered copy gets no quorum while another copy has later writes, so it is no candidate.
        let candidates = copies.filter { copy in
            !copy.summary.awaitsQuorum || !copies.contains { copy.summary.fork.map($0.summary.hasWrites) == true }
        }
        if copies.contains(where: { one in copies.contains { $0.summary.divergesFrom(one.summary) } }) {
            guard mine.hasData, let rival = rivals.max(by: { $1.summary.outranks($0.summary) }) else {
                return "the servers that answer have different histories, so choose one as their logs say"
            }
            return choice(against: rival)
        }
        if let recovered = candidates.first(where: { $0.summary.awaitsQuorum && $0.summary.proven == nil }) {
            let start = "server \(recovered.server) was recovered, and has no quorum yet. "
            if let damaged {
                return start + "To lose those writes, run 'conclave data give-up' on server \(damaged) and restart it"
            }
            return start + "Start the servers that are down, and wait for a session timeout. If one that had a leader "
                + "or newer writes is gone for good, restart server \(recovered.server)"
        }
        var reason = "its data is missing or incomplete, and it has no leader to fetch the data from"
        if !needsData { reason = "the others have begun a history without any transaction" }
        if let successor { reason = "cluster id \(successor) has replaced its history, but no server offers that data" }
        if candidates.count < copies.count {
            reason = "a recovered copy lacks the newest writes, so the server that has them does not follow it"
        }
        return reason + ". Start the servers that are down, and check that all volumes are mounted. If the missing "
            + "data is gone for good, " + recovery(from: candidates.max { $1.isNewer(than: $0) })
    }

    /// The advice for a damaged server that does not start, and so hears no other.
    package static func withoutPeers(intactThrough last: HistorySummary.LastWrite, _ stored: StoredHistory) -> String {
        "Otherwise restore a backup; or, to "
            + (last.zxid > .zero
                ? "go on with the intact data (\(last)) and lose all later writes, run: " + stored.command(.recover)
                : "lose everything and begin with an empty tree, run: " + stored.command(.acceptLoss))
    }

    private func recovery(from newest: Voter?) -> String {
        // A damaged server of version 0.1.0 reports neither a zxid nor what its files prove.
        let silent = peers.first { $0.summary.id != nil && $0.summary.zxid < .zero && $0.summary.proven == nil }
        if let undescribed = undescribed ?? silent?.server {
            return "compare 'conclave data show' on all servers, because server \(undescribed) does not report its "
                + "data. Stop the one with the highest zxid, run 'conclave data recover' there, which loses all later "
                + "writes, and start Conclave 0.2.0 or later on its files"
        }
        guard let newest else {
            return
                "restore a backup, because no server that answers can load any. To lose everything and begin with an "
                + "empty tree, as a new ensemble does, stop a majority of the servers, run this command on each and "
                + "start them: " + stored.command(.acceptLoss)
        }
        let loss =
            "go on with the newest copy that answers (\(newest.summary.lastText)), and lose all later writes, "
            + "also those on servers that are down: "
        guard newest.server != own.server else { return loss + here(.recover) }
        return loss + "run 'conclave data recover' on server \(newest.server) while it is stopped"
    }

    /// The advice for two histories, of which the operator can keep only one.
    private func choice(against rival: Voter) -> String {
        let (mine, theirs) = (own.summary, rival.summary)
        let sides = "it has \(mine.label), and server \(rival.server) has \(theirs.label). "
        let doubt =
            "Start the servers that are down. Neither a leader nor a later write shows which history you need, because "
            + "emptied servers may have begun a new one. If the following choice is the wrong one, see the manual. "
        let isStale = theirs.replaces(mine) || successor == theirs.id
        if mine.replaces(theirs) || !isStale && !rival.hasLeader && mine.hasData && mine.outranks(theirs) {
            return sides + (mine.replaces(theirs) ? "This history has replaced that one. " : doubt)
                + "To keep this one, and lose every write that only the other has, run 'conclave data give-up' on each "
                + "server that has the other. If those are a majority, recover this server too"
        }
        let stale = "That history has replaced this one, so this copy is stale and this server does not follow it. "
        return sides + (rival.hasLeader ? "That history has a leader. " : "") + (isStale ? stale : doubt)
            + "To join that history, " + giveUpHere
    }

    private var giveUpHere: String { "and lose every write that only this copy has, " + here(.giveUp) }

    private func here(_ decision: Decision) -> String {
        "stop this server, run this command and start it: " + stored.command(decision)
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

    /// Orders histories without a leader. One that the operator has recovered comes first, and then the later write.
    fileprivate func outranks(_ other: Self) -> Bool {
        // Data without a cluster id is Apache's, and the servers of the other history offer to give way to it.
        guard id != nil else { return true }
        guard (fork == nil) == (other.fork == nil) else { return fork != nil }
        if let time = copy.last?.time?.milliseconds, let theirs = other.copy.last?.time?.milliseconds, time != theirs {
            return time > theirs
        }
        return (zxid, id?.rawValue ?? 0) > (other.zxid, other.id?.rawValue ?? 0)
    }
}
