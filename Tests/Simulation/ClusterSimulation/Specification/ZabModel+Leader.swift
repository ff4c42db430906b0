import ConclaveConsensus
import ConclaveCore
import ConclaveSimulator

/// The actions of a leader. A follower that serves observers sends the same packets, for the transactions that it knows
/// to be committed.
extension ZabModel {
    mutating func leaderReceives(_ message: FollowerMessage, on channel: inout Channel) throws(Rejection) {
        let (server, follower) = (channel.leader, channel.follower)
        switch message {
        case .followerInfo(let epoch):
            try channel.advance(from: .connected, to: .followerInfo)
            if servers[server].state == .looking {
                servers[server].leader.connecting[follower, default: []].insert(epoch)
            }
        case .ackEpoch(let epoch, let last, let history):
            try channel.advance(from: .leaderInfo, to: .ackEpoch)
            channel.sent = history
            // A follower that names no zxid may be hiding a newer history, so it does not count.
            guard servers[server].zabState == .discovery, let epoch, last != QuorumPacket.noZxid,
                (epoch, last) <= (servers[server].memory.currentEpoch, servers[server].lastProcessed)
            else { return }
            servers[server].leader.electing.insert(follower)
        case .ackLD(let count):
            try channel.advance(from: .newLeader, to: .ackLD)
            record(count, of: follower, at: server)
            try considerBroadcast(at: server)
        case .ack(let mark):
            try require(servers[server].memory.history.begins(with: mark), "AckConsistent", "an ACK fits no proposal")
            record(mark.count, of: follower, at: server)
        }
    }

    private mutating func record(_ count: Int, of follower: Int, at server: Int) {
        servers[server].leader.acknowledged[follower] = max(count, servers[server].leader.acknowledged[follower] ?? 0)
    }

    /// LeaderProcessACKLD: with a quorum that includes the leader's own disk, the initial history is committed.
    mutating func considerBroadcast(at server: Int) throws(Rejection) {
        guard servers[server].state == .leading, servers[server].zabState == .synchronization,
            servers[server].disk.currentEpoch == servers[server].memory.currentEpoch,
            quorums.agree({ $0 == server || servers[server].leader.acknowledged[$0] != nil })
        else { return }
        servers[server].zabState = .broadcast
        try chronicle.establish(epoch: servers[server].memory.currentEpoch)
        try commit(servers[server].memory.history.count, at: server)
    }

    // MARK: What the leader stores

    /// The model treats the election as an oracle: any voter that has no role may try to lead.
    mutating func chooseEpoch(_ epoch: Int64, at server: Int) throws(Rejection) {
        let action: StaticString = "LeaderProcessFOLLOWERINFO"
        try require(servers[server].state == .looking && quorums.isVoter(server), action, "may not choose an epoch")
        var heard = exchange(&servers[server].leader.connecting, with: [:])
        let own = servers[server].memory.acceptedEpoch
        heard[server] = [own]
        try require(
            own < epoch && quorums.agree { heard[$0]?.contains { $0 < epoch } ?? false }, action,
            "chooses epoch \(epoch), and has not heard of lower ones from a quorum")
        // The first leader of a new history may choose any first epoch.
        let isFirst = servers[server].memory.currentEpoch == 0 && servers[server].memory.history.count == 0
        try require(
            isFirst || heard.values.contains { $0.contains(epoch - 1) }, action, "nobody has named epoch \(epoch - 1)")
        (servers[server].state, servers[server].zabState) = (.leading, .discovery)
        servers[server].leader.electing = [server]
    }

    mutating func beginEpoch(_ epoch: Int64, at server: Int) throws(Rejection) {
        let action: StaticString = "LeaderProcessACKEPOCH"
        try require(
            servers[server].zabState == .discovery && epoch == servers[server].disk.acceptedEpoch, action,
            "begins epoch \(epoch), which it has not offered and stored")
        try require(servers[server].writes.isEmpty, action, "begins epoch \(epoch) before its history is durable")
        let electing = exchange(&servers[server].leader.electing, with: [])
        try require(quorums.agree(electing.contains), action, "no quorum that is not ahead has promised epoch \(epoch)")
        servers[server].zabState = .synchronization
        try chronicle.begin(epoch: epoch, leader: server, history: servers[server].memory.history.end)
    }

    mutating func propose(_ zxid: Zxid, _ value: [UInt8], at server: Int) throws(Rejection) -> History.Entry {
        try require(
            servers[server].zabState == .broadcast, "LeaderProcessRequest", "makes \(zxid) outside of broadcast")
        let last = max(servers[server].memory.history.last, Zxid(rawValue: servers[server].memory.currentEpoch << 32))
        try require(zxid.rawValue == last.rawValue + 1, "LeaderProcessRequest", "makes \(zxid) behind \(last)")
        let entry = History.Entry(zxid, value: value, behind: servers[server].memory.history.end)
        chronicle.propose(entry)
        return entry
    }

    // MARK: What the leader sends

