import ConclaveConsensus
import ConclaveCore
import ConclaveSimulator

/// The actions of a follower. An observer has the same actions, but belongs to no quorum.
extension ZabModel {
    mutating func followerReceives(_ message: LeaderMessage, at server: Int) {
        switch message {
        case .leaderInfo(let epoch): servers[server].follower.epoch = epoch
        case .diff(let count), .commit(let count): servers[server].follower.committed = count
        case .trunc(let zxid, let count):
            servers[server].follower.truncation = zxid
            servers[server].follower.committed = count
        case .snap(let history):
            servers[server].follower.snapshot = history
            servers[server].follower.committed = history.count
        case .proposal(let entry, let isCommitted):
            servers[server].follower.packetsSync.append(entry)
            if isCommitted { servers[server].follower.committed = entry.mark.count }
        case .newLeader(let history): servers[server].follower.newLeader = history
        case .upToDate: servers[server].zabState = .broadcast
        }
    }

    // MARK: What the follower sends

    mutating func followerSends(
        _ packet: QuorumPacket, on connection: ServerStep.Connection, at server: Int
    ) throws(Rejection) -> FollowerMessage? {
        if packet.kind == .followerInfo || packet.kind == .observerInfo {
            return try introduce(packet, on: connection, at: server)
        }
        try require(
            servers[server].follower.connectInfo == connection, "MessageLegal",
            "sends \(packet.kind) to a server that it does not follow")
        switch packet.kind {
        case .ackEpoch: return try acknowledgeEpoch(packet, at: server)
        case .ack where packet.zxid.counter == 0: return try acknowledgeNewLeader(packet.zxid, at: server)
        case .ack: return try acknowledge(packet.zxid, at: server)
        case .ping, .request, .revalidate: return nil
        default: throw Rejection("MessageLegal", "a follower sends \(packet.kind)")
        }
    }

    private mutating func introduce(
        _ packet: QuorumPacket, on connection: ServerStep.Connection, at server: Int
    ) throws(Rejection) -> FollowerMessage {
        let action: StaticString = "ConnectAndFollowerSendFOLLOWERINFO"
        let accepted = servers[server].memory.acceptedEpoch
        try require(servers[server].state != .leading, action, "follows while it leads")
        try require(packet.zxid.epoch == accepted, action, "names \(packet.zxid), and has accepted epoch \(accepted)")
        shutDown(server)
        (servers[server].state, servers[server].zabState) = (.following, .discovery)
        servers[server].follower.connectInfo = connection
        return .followerInfo(acceptedEpoch: accepted)
    }

    private mutating func acknowledgeEpoch(_ packet: QuorumPacket, at server: Int) throws(Rejection) -> FollowerMessage
    {
        let action: StaticString = "FollowerProcessLEADERINFO"
        let (disk, follower) = (servers[server].disk, servers[server].follower)
        // An answer that cannot be decoded counts as no answer.
        guard servers[server].zabState == .discovery, let epoch = follower.epoch, let ack = try? AckEpoch(packet.data)
        else { throw Rejection("\(action)", "this ACKEPOCH answers no LEADERINFO") }
        let oldest = quorums.isVoter(server) ? disk.acceptedEpoch : disk.currentEpoch
        try require(
            oldest <= epoch && epoch <= disk.acceptedEpoch, action,
            "acknowledges epoch \(epoch), and has stored \(disk.acceptedEpoch)")
        if let current = ack.currentEpoch {
            try require(follower.isPromiseNew, action, "promises epoch \(epoch) a second time")
            try require(current == disk.currentEpoch, action, "names epoch \(current), and is in \(disk.currentEpoch)")
        }
        try require(
            packet.zxid == QuorumPacket.noZxid || find(packet.zxid, at: server) == disk.history.end, action,
            "names \(packet.zxid), and its history ends at \(disk.history.last)")
        servers[server].zabState = .synchronization
        return .ackEpoch(currentEpoch: ack.currentEpoch, last: packet.zxid, disk.history.end)
    }

