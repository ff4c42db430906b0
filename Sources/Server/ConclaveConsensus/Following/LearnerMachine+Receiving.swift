import ConclaveCore
import ConclaveWire

/// From bytes to packets to what they mean in each phase.
extension LearnerMachine {
    /// Bytes have come from the leader, cut anywhere.
    package mutating func received(_ bytes: Span<UInt8>, now: Instant) {
        switch phase {
        case .connecting, .waitingToConnect, .ended: return
        case .receivingSnapshot: stream.append(bytes)
        default: packets.append(bytes)
        }
        watch.received(now: now)
        process(now: now)
        if packets.pendingBytes > Self.maximumWaitingBytes || backlog.uncommittedBytes > Self.maximumWaitingBytes {
            end("server \(leader) sent more data than this server can buffer")
        }
    }

    /// Takes the next ``commitStep``.
    package mutating func takeMore(now: Instant) { if hasMoreToTake { process(now: now) } }

    /// Goes on with what has been received, as far as the phase allows.
    mutating func process(now: Instant) {
        var step = commitStep
        hasMoreToTake = false
        while true {
            if case .receivingSnapshot(let zxid) = phase {
                guard receiveSnapshot(zxid) else { return }
            }
            guard readsPackets else { return }
            guard !step.isUsedUp else { return hasMoreToTake = true }
            do throws(QuorumPacketError) {
                guard let packet = try packets.next() else { return }
                let uncommitted = backlog.uncommittedBytes
                handle(packet, now: now)
                if packet.kind != .proposal {
                    step.count(bytes: max(packet.payload?.count ?? 0, uncommitted - backlog.uncommittedBytes))
                }
            } catch {
                return end("server \(leader) \(Self.malformedPacketReason): \(error)")
            }
        }
    }

    /// Packets wait while the disk catches up with what they build on.
    var readsPackets: Bool {
        switch phase {
        case .discovering, .opening, .synchronising, .securing, .savingEpoch, .acknowledged, .serving: true
        case .connecting, .waitingToConnect, .promising, .receivingSnapshot, .truncating, .storingSnapshot, .ended:
            false
        }
    }

    private mutating func handle(_ packet: QuorumPacket, now: Instant) {
        switch phase {
        case .discovering: receivedLeaderInfo(packet, now: now)
        case .opening:
            // A PING is no more than a sign of life before the leader expects answers.
            if packet.kind != .ping { receivedOpening(packet) }
        case .synchronising, .securing, .savingEpoch, .acknowledged, .serving: follow(packet, now: now)
        case .connecting, .waitingToConnect, .promising, .receivingSnapshot, .truncating, .storingSnapshot, .ended:
            preconditionFailure("a packet was taken out in phase \(phase)")
        }
    }

    /// A packet behind the opening one.
    private mutating func follow(_ packet: QuorumPacket, now: Instant) {
        switch packet.kind {
        case .proposal: receivedProposal(packet)
        case .commit: commit(packet.zxid, designatedLeader: nil)
        case .inform: inform(packet.payload, zxid: packet.zxid, designatedLeader: nil)
        case .commitAndActivate, .informAndActivate: receivedActivation(packet)
        case .ping: receivedPing(packet.zxid, now: now)
        case .newLeader: receivedNewLeader(packet)
        case .upToDate:
            watch.answered(now: now)
            receivedUpToDate(HistoryClaim(packet.data))
        // Nobody can have asked before: an answer then is for nobody.
        case .sync: if phase == .serving { actions.append(.syncAnswered) }
        case .revalidate: if phase == .serving { receivedRevalidation(packet) }
        case .diff, .truncate, .snapshot, .leaderInfo:
            end("server \(leader) sent \(packet.kind) in the middle of its history")
        case .request, .ack, .followerInfo, .observerInfo, .ackEpoch:
            end("server \(leader) sent \(packet.kind), which only learners send")
        }
    }

    // MARK: Service

