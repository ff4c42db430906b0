import ConclaveCore
import ConclaveStorage
import ConclaveWire

/// Tells the operator of a member without a leader what to do. It advises giving up a copy only while a connected
/// server has another one.
struct RecoveryAdvice {
    /// Another voter that is connected now.
    struct Peer {
        let server: ServerID
        let greeting: HistorySummary
        /// Whether the voter leads or follows.
        let hasLeader: Bool
    }

    private static let page = "See docs/operations/Recovery.md"

    let own: HistorySummary
    let peers: [Peer]
    let stored: StoredHistory
    /// A connected voter that has data and sends no greeting, so that `conclave data recover` cannot be run there.
    var apacheWithData: ServerID?

    private var giveUpHere: String { "stop this server, run this command and start it: \(stored.command(.giveUp))" }
    private var acceptLossHere: String {
        "stop this server, run this command and start it: \(stored.command(.acceptLoss))"
    }
    private var recoverHere: String { "stop this server, run this command and start it: \(stored.command(.recover))" }

    /// The advice for a server that has lost data and finds no leader.
    var afterLoss: String {
        let start = "Start the servers that are down. If their data is gone for good, acknowledged writes may be lost. "
        let copies = peers.map(\.greeting).filter(\.hasData)
        let differsFromApache = apacheWithData != nil && copies.contains(where: \.hadOneVoter)
        guard Set(copies.compactMap(\.copy.id)).count < 2, !differsFromApache else {
            return start
                + "The servers that answer have different histories, so choose one as their logs say. \(Self.page)"
        }
        let newest = peers.filter { $0.greeting.hasData }.max { $1.greeting.isNewer(than: $0.greeting) }
        if let newest, !own.isNewer(than: newest.greeting), let last = newest.greeting.copy.last {
            return start + "Of the servers that answer, server \(newest.server) has the newest data (\(last)). "
                + "To go on with it, run 'conclave data recover' on server \(newest.server) and restart it. \(Self.page)"
        }
        if let apacheWithData {
            return start
                + "Server \(apacheWithData) has data, but no cluster id (docs/operations/Recovery.md). To elect "
                + "the server with the newest data, keep server \(apacheWithData) running, and \(acceptLossHere)"
        }
        guard own.hasData else {
            return start + "No server that answers has any data, so restore a backup (docs/operations/Recovery.md). To "
                + "begin with an empty tree instead, as a new ensemble does, stop a majority of the servers, run this "
                + "command on each and start them: " + stored.command(.acceptLoss)
        }
        return start + "No server that answers has newer data than this one (docs/operations/Recovery.md). To go on "
            + "with the intact part of its files, \(recoverHere)"
    }

    /// The advice for a server whose ``HistoryOrigin`` excludes the data of `server`.
    static func onOlderData(of server: ServerID, own: HistorySummary.LastWrite, _ stored: StoredHistory) -> String {
        "server \(server) has no cluster id, and has data from before this server's history began. They do not vote "
            + "together, and both keep their files. Do not start Apache's server on this server's files. If you need "
            + "this server's data (\(own)), see docs/operations/Recovery.md. To go on with the data of server "
            + "\(server), stop all servers that log this error, run this command on each and start them: "
            + stored.command(.giveUp)
    }

    /// The advice for a mismatch in which this server or another voter has data, but no cluster id.
    private var onMissingID: String? {
        if let older = peers.first(where: { own.origin?.excludes($0.greeting) == true }), let last = own.lastWrite {
            return Self.onOlderData(of: older.server, own: last, stored)
        }
        let newer = peers.filter { $0.greeting.origin?.excludes(own) == true }.map { "server \($0.server)" }
        guard !newer.isEmpty else { return nil }
        return "its data (\(own.lastText)) has no cluster id, and is from before the history of "
            + "\(newer.joined(separator: " and ")) began (docs/operations/Recovery.md). To keep this data, run 'conclave "
            + "data give-up' on each server that has that history. To join that history instead, \(giveUpHere)"
    }

