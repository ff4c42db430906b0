import ConclaveConsensus
import ConclaveCore
import ConclaveStorage
import Testing

/// Broadcast, sessions and liveness while clients are served, in epoch 2 on a log that ended at 0x100000005.
struct LearnerServingTests {
    private func serving(
        role: EnsembleMember.Role = .participant, _ configure: (inout EnsembleOptions) -> Void = { _ in }
    ) -> LearnerConversation {
        var talk = LearnerConversation(role: role, configure)
        talk.serve()
        #expect(talk.machine.isServing)
        return talk
    }

    // MARK: Broadcast

    @Test("A follower logs a proposal, acknowledges it after the disk sync, and commits it on COMMIT")
    func broadcast() {
        var talk = serving()
        talk.propose(0x2_0000_0001)
        #expect(talk.did() == ["append 0x200000001"])
        talk.sync(0x2_0000_0001)
        #expect(talk.did() == ["ack 0x200000001"])
        talk.commit(0x2_0000_0001)
        #expect(talk.did() == ["commit 0x200000001"])
    }

    @Test("After one disk sync a follower acknowledges each synced proposal, in order and in a single write")
    func batch() {
        var talk = serving()
        talk.propose(0x2_0000_0001, 0x2_0000_0002, 0x2_0000_0003)
        _ = talk.did()
        talk.sync(0x2_0000_0002)
        let actions = talk.actions()
        #expect(actions.count == 1)
        #expect(actions.flatMap(LearnerConversation.words) == ["ack 0x200000001", "ack 0x200000002"])
        talk.sync(0x2_0000_0002)
        #expect(talk.did() == [])
        talk.sync(0x2_0000_0003)
        #expect(talk.did() == ["ack 0x200000003"])
    }

    @Test("A follower accepts commits before its own disk sync and merges consecutive commits into one")
    func earlyCommit() {
        var talk = serving()
        talk.propose(0x2_0000_0001, 0x2_0000_0002)
        talk.commit(0x2_0000_0001, 0x2_0000_0002)
        #expect(talk.did() == ["append 0x200000001", "append 0x200000002", "commit 0x200000002"])
        #expect(talk.machine.committed == Zxid(rawValue: 0x2_0000_0002))
        talk.sync(0x2_0000_0002)
        #expect(talk.did() == ["ack 0x200000001", "ack 0x200000002"])
    }

    @Test("A follower ignores duplicate proposals and commits")
    func duplicates() {
        var talk = serving()
        talk.propose(0x2_0000_0001, 0x2_0000_0001)
        talk.commit(0x2_0000_0001, 0x2_0000_0001, 0x1_0000_0005)
        talk.propose(0x2_0000_0001, 0x1_0000_0002)
        #expect(talk.did() == ["append 0x200000001", "commit 0x200000001"])
    }

    @Test(
        "A follower leaves its leader when the proposed zxids have a gap",
        arguments: [0x2_0000_0003, 0x2_0000_0004, 0x3_0000_0001, 0x2_FFFF_FFFF])
    func gap(zxid: Int64) {
        var talk = serving()
        talk.propose(0x2_0000_0001)
        _ = talk.did()
        talk.propose(zxid)
        #expect(talk.did() == ["look again"])
    }

    @Test(
        "A follower leaves its leader if the first proposal is not number 1 of the leader's epoch",
        arguments: [0x2_0000_0002, 0x3_0000_0001])
    func firstOfEpoch(zxid: Int64) {
        var talk = serving()
        talk.propose(zxid)
        #expect(talk.did() == ["look again"])
    }

    @Test(
        "A follower leaves its leader when a COMMIT is not for the oldest outstanding proposal",
        arguments: [0x2_0000_0002, 0x2_0000_0003])
    func oddCommit(zxid: Int64) {
        var talk = serving()
        talk.propose(0x2_0000_0001, 0x2_0000_0002)
        _ = talk.did()
        talk.commit(zxid)
        #expect(talk.did() == ["look again"])
    }

    @Test("A learner leaves its leader when a proposal is unreadable or its body has a different zxid")
    func unreadable() {
        let body = LearnerConversation.proposal(0x2_0000_0001).body
        for data in [nil, [], Array(body.dropLast()), LearnerConversation.proposal(0x2_0000_0002).body] {
            for kind in [QuorumPacket.Kind.proposal, .inform] {
                var talk = serving()
                talk.receive(kind, 0x2_0000_0001, data: data)
                #expect(talk.did() == ["look again"])
            }
        }
    }