    mutating func leaderSends(_ packet: QuorumPacket, on channel: inout Channel) throws(Rejection) -> LeaderMessage? {
        let server = channel.leader
        let isBroadcasting = servers[server].zabState == .broadcast
        try require(
            servers[server].state == .leading || isBroadcasting && !quorums.isVoter(channel.follower), "MessageLegal",
            "sends \(packet.kind), and does not lead")
        if let bytes = channel.snapshot.take() {
            try SnapshotCheck.compare(bytes, with: servers[server].memory.history.entries[..<channel.sent.count])
        }
        switch packet.kind {
        case .leaderInfo:
            try channel.advance(from: .followerInfo, to: .leaderInfo)
            try require(
                packet.zxid.epoch == servers[server].memory.acceptedEpoch, "LeaderProcessFOLLOWERINFO",
                "offers epoch \(packet.zxid.epoch), which it has not chosen")
            return .leaderInfo(epoch: Int64(packet.zxid.epoch))
        case .diff, .truncate, .snapshot: return try openSync(packet, on: &channel)
        case .proposal: return .proposal(try nextProposal(packet, on: &channel), isCommitted: false)
        case .commit: return .commit(count: try nextCommit(packet.zxid, on: &channel))
        case .inform:
            let entry = try nextProposal(packet, on: &channel)
            _ = try nextCommit(packet.zxid, on: &channel)
            return .proposal(entry, isCommitted: true)
        case .newLeader:
            try channel.advance(from: .syncMessage, to: .newLeader)
            try require(
                packet.zxid.epoch == servers[server].memory.currentEpoch && channel.committed >= channel.owed,
                "LeaderSyncFollower", "sends NEWLEADER \(packet.zxid) without the history of that epoch")
            return .newLeader(channel.sent)
        case .upToDate:
            try channel.advance(from: .ackLD, to: .upToDate)
            try require(isBroadcasting, "LeaderProcessACKLD", "sends UPTODATE before a quorum has its history")
            return .upToDate
        case .ping, .revalidate, .sync, .moved: return nil
        default: throw Rejection("MessageLegal", "a leader sends \(packet.kind)")
        }
    }

    /// Checks a DIFF, TRUNC or SNAP. Each is correct if it leaves the follower with a committed prefix of the leader's
    /// history.
    private mutating func openSync(_ packet: QuorumPacket, on channel: inout Channel) throws(Rejection) -> LeaderMessage
    {
        let server = channel.leader
        let history = servers[server].memory.history
        try channel.advance(from: .ackEpoch, to: .syncMessage)
        try require(
            servers[server].memory.currentEpoch == servers[server].memory.acceptedEpoch, "LeaderSyncFollower",
            "sends \(packet.kind) before its epoch has begun")
        guard let base = packet.kind == .diff ? channel.sent : find(packet.zxid, at: server), history.begins(with: base)
        else { throw Rejection("LeaderSyncFollower", "\(packet.kind) \(packet.zxid) begins outside of its history") }
        let isBroadcasting = servers[server].zabState == .broadcast
        if isBroadcasting { try commit(base.count, at: server) }
        (channel.sent, channel.committed) = (base, base.count)
        channel.owed = history.count(through: Zxid(rawValue: servers[server].memory.currentEpoch << 32))
        if packet.kind == .diff { return .diff(count: base.count) }
        if packet.kind == .truncate { return .trunc(packet.zxid, count: base.count) }
        channel.snapshot = []
        return .snap(history.prefix(base.count))
    }

    private func nextProposal(_ packet: QuorumPacket, on channel: inout Channel) throws(Rejection) -> History.Entry {
        let action: StaticString = channel.stage < .newLeader ? "LeaderSyncFollower" : "LeaderBroadcastPROPOSE"
        try require(
            channel.stage >= .syncMessage && channel.sent.count < servers[channel.leader].memory.history.count, action,
            "proposes \(packet.zxid) when nothing is due")
        let entry = servers[channel.leader].memory.history.entries[channel.sent.count]
        try require(packet.zxid == entry.zxid, action, "proposes \(packet.zxid) when \(entry.zxid) is due")
        try require(packet.data == entry.value, action, "proposes another \(packet.zxid) than its history has")
        channel.sent = entry.mark
        return entry
    }

    private mutating func nextCommit(_ zxid: Zxid, on channel: inout Channel) throws(Rejection) -> Int {
        try require(
            channel.stage >= .syncMessage && channel.committed < channel.sent.count
                && servers[channel.leader].memory.history.entries[channel.committed].zxid == zxid, "CommitConsistent",
            "commits \(zxid), which is not the follower's oldest proposal")
        channel.committed += 1
        // The leader sends its initial history as committed, but no server delivers it before UPTODATE.
        if servers[channel.leader].zabState == .broadcast { try commit(channel.committed, at: channel.leader) }
        return channel.committed
    }
}

extension ZabModel.Channel {
    fileprivate mutating func advance(from expected: Stage, to next: Stage) throws(Rejection) {
        try require(stage == expected, "StateConsistent", "\(next) follows \(stage), with server \(follower + 1)")
        stage = next
    }
}