    private mutating func acknowledgeNewLeader(_ zxid: Zxid, at server: Int) throws(Rejection) -> FollowerMessage? {
        // A follower answers UPTODATE with the same packet, which the model ignores.
        if servers[server].zabState == .broadcast { return nil }
        let count = try storedNewLeader(of: Int64(zxid.epoch), at: server)
        try require(
            servers[server].disk.currentEpoch == zxid.epoch, "FollowerProcessNEWLEADER",
            "acknowledges before epoch \(zxid.epoch) is stored")
        servers[server].follower.acknowledged = servers[server].follower.acknowledged ?? count
        return .ackLD(count: count)
    }

    private mutating func acknowledge(_ zxid: Zxid, at server: Int) throws(Rejection) -> FollowerMessage {
        guard let mark = chronicle.find(zxid, in: servers[server].disk.history) else {
            throw Rejection("FollowerProcessPROPOSAL", "acknowledges \(zxid), which is not on its disk")
        }
        guard let before = servers[server].follower.acknowledged, mark.count <= before + 1 else {
            throw Rejection("AckConsistent", "acknowledges \(zxid) out of turn")
        }
        servers[server].follower.acknowledged = max(before, mark.count)
        return .ack(mark)
    }

    // MARK: What the follower stores

    mutating func promise(_ epoch: Int64, at server: Int) throws(Rejection) {
        try require(
            epoch == servers[server].follower.epoch && epoch > servers[server].memory.acceptedEpoch,
            "FollowerProcessLEADERINFO", "accepts epoch \(epoch), which is not offered or not new")
        servers[server].follower.isPromiseNew = true
    }

    func adopt(_ epoch: Int64, at server: Int) throws(Rejection) { _ = try storedNewLeader(of: epoch, at: server) }

    /// Checks that NEWLEADER has arrived, and that the disk has the leader's history up to that point.
    /// - Returns: the length of that history.
    private func storedNewLeader(of epoch: Int64, at server: Int) throws(Rejection) -> Int {
        guard epoch == servers[server].follower.epoch, let history = servers[server].follower.newLeader else {
            throw Rejection("FollowerProcessNEWLEADER", "enters epoch \(epoch) without NEWLEADER")
        }
        let isReplaced = servers[server].follower.truncation == nil && servers[server].follower.snapshot == nil
        try require(
            isReplaced && servers[server].disk.history.begins(with: history), "FollowerProcessNEWLEADER",
            "enters epoch \(epoch) before the leader's history is on its disk")
        return history.count
    }

    mutating func accept(_ zxid: Zxid, _ value: [UInt8], at server: Int) throws(Rejection) -> History.Entry {
        guard let entry = servers[server].follower.packetsSync.popFirst(), entry.zxid == zxid, entry.value == value
        else { throw Rejection("FollowerProcessPROPOSAL", "logs a \(zxid) that is not the next proposal") }
        try require(
            entry.before == servers[server].memory.history.end, "ProposalConsistent",
            "logs \(zxid) behind \(servers[server].memory.history.last), where the leader has another history")
        return entry
    }

    mutating func truncated(behind zxid: Zxid?, at server: Int) throws(Rejection) -> History {
        let history = servers[server].memory.history
        guard let zxid else { return history }
        try require(
            servers[server].follower.truncation.take() == zxid, "FollowerProcessSyncMessage",
            "cuts behind \(zxid) without TRUNC")
        return try keepingDelivered(history.prefix(history.count(through: zxid)), at: server)
    }

    /// Returns the history of the leader's snapshot, with the committed transactions that followed it.
    mutating func installed(through zxid: Zxid, at server: Int) throws(Rejection) -> History {
        guard var history = servers[server].follower.snapshot.take() else {
            throw Rejection("FollowerProcessSyncMessage", "replaces its history without SNAP")
        }
        while let entry = servers[server].follower.packetsSync.first, entry.zxid <= zxid {
            history.entries.append(servers[server].follower.packetsSync.removeFirst())
        }
        try require(
            chronicle.find(zxid, in: history) == history.end && history.count <= servers[server].follower.committed,
            "FollowerProcessCOMMITInSync", "its snapshot ends at \(zxid), which the leader has not committed")
        return try keepingDelivered(history, at: server)
    }

    private func keepingDelivered(_ history: History, at server: Int) throws(Rejection) -> History {
        try require(
            history.begins(with: chronicle.delivered.mark(servers[server].lastCommitted)), "FollowerProcessSyncMessage",
            "gives up what it has delivered, for a history that ends at \(history.last)")
        return history
    }
}
