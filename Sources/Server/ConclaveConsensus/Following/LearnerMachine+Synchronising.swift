import ConclaveCore
import ConclaveWire

/// Getting the leader's history: the opening packet, what follows it, and making it durable.
extension LearnerMachine {
    // MARK: Opening

    /// DIFF, TRUNC or SNAP: where the leader's history and the own one part.
    mutating func receivedOpening(_ packet: QuorumPacket) {
        let zxid = packet.zxid
        guard zxid.rawValue >= 0, zxid.rawValue >> 32 <= epoch else {
            return end("server \(leader) sent \(packet.kind) to \(zxid), which is not in its epoch, \(epoch)")
        }
        guard !discovery.wantsSnapshot || packet.kind == .snapshot else {
            return end("server \(leader) was asked for a snapshot and sent \(packet.kind)")
        }
        guard packet.kind == .diff || packet.kind == .truncate || packet.kind == .snapshot else {
            return end("server \(leader) began with \(packet.kind) instead of its history")
        }
        guard keepsOwnHistory(from: packet) else { return }
        switch packet.kind {
        case .diff:
            guard zxid >= lastZxid, lastZxid >= .zero else {
                return end("server \(leader) sent a DIFF to \(zxid), which does not continue from \(lastZxid)")
            }
            log(.info, "server \(leader) sends what is missing from \(lastZxid) to \(zxid)")
            phase = .synchronising(through: zxid)
        case .truncate:
            guard zxid <= lastZxid else {
                return end("server \(leader) sent a TRUNC to \(zxid), which is beyond \(lastZxid)")
            }
            log(
                .warning,
                "server \(leader) never had what follows \(zxid); truncating the log, which ends at \(lastZxid)")
            phase = .truncating(to: zxid)
            actions.append(.truncate(to: zxid))
        default:
            let purpose = lastZxid < .zero ? "" : " to replace the history up to \(lastZxid)"
            log(.info, "server \(leader) sends a snapshot at \(zxid)" + purpose)
            memoryIsStale = true
            digestsAreVague = true
            actions.append(.beginSnapshot)
            phase = .receivingSnapshot(zxid: zxid)
            let rest = packets.takeRest()
            stream.append(rest.span)
        }
    }

    /// Sees to it that nothing is lost by an opening packet.
    /// - Returns: whether the learner goes on with it. Only a snapshot can take the place of all files.
    private mutating func keepsOwnHistory(from opening: QuorumPacket) -> Bool {
        offer = HistoryOffer(opening.data)
        guard isOfOwnHistory(offer?.claim) else { return false }
        if own?.isStranger(to: offer, last: lastZxid) == true {
            actions.append(.nameHistory)
            end("server \(leader) has begun a history without the data of this server")
            return false
        }
        // What was found over the connection before stands: this leader was not told where the history ends.
        guard !discovery.wantsSnapshot, let parting = own?.parting(at: opening, offer, in: epoch, last: lastZxid) else {
            return true
        }
        actions.append(.keep(parting))
        guard case .everything = parting, opening.kind != .snapshot else { return true }
        phase = .ended
        actions.append(.startOver(wantsSnapshotIn: epoch))
        return false
    }

    /// - Returns: whether there is something new to store.
    private mutating func take(_ claim: HistoryClaim?) -> Bool {
        guard let claim, claim != .unnamed, let known = own?.claim, known.settledID == nil, known != claim else {
            return false
        }
        own?.claim = claim
        actions.append(.saveClaim(claim))
        return true
    }

    /// The log has been cut and the tree read again.
    package mutating func truncated(now: Instant) {
        guard case .truncating(let zxid) = phase else { return }
        backlog = LearnerBacklog(at: zxid)
        phase = .synchronising(through: zxid)
        watch.restartTimeout(now: now)
        process(now: now)
    }

    /// There is no history that ends there, so nothing was cut: the end that the leader never had is in the only snapshot left,
    /// for example. The leader is asked for a snapshot of its own, over another connection; this one must stay within the role,
    /// since a leader of two would otherwise have to give up and everything would begin anew.
    package mutating func truncationFailed(now: Instant) {
        guard case .truncating(let zxid) = phase else { return }
        log(.warning, "the log cannot be truncated after \(zxid); server \(leader) is asked for a snapshot")
        phase = .ended
        actions.append(.startOver(wantsSnapshotIn: epoch))
    }