    /// The advice for a server whose history differs from that of other voters.
    /// - Parameter successor: the history that has replaced this server's, if any.
    func onMismatch(successor: ClusterID?) -> String? {
        // An empty server that waits for a recovered member has no copy to choose.
        guard own.hasData || successor != nil || peers.contains(where: \.hasLeader) else { return nil }
        let rivals = peers.filter {
            $0.greeting.id != nil && $0.greeting.id != own.id && ($0.greeting.hasData || $0.hasLeader)
        }
        let newest = rivals.max { $1.greeting.isNewer(than: $0.greeting) }
        guard let ownID = own.id, let rival = rivals.first(where: \.hasLeader) ?? newest, let id = rival.greeting.id
        else {
            if let onMissingID { return onMissingID }
            if own.fork?.awaitsQuorum == true {
                return
                    "it was recovered, and waits for members that had newer writes or a leader. Start the servers that are "
                    + "down. If they are gone for good, restart this server. \(Self.page)"
            }
            if successor != nil, peers.contains(where: { $0.hasLeader && $0.greeting.id == own.id }) {
                return
                    "another history has replaced its history, but no server that answers has that one, and the others "
                    + "have a leader in the old one (docs/operations/Recovery.md). If the other history is gone for "
                    + "good and this server is to rejoin them, stop it, run this command and start it: "
                    + stored.command(.acceptLoss)
            }
            return successor.map {
                "the history with cluster id \($0) has replaced its history, and no server that answers has that one. "
                    + "Start the servers that are down (docs/operations/Recovery.md). If that history is gone for "
                    + "good, choose the server with the newest data. If that is this one, \(recoverHere)"
            }
        }
        let sides =
            "its cluster id is \(ownID) (\(own.lastText)), and server \(rival.server) has cluster id \(id) "
            + "(\(rival.greeting.lastText)). "
        guard rival.greeting.hasData || !own.hasData else {
            return sides
                + "That history has no transaction (docs/operations/Recovery.md). To replace it with this one, "
                + recoverHere
        }
        // Copies that have diverged can each have the later write, one by its zxid and one by its time.
        let hasNewerWrites = rival.greeting.fork.map(own.hasWrites) == true
        let lacksWrites = own.fork.map { $0.awaitsQuorum && rival.greeting.hasWrites(after: $0) } == true
        if hasNewerWrites, !lacksWrites, !rival.hasLeader {
            return sides
                + "Server \(rival.server) was recovered from a copy that lacks this server's newest writes, so "
                + "this server does not follow it (docs/operations/Recovery.md). To keep those writes, \(recoverHere)"
        }
        if lacksWrites, !hasNewerWrites, !rival.hasLeader {
            return sides
                + "Server \(rival.server) has newer writes than the copy from which this server was recovered. "
                + "To keep them, run 'conclave data recover' on server \(rival.server) and restart it. \(Self.page)"
        }
        let keepOwn = "To keep this history, run 'conclave data give-up' on each server that has \(id). \(Self.page)"
        if own.ancestors.contains(id) || own.fork?.awaitsQuorum == true && own.fork?.parent == id && !rival.hasLeader {
            return sides + "This history replaces that one. " + keepOwn
        }
        // The operator has chosen a recovered history, whatever the times say.
        if !rival.hasLeader, successor != id, rival.greeting.fork == nil, own.isNewer(than: rival.greeting) {
            return sides
                + "Start the servers that are down. The later write does not show which history you need, because "
                + "servers that have lost their data may have begun a new one. " + keepOwn
        }
        let state =
            if hasNewerWrites {
                "That history was recovered from a copy that lacks this server's newest writes, so this server does not follow it"
            } else if successor == id {
                "That history has replaced this one, so this copy is stale. Give all servers the same list"
            } else {
                rival.hasLeader ? "That history has a leader" : "Start the servers that are down"
            }
        return sides + "\(state). If this server has the data that you need, see docs/operations/Recovery.md. To join "
            + "\(id) instead, \(giveUpHere)"
    }
}

extension HistorySummary {
    fileprivate var hasData: Bool { copy.last.map { $0.zxid > .zero } ?? (id != nil) }
    fileprivate var lastText: String { copy.last?.description ?? "last zxid unknown" }

    /// Compares copies of one history by their last zxids, and copies of two histories by the times of their last writes.
    fileprivate func isNewer(than other: HistorySummary) -> Bool {
        guard let last = copy.last, let theirs = other.copy.last else { return false }
        guard copy.id != other.copy.id, let time = last.time, let otherTime = theirs.time else {
            return last.zxid > theirs.zxid
        }
        return time.milliseconds > otherTime.milliseconds
    }
}