    /// PING. Before UPTODATE the leader would take an answer for something else.
    private mutating func receivedPing(_ zxid: Zxid, now: Instant) {
        if digestsAreVague {
            // It was sent behind the snapshot, and nothing later than it can have been in there.
            digestsAreVague = false
            actions.append(.digestsHold(after: zxid))
        }
        guard phase == .serving else { return }
        pingZxid = zxid
        watch.answered(now: now)
        actions.append(.pingReceived)
    }

    /// The leader has sent a pulse on the election port.
    ///
    /// That is a sign of life before UPTODATE, when the leader may have nothing to say here; and in the middle of a packet, because
    /// behind a lost segment nothing arrives until TCP has repeated it. At other times only this connection counts.
    package mutating func leaderPulsed(timeoutMilliseconds: Int64, now: Instant) {
        if hasNotReachedLeader {
            watch.beatMilliseconds = timeoutMilliseconds / Int64(EnsembleOptions.beatsPerTimeout)
        }
        watch.answersPulses = true
        if countsPulses { watch.heard(now: now) }
    }

    /// An observer's packet may be that of a follower.
    private var countsPulses: Bool { !isServing || role == .participant && packets.pendingBytes > 0 }

    /// A heartbeat of the leader has stayed away.
    mutating func missBeat(now: Instant, limit: Int) {
        if watch.missed(now: now) >= limit, options.leaderTimeoutMilliseconds > 0 { return endForSilence(now: now) }
        if watch.answersPulses, countsPulses { actions.append(.askForPulse) }
    }

    mutating func endForSilence(now: Instant) {
        end("nothing was heard from server \(leader) for \(now.milliseconds(since: watch.silentSince)) ms")
    }

    private mutating func receivedRevalidation(_ packet: QuorumPacket) {
        guard let answer = try? RevalidationAnswer(packet.data) else {
            return end("server \(leader) sent a malformed session revalidation reply")
        }
        actions.append(.revalidated(answer.session, answer.isValid))
    }

    /// Passes a client's request on. Ignored while not serving: whoever waits learns from `lookAgain` that nothing
    /// comes.
    ///
    /// - Parameter identities: who the client is; `nil` before that is known, with createSession.
    package mutating func forward(_ request: ForwardedRequest, identities: [Identity]?) {
        guard phase == .serving else { return }
        request.encode(identities: identities, into: &output)
    }

    /// Asks whether a session that a client came back with is alive, and takes it over; for a ping, only whether it is
    /// alive and here. Ignored while not serving.
    package mutating func revalidate(_ session: SessionID, timeoutMilliseconds: Int32, isPing: Bool = false) {
        guard phase == .serving else { return }
        let request = RevalidationRequest(
            session: session, timeoutMilliseconds: timeoutMilliseconds, isPing: isPing)
        send(.revalidate, data: request.data)
    }

    /// Answers a PING with the sessions that were heard of since the last one. Ignored while not serving.
    ///
    /// Those that one packet does not hold go ahead in packets without a zxid: an Apache leader takes them like any answer, ours
    /// knows by it that they answer nothing.
    package mutating func answerPing(_ touches: [SessionTouch]) { send(touches, zxid: pingZxid) }

    /// The same without a PING, and so without a zxid.
    package mutating func giveSignOfLife(_ touches: [SessionTouch]) { send(touches, zxid: QuorumPacket.noZxid) }

    private mutating func send(_ touches: [SessionTouch], zxid: Zxid) {
        guard phase == .serving else { return }
        var rest = touches[...]
        while rest.count > Self.touchesPerPacket {
            send(.ping, data: SessionTouches.encode(Array(rest.prefix(Self.touchesPerPacket))))
            rest = rest.dropFirst(Self.touchesPerPacket)
        }
        send(.ping, zxid: zxid, data: SessionTouches.encode(Array(rest)))
    }

    /// 48 KiB: an Apache leader takes no packet above its `jute.maxbuffer`, which may be small.
    package static let touchesPerPacket = 4_096
}