    /// Goes on with the snapshot.
    /// - Returns: whether it is complete, and packets follow.
    mutating func receiveSnapshot(_ zxid: Zxid) -> Bool {
        do throws(DecodingError) {
            while let batch = try stream.next() { actions.append(.loadSnapshot(batch)) }
        } catch {
            end("server \(leader) sent a malformed snapshot: \(error)")
            return false
        }
        guard stream.isComplete else { return false }
        let rest = stream.takeRest()
        packets.append(rest.span)
        stream = SnapshotStreamDecoder(maximumFieldBytes: Limits.entry.value)
        actions.append(.endSnapshot(zxid: zxid))
        backlog = LearnerBacklog(at: zxid)
        phase = .synchronising(through: zxid)
        return true
    }

    // MARK: NEWLEADER

    /// NEWLEADER: all that came before it must be durable before the epoch is, and that before the answer.
    mutating func receivedNewLeader(_ packet: QuorumPacket) {
        guard case .synchronising(let promised) = phase else { return end("server \(leader) sent NEWLEADER twice") }
        guard packet.zxid == epochStart else {
            return end("server \(leader) sent NEWLEADER \(packet.zxid) in epoch \(epoch)")
        }
        guard backlog.received >= promised else {
            return end("server \(leader) promised transactions up to \(promised), sent them up to \(backlog.received)")
        }
        if let reason = membership.announce(packet.data, into: &actions) { return end(reason) }
        if memoryIsStale {
            phase = .storingSnapshot
            actions.append(.writeSnapshot)
        } else {
            secure()
        }
    }

    /// The snapshot has taken the place of the history on disk.
    package mutating func snapshotWritten(now: Instant) {
        guard phase == .storingSnapshot else { return }
        memoryIsStale = false
        watch.restartTimeout(now: now)
        for proposal in backlog.release() { actions.append(.append(proposal)) }
        secure()
        process(now: now)
    }

    private mutating func secure() {
        phase = .securing(through: backlog.received)
        saveEpochIfSecured()
    }

    private mutating func saveEpochIfSecured() {
        guard case .securing(let zxid) = phase else { return }
        if let first = backlog.unsynced.first, first.zxid <= zxid { return }
        // The leader counts on the id when it hears of the epoch.
        if !take(offer?.claim), epoch == discovery.currentEpoch, !hasForgotten {
            acknowledge()
        } else {
            phase = .savingEpoch
            actions.append(.saveCurrentEpoch(epoch))
        }
    }

    /// The epoch is on disk.
    package mutating func savedCurrentEpoch(now: Instant) {
        guard phase == .savingEpoch else { return }
        watch.restartTimeout(now: now)
        acknowledge()
    }

    private mutating func acknowledge() {
        send(.ack, zxid: epochStart)
        phase = .acknowledged
    }

    // MARK: UPTODATE

    /// UPTODATE: a quorum has the same history.
    mutating func receivedUpToDate(_ claim: HistoryClaim?) {
        guard isOfOwnHistory(claim) else { return }
        if phase == .acknowledged || phase == .serving, claim?.settledID != nil { _ = take(claim) }
        switch phase {
        case .acknowledged: break
        case .serving where claim != nil: return
        // The reference takes no notice either.
        case .serving: return log(.warning, "server \(leader) sent UPTODATE again")
        default: return end("server \(leader) sent UPTODATE before this server acknowledged NEWLEADER")
        }
        if let reason = membership.adoptAnnounced(into: &actions) { return end(reason) }
        phase = .serving
        send(.ack, zxid: epochStart)
        actions.append(.startServing(epoch: epoch))
        acknowledgeProposals()
    }

    // MARK: Durability

    /// Everything up to the receipt's zxid survives a crash.
    package mutating func synced(_ receipt: DurableReceipt, now: Instant) {
        guard phase != .ended else { return }
        backlog.synced(through: receipt.through)
        if case .securing = phase {
            watch.restartTimeout(now: now)
            saveEpochIfSecured()
        }
        acknowledgeProposals()
    }

    /// The leader takes the first ACK it gets for that of NEWLEADER, so those of proposals wait until it has said
    /// UPTODATE.
    private mutating func acknowledgeProposals() {
        guard phase == .serving else { return }
        while let zxid = backlog.popUnacknowledged() { send(.ack, zxid: zxid) }
    }

    /// What is acknowledged for the epoch as a whole.
    private var epochStart: Zxid { Zxid(rawValue: epoch << 32) }
}
