import ConclaveConsensus
import ConclaveCore
import ConclaveStorage
import Testing

/// The payloads in the data field of quorum packets.
struct QuorumPayloadTests {
    private func captured(_ type: String, _ direction: String? = nil) throws -> [ConclaveConsensus.QuorumPacket] {
        var packets: [ConclaveConsensus.QuorumPacket] = []
        for vector in Vectors.quorumPackets where vector.type == type {
            guard direction == nil || vector.direction == direction else { continue }
            var decoder = QuorumPacketDecoder()
            decoder.feed(bytes(vector.hex))
            packets.append(try #require(try decoder.next()))
        }
        try #require(!packets.isEmpty)
        return packets
    }

    @Test("Captured FOLLOWERINFO and OBSERVERINFO payloads round-trip with the server id and protocol version")
    func learnerInfo() throws {
        for packet in try captured("FOLLOWERINFO") + captured("OBSERVERINFO") {
            let info = LearnerInfo(packet.data)
            #expect(info.data == packet.data)
            #expect(info.protocolVersion == 0x10000)
            #expect([1, 3, 9].contains(info.serverID?.rawValue))
        }
    }

    @Test("A truncated LearnerInfo decodes with defaults for the missing id and versions")
    func shortLearnerInfo() {
        let whole = LearnerInfo(serverID: ServerID(rawValue: 5), configurationVersion: 0x1_0000_0003).data
        for length in 0...whole.count {
            let info = LearnerInfo(Array(whole[..<length]))
            #expect(info.serverID?.rawValue == (length >= 8 ? 5 : nil))
            #expect(info.protocolVersion == (length >= 12 ? 0x10000 : 0))
            #expect(info.configurationVersion == (length >= 20 ? 0x1_0000_0003 : 0))
        }
        #expect(LearnerInfo(nil).serverID == nil)
    }

    @Test("LeaderInfo matches the captured payload, and carries the revalidation level in an extra byte")
    func leaderInfo() throws {
        let packet = try captured("LEADERINFO")[0]
        #expect(try LeaderInfo(packet.data) == LeaderInfo())
        #expect(LeaderInfo().data == packet.data)
        for (level, byte): (RevalidationLevel, UInt8) in [(.confirmed, 1), (.beforeLogin, 2)] {
            let ours = LeaderInfo(revalidation: level)
            #expect(ours.data == LeaderInfo().data + [byte])
            #expect(try LeaderInfo(ours.data) == ours)
        }
        #expect(try LeaderInfo(LeaderInfo().data + [3]).revalidation == .beforeLogin)
        #expect(throws: DecodingError.truncated) { try LeaderInfo(nil) }
        #expect(throws: DecodingError.truncated) { try LeaderInfo([0, 1, 0]) }
    }

    @Test("Captured ACKEPOCH payloads round-trip and carry the current epoch, or none for -1")
    func ackEpoch() throws {
        let packets = try captured("ACKEPOCH")
        var epochs: [Int64?] = []
        for packet in packets {
            let ack = try AckEpoch(packet.data)
            #expect(ack.data == packet.data)
            epochs.append(ack.currentEpoch)
        }
        #expect(epochs == [0, nil, 1, 2])
        #expect(throws: DecodingError.truncated) { try AckEpoch([0]) }
    }

    @Test("The count of moves extends ACKEPOCH without changing its earlier fields, and a short MOVED is refused")
    func moves() throws {
        var ack = AckEpoch(currentEpoch: 3)
        ack.history = .unnamed
        let earlier = ack.data
        #expect(earlier.count == 17 && earlier.last == 1)
        #expect(try AckEpoch(earlier).moves == nil)
        ack.moves = MoveCount(epoch: 3, count: 7)
        #expect(try AckEpoch(ack.data) == ack && ack.data.starts(with: earlier))
        let move = SessionMove(count: 7, session: SessionID(rawValue: 9), hasMissedNone: true)
        #expect(try SessionMove(move.data) == move)
        for end in 0..<17 { #expect(throws: DecodingError.truncated) { try SessionMove(Array(move.data[..<end])) } }
    }

    @Test("Captured forwarded requests round-trip with body and identities, and null or short ones are refused")
    func forwardedRequests() throws {
        for packet in try captured("REQUEST") {
            let request = try ForwardedRequest(packet)
            var writer = ByteWriter()
            request.encode(identities: packet.identities, into: &writer)
            #expect(writer.bytes == packet.bytes)
            if request.operation == .createSession {
                #expect(request.body.bytes == [0, 0, 0x1F, 0x40])
                #expect(packet.identities == nil)
            }
            if request.operation == .closeSession { #expect(request.body.count == 0) }
            if request.operation == .create {
                #expect(packet.identities?.map(\.scheme) == ["digest", "ip"])
            }
        }
        #expect(throws: DecodingError.null("request")) { try ForwardedRequest(QuorumPacket(.request)) }
        for length in 0..<16 {
            let packet = QuorumPacket(.request, data: [UInt8](repeating: 0, count: length))
            #expect(throws: DecodingError.truncated) { try ForwardedRequest(packet) }
        }
    }

    @Test("A learner's captured ping reply decodes to its sessions and their timeouts")
    func touches() throws {
        let pings = try captured("PING", "learner->leader")
        #expect(try SessionTouches.decode(pings[0].data) == [])
        let touch = SessionTouch(SessionID(rawValue: 0x0100_0010_AE2B_0000), timeoutMilliseconds: 8000)
        #expect(try SessionTouches.decode(pings[1].data) == [touch])
        #expect(SessionTouches.encode([touch]) == pings[1].data)
        #expect(try SessionTouches.decode(nil) == [])
        #expect(throws: DecodingError.truncated) { try SessionTouches.decode([UInt8](repeating: 0, count: 23)) }
    }

    @Test("Session revalidation requests and answers round-trip, and malformed ones are refused")
    func revalidation() throws {
        let question = try captured("REVALIDATE", "learner->leader")[0]
        let request = try RevalidationRequest(question.data)
        #expect(request.data == question.data)
        #expect(request.timeoutMilliseconds == 8000)
        #expect(request.purpose == .reconnect)
        for (purpose, byte): (RevalidationRequest.Purpose, UInt8) in [(.ping, 1), (.beforeLogin, 2)] {
            var other = request
            other.purpose = purpose
            #expect(other.data == request.data + [byte])
            #expect(try RevalidationRequest(other.data) == other)
        }
        #expect(throws: DecodingError.self) { try RevalidationRequest(request.data + [3]) }
        let packet = try captured("REVALIDATE", "leader->learner")[0]
        let answer = try RevalidationAnswer(packet.data)
        #expect(answer.data == packet.data)
        #expect(answer.isValid)
        #expect(answer.session == request.session)
        #expect(throws: DecodingError.truncated) { try RevalidationAnswer(Array(answer.data.dropLast())) }
        #expect(throws: DecodingError.truncated) { try RevalidationRequest(nil) }
    }

    @Test("A captured proposal keeps its bytes, and encoding its transaction again gives an equal proposal")
    func proposals() throws {
        for packet in try captured("PROPOSAL") + captured("INFORM") {
            let proposal = try Proposal(body: packet.data)
            #expect(proposal.zxid == packet.zxid)
            #expect(proposal.body == packet.data)
            #expect(Proposal(proposal.transaction) == proposal)
        }
        #expect(throws: DecodingError.null("proposal")) { try Proposal(body: nil) }
        #expect(throws: DecodingError.truncated) { try Proposal(body: []) }
    }

    @Test("COMMITANDACTIVATE names the leader, and INFORMANDACTIVATE carries the proposal as well")
    func activation() throws {
        let commit = try captured("COMMITANDACTIVATE")[0]
        #expect(try Activation(commit.data) == Activation(leader: ServerID(rawValue: 3), body: nil))
        #expect(try Activation(commit.data).data == commit.data)
        let inform = try captured("INFORMANDACTIVATE")[0]
        let activation = try Activation(inform.data)
        #expect(activation.leader.rawValue == 3)
        #expect(activation.data == inform.data)
        #expect(try Proposal(body: activation.body).zxid == inform.zxid)
        #expect(throws: DecodingError.truncated) { try Activation(nil) }
    }
}