    @Test("An observer logs and commits each INFORM without acknowledging, skips duplicates and leaves at a gap")
    func observer() {
        var talk = serving(role: .observer)
        talk.inform(0x2_0000_0001)
        talk.inform(0x2_0000_0002)
        #expect(
            talk.did() == [
                "append 0x200000001", "commit 0x200000001", "append 0x200000002", "commit 0x200000002",
            ])
        talk.sync(0x2_0000_0002)
        #expect(talk.did() == [])
        talk.inform(0x2_0000_0002)
        #expect(talk.did() == [])
        talk.inform(0x2_0000_0004)
        #expect(talk.did() == ["look again"])
    }

    @Test("An observer logs a transaction only once if its INFORM follows a PROPOSAL of the same zxid")
    func informedAfterProposal() {
        var talk = serving(role: .observer)
        talk.propose(0x2_0000_0001)
        talk.inform(0x2_0000_0001)
        #expect(talk.did() == ["append 0x200000001", "commit 0x200000001"])
    }

    @Test("A learner does not time out its leader while reading is paused, and restarts the timeout on resuming")
    func paused() {
        var talk = serving()
        talk.machine.paused()
        talk.pass(60_000)
        #expect(talk.did() == [] && talk.machine.nextDeadline == .distantFuture)
        talk.machine.resumed(now: talk.now)
        talk.pass(499)
        #expect(talk.did() == [])
        talk.pass(1)
        #expect(talk.did() == ["look again"])
    }

    @Test("Packets that arrive while a learner truncates its log count as waiting bytes until the truncation ends")
    func waiting() {
        var talk = LearnerConversation()
        talk.discover()
        talk.receive(.truncate, 0x1_0000_0003)
        #expect(talk.machine.waitingBytes == 0)
        talk.propose(0x2_0000_0001)
        #expect(talk.machine.waitingBytes > 0)
        talk.machine.truncated(now: talk.now)
        #expect(talk.machine.waitingBytes == 0)
    }

    // MARK: Clients

    @Test("A learner forwards client requests to the leader unchanged, with the client's identities")
    func forwarding() throws {
        var talk = serving()
        let request = ForwardedRequest(
            session: SessionID(rawValue: 0x77), cxid: 3, operation: .create, body: [1, 2, 3])
        let identity = Identity(scheme: "ip", id: "127.0.0.1")
        talk.machine.forward(request, identities: [identity])
        talk.machine.forward(request, identities: nil)
        guard case .send(let bytes)? = talk.actions().first else { return #expect(Bool(false)) }
        var decoder = QuorumPacketDecoder()
        decoder.append(bytes.span)
        #expect(try decoder.next() == QuorumPacket(.request, data: request.data, identities: [identity]))
        #expect(try decoder.next() == QuorumPacket(.request, data: request.data))
        #expect(decoder.pendingBytes == 0)
    }

    @Test("A learner reports the leader's SYNC reply after the commits that preceded it")
    func sync() {
        var talk = serving()
        talk.propose(0x2_0000_0001)
        talk.commit(0x2_0000_0001)
        talk.receive(.sync, 0)
        #expect(talk.did() == ["append 0x200000001", "commit 0x200000001", "synced"])
    }

    @Test("A learner reports a revalidated session after the commits that preceded the leader's answer")
    func confirmedSession() {
        var talk = serving()
        talk.propose(0x2_0000_0001)
        talk.commit(0x2_0000_0001)
        talk.receive(.revalidate, data: RevalidationAnswer(session: SessionID(rawValue: 0x77), isValid: true).data)
        #expect(talk.did() == ["append 0x200000001", "commit 0x200000001", "session 0x77 lives"])
    }

    @Test("A learner sends session revalidations, reports their answers, and leaves on a truncated answer")
    func revalidation() throws {
        var talk = serving()
        let session = SessionID(rawValue: 0x77)
        talk.machine.revalidate(session, timeoutMilliseconds: 4000)
        guard case .send(let bytes)? = talk.actions().first else { return #expect(Bool(false)) }
        #expect(
            bytes
                == QuorumPacket(
                    .revalidate, data: RevalidationRequest(session: session, timeoutMilliseconds: 4000).data
                ).bytes)
        talk.receive(.revalidate, data: RevalidationAnswer(session: session, isValid: true).data)
        talk.receive(.revalidate, data: RevalidationAnswer(session: session, isValid: false).data)
        #expect(talk.did() == ["session 0x77 lives", "session 0x77 is gone"])
        talk.receive(.revalidate, data: [0, 0, 0])
        #expect(talk.did() == ["look again"])
    }

    @Test("A learner answers a PING with the same zxid and the sessions that were active")
    func ping() {
        var talk = serving()
        talk.receive(.ping, 0x2_0000_0000)
        #expect(talk.did() == ["ping"])
        let touches = [SessionTouch(SessionID(rawValue: 0x77), timeoutMilliseconds: 4000)]
        talk.machine.answerPing(touches)
        let answer = QuorumPacket(.ping, zxid: Zxid(rawValue: 0x2_0000_0000), data: SessionTouches.encode(touches))
        #expect(talk.actions() == [.send(answer.bytes)])
        talk.machine.answerPing([])
        #expect(
            talk.actions() == [.send(QuorumPacket(.ping, zxid: Zxid(rawValue: 0x2_0000_0000), data: []).bytes)])
    }

    @Test("Active sessions that do not fit into one PING reply are sent before it, in PING packets with zxid -1")
    func manySessions() throws {
        var talk = serving()
        talk.receive(.ping, 0x2_0000_0000)
        _ = talk.did()
        let limit = LearnerMachine.touchesPerPacket
        let touches = (1...Int64(2 * limit + 1)).map {
            SessionTouch(SessionID(rawValue: $0), timeoutMilliseconds: 4000)
        }
        talk.machine.answerPing(Array(touches.prefix(limit)))
        #expect(talk.did() == ["ping 0x200000000"])
        talk.machine.answerPing(touches)
        var decoder = QuorumPacketDecoder()
        for case .send(let bytes) in talk.actions() { decoder.append(bytes.span) }
        var packets: [QuorumPacket] = []
        while let packet = try decoder.next() { packets.append(packet) }
        #expect(packets.map(\.zxid.rawValue) == [-1, -1, 0x2_0000_0000])
        #expect(packets.allSatisfy { $0.kind == .ping && $0.data!.count <= 48 << 10 })
        #expect(try packets.flatMap { try SessionTouches.decode($0.data) } == touches)
    }

    // MARK: Liveness

    @Test("A serving learner leaves a leader that is silent for syncLimit, and any packet restarts that timeout")
    func silence() {
        var talk = serving()
        for _ in 0..<5 {
            talk.pass(499)
            talk.receive(.ping, 0x2_0000_0000)
        }
        #expect(talk.machine.nextDeadline == talk.now.advanced(byMilliseconds: 500))
        talk.machine.forward(
            ForwardedRequest(session: SessionID(rawValue: 1), cxid: 1, operation: .sync, body: []), identities: [])
        talk.propose(0x2_0000_0001)
        _ = talk.did()
        talk.pass(499)
        talk.sync(0x2_0000_0001)
        #expect(talk.did() == ["ack 0x200000001"])
        talk.pass(1)
        #expect(talk.did() == ["look again"])
    }

    @Test("A serving learner ignores a second UPTODATE")
    func secondUpToDate() {
        var talk = serving()
        talk.receive(.upToDate)
        #expect(talk.did() == [])
        #expect(talk.machine.isServing)
    }

    @Test("A learner sends nothing more after its connection to the leader has closed")
    func over() {
        var talk = serving()
        talk.propose(0x2_0000_0001)
        _ = talk.did()
        talk.sync(0x2_0000_0001)
        talk.machine.closed(now: talk.now)
        #expect(talk.did() == ["look again"])
        talk.machine.answerPing([])
        talk.sync(0x2_0000_0001)
        #expect(talk.did() == [])
    }

    // MARK: Hostile bytes

    @Test("A learner leaves its leader on receiving bytes that are not a valid packet")
    func garbage() {
        for bytes: [UInt8] in [[0, 0, 0, 99] + [UInt8](repeating: 0, count: 16), [UInt8](repeating: 0xFF, count: 20)] {
            var talk = serving()
            talk.receive(bytes)
            #expect(talk.did() == ["look again"])
        }
    }

    @Test("A learner never traps when any one byte of the leader's packets is corrupted")
    func flipped() {
        var bytes = QuorumPacket(.leaderInfo, zxid: Zxid(rawValue: 0x2_0000_0000), data: LeaderInfo().data).bytes
        let parts: [(QuorumPacket.Kind, Int64, [UInt8]?)] = [
            (.snapshot, 0x2_0000_0010, nil),
            (.proposal, 0x2_0000_0011, LearnerConversation.proposal(0x2_0000_0011).body),
            (.commit, 0x2_0000_0011, nil), (.newLeader, 0x2_0000_0000, Array("server.1=a:1:2\nversion=5".utf8)),
            (.upToDate, -1, nil),
            (
                .informAndActivate, 0x2_0000_0012,
                Activation(
                    leader: ServerID(rawValue: 3),
                    body: LearnerConversation.proposal(0x2_0000_0012).body
                ).data
            ),
            (.revalidate, -1, RevalidationAnswer(session: .none, isValid: true).data), (.ping, 0x2_0000_0012, nil),
        ]
        for (kind, zxid, data) in parts {
            bytes += QuorumPacket(kind, zxid: Zxid(rawValue: zxid), data: data).bytes
            if kind == .snapshot { bytes += LearnerConversation.snapshot }
        }
        for index in bytes.indices {
            for mask: UInt8 in [0xFF, 0x80, 0x01] {
                var changed = bytes
                changed[index] ^= mask
                var talk = LearnerConversation { $0.reconfigEnabled = true }
                talk.connect()
                talk.receive(changed)
                talk.machine.savedAcceptedEpoch(now: talk.now)
                talk.machine.truncated(now: talk.now)
                talk.machine.snapshotWritten(now: talk.now)
                talk.sync(.max)
                talk.machine.savedCurrentEpoch(now: talk.now)
                _ = talk.did()
            }
        }
    }
}
