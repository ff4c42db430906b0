import ConclaveCore
import ConclaveWire

/// The stream of transactions, the same while synchronising and afterwards.
extension LearnerMachine {
    /// PROPOSAL: to be logged, and applied once it is committed.
    mutating func receivedProposal(_ packet: QuorumPacket) {
        guard let proposal = proposal(packet.payload, zxid: packet.zxid) else { return }
        take(proposal, isAcknowledged: role == .participant)
    }

    /// COMMITANDACTIVATE or INFORMANDACTIVATE.
    mutating func receivedActivation(_ packet: QuorumPacket) {
        guard let activation = try? Activation(packet.data) else {
            return end("server \(leader) activated a configuration without naming its leader")
        }
        if packet.kind == .commitAndActivate { return commit(packet.zxid, designatedLeader: activation.leader) }
        inform(activation.body.map(SharedBytes.init), zxid: packet.zxid, designatedLeader: activation.leader)
    }

    /// INFORM: a proposal that is committed already.
    mutating func inform(_ body: SharedBytes?, zxid: Zxid, designatedLeader: ServerID?) {
        guard let proposal = proposal(body, zxid: zxid) else { return }
        take(proposal, isAcknowledged: false)
        guard phase != .ended else { return }
        commit(zxid, designatedLeader: designatedLeader)
    }

    private mutating func proposal(_ body: SharedBytes?, zxid: Zxid) -> Proposal? {
        do throws(DecodingError) {
            let proposal = try Proposal(sharing: body)
            guard proposal.zxid == zxid else {
                end("server \(leader) sent transaction \(proposal.zxid) in a packet with zxid \(zxid)")
                return nil
            }
            return proposal
        } catch {
            end("server \(leader) sent a transaction \(zxid) that cannot be read: \(error)")
            return nil
        }
    }

    private mutating func take(_ proposal: Proposal, isAcknowledged: Bool) {
        // What is in the snapshot, or was sent while the leader began to forward, may come again.
        guard proposal.zxid > backlog.received else { return }
        guard backlog.isNext(proposal.zxid), Int64(proposal.zxid.epoch) <= epoch else {
            return end("server \(leader) sent transaction \(proposal.zxid) out of order, after \(backlog.received)")
        }
        if proposal.operation == .reconfig, case .reconfigure(_, let data, _) = proposal.transaction.change {
            if let reason = membership.propose(data, at: proposal.zxid, into: &actions) { return end(reason) }
        }
        if memoryIsStale {
            backlog.hold(proposal, isAcknowledged: isAcknowledged)
        } else {
            backlog.append(proposal, isAcknowledged: isAcknowledged)
            actions.append(.append(proposal))
        }
    }

    mutating func commit(_ zxid: Zxid, designatedLeader: ServerID?) {
        guard zxid > backlog.committed else { return }
        guard let first = backlog.uncommitted.first, first.zxid == zxid else {
            let expected = backlog.uncommitted.first.map(\.zxid.description) ?? "none"
            return end("server \(leader) committed \(zxid), the oldest proposal is \(expected)")
        }
        if let held = backlog.commitFirst() {
            actions.append(.apply(held))
        } else if let designatedLeader {
            actions.append(.activates(leader: designatedLeader))
            actions.append(.commit(through: zxid))
        } else if case .commit? = actions.last {
            actions[actions.count - 1] = .commit(through: zxid)
        } else {
            actions.append(.commit(through: zxid))
        }
        if let reason = membership.commit(zxid, successor: designatedLeader, into: &actions) { end(reason) }
    }
}
