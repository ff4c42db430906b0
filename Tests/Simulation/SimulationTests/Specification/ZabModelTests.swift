import ConclaveConsensus
import ConclaveCore
import ConclaveSimulator
import ConclaveWire
import Testing

@testable import ClusterSimulation

/// The preconditions of the model, on a written trace in which two of three servers commit one transaction.
@Suite struct ZabModelTests {
    private typealias Line = (name: String, server: Int, step: ServerStep)

    private static let (begin, first) = (Zxid(epoch: 1, counter: 0), Zxid(epoch: 1, counter: 1))

    /// Server 0 leads, server 1 follows.
    private static var trace: [Line] {
        var lines: [Line] = (0...1).map { ("start", $0, .started(acceptedEpoch: 0, currentEpoch: 0, last: .zero)) }
        func send(_ name: String, _ server: Int, _ kind: QuorumPacket.Kind, _ zxid: Zxid, _ data: [UInt8]? = nil) {
            let bytes = QuorumPacket(kind, zxid: zxid, data: data).bytes
            lines.append(("\(name) sent", server, .sent(bytes, 7, dialled: server == 1 ? 0 : nil)))
            lines.append(("\(name) begun", 1 - server, .received(byteCount: bytes.count - 1, 7)))
            lines.append(("\(name) received", 1 - server, .received(byteCount: 1, 7)))
        }
        func store(_ name: String, _ server: Int, _ write: ServerStep.Write, _ receipt: ServerStep.Receipt = .epoch) {
            lines += [("\(name) ordered", server, .ordered(write)), ("\(name) stored", server, .stored(receipt))]
        }
        send("FOLLOWERINFO", 1, .followerInfo, .zero)
        store("offer", 0, .acceptedEpoch(1))
        send("LEADERINFO", 0, .leaderInfo, begin)
        store("promise", 1, .acceptedEpoch(1))
        send("ACKEPOCH", 1, .ackEpoch, .zero, AckEpoch(currentEpoch: 0).data)
        store("leader's epoch", 0, .currentEpoch(1))
        send("DIFF", 0, .diff, .zero)
        send("NEWLEADER", 0, .newLeader, begin)
        store("follower's epoch", 1, .currentEpoch(1))
        send("ACKLD", 1, .ack, begin)
        send("UPTODATE", 0, .upToDate, .zero)
        lines.append(("serving", 1, .delivered(through: begin)))
        store("leader's log", 0, .transaction(first, body: [1]), .transactions(through: first))
        send("PROPOSAL", 0, .proposal, first, [1])
        store("follower's log", 1, .transaction(first, body: [1]), .transactions(through: first))
        send("ACK", 1, .ack, first)
        send("COMMIT", 0, .commit, first)
        return lines + [("delivery", 1, .delivered(through: first))]
    }

    private static func brokenRule(_ lines: [Line]) -> String? {
        var checker = SpecificationChecker(ZabModel(ClusterOptions(SimulationOptions(seed: 1))))
        do { for line in lines { try checker.take(line.step, of: line.server) } } catch { return error.rule }
        return nil
    }

    /// The whole trace, and then more steps of one server.
    private static func brokenRule(then steps: ServerStep..., of server: Int) -> String? {
        brokenRule(trace + steps.map { ("", server, $0) })
    }

    @Test("The ZAB model accepts a correct trace in which two of three servers commit one transaction")
    func whole() { #expect(Self.brokenRule(Self.trace) == nil) }

    @Test(
        "The ZAB model rejects a server that proceeds before a required message or disk write",
        arguments: [
            ("FOLLOWERINFO received", "LeaderProcessFOLLOWERINFO"), ("offer stored", "LeaderProcessACKEPOCH"),
            ("LEADERINFO received", "FollowerProcessLEADERINFO"), ("promise stored", "FollowerProcessLEADERINFO"),
            ("ACKEPOCH received", "LeaderProcessACKEPOCH"), ("leader's epoch stored", "LeaderProcessACKLD"),
            ("NEWLEADER received", "FollowerProcessNEWLEADER"), ("follower's epoch stored", "FollowerProcessNEWLEADER"),
            ("ACKLD received", "StateConsistent"), ("UPTODATE received", "StateConsistent"),
            ("PROPOSAL received", "FollowerProcessPROPOSAL"), ("follower's log stored", "FollowerProcessPROPOSAL"),
            ("leader's log stored", "LeaderProcessACK"), ("ACK received", "LeaderProcessACK"),
            ("COMMIT received", "FollowerProcessCOMMIT"),
        ])
    func missing(_ name: String, _ rule: String) {
        #expect(Self.brokenRule(Self.trace.filter { $0.name != name }) == rule)
    }

    @Test("The ZAB model lets a crash lose a pending disk write, but not a completed one")
    func crash() {
        let second = Zxid(epoch: 1, counter: 2)
        for (last, rule) in [(second, nil), (Self.first, nil), (Self.begin, "NodeStart")] {
            let start = ServerStep.started(acceptedEpoch: 1, currentEpoch: 1, last: last)
            #expect(Self.brokenRule(then: .ordered(.transaction(second, body: [])), .crashed, start, of: 0) == rule)
        }
    }

    @Test("The ZAB model rejects a skipped zxid, a double commit, a message from an ended role and an unrequested cut")
    func outOfTurn() {
        let commit = ServerStep.sent(QuorumPacket(.commit, zxid: Self.first).bytes, 7, dialled: nil)
        let third = ServerStep.ordered(.transaction(Zxid(epoch: 1, counter: 3), body: []))
        #expect(Self.brokenRule(then: third, of: 0) == "LeaderProcessRequest")
        #expect(Self.brokenRule(then: commit, of: 0) == "CommitConsistent")
        #expect(Self.brokenRule(then: .leftRole, commit, of: 0) == "MessageLegal")
        #expect(Self.brokenRule(then: .ordered(.cut(behind: .zero)), of: 1) == "FollowerProcessSyncMessage")
    }

    @Test("The ZAB model rejects a trace that ends before every server has reached the broadcast phase")
    func progress() throws {
        var checker = SpecificationChecker(ZabModel(ClusterOptions(SimulationOptions(seed: 1))))
        for line in Self.trace { try checker.take(line.step, of: line.server) }
        #expect(throws: Rejection("Progress", "server 3 ends in election")) { try checker.conclude() }
    }

    @Test("The ZAB model lets only a server that has caught up answer a sync")
    func sync() {
        var (request, header, reply) = (ByteWriter(), ByteWriter(), ByteWriter())
        request.writeBuffer([UInt8](repeating: 0, count: 45))
        request.writeRequestFrame(xid: 1, .sync(path: "/"))
        ReplyHeader(xid: 1, zxid: Self.first).encode(into: &header)
        reply.writeBuffer(header.bytes)
        #expect(Self.brokenRule(then: .asked(request.bytes, 9), .answered(reply.bytes, 9), of: 1) == nil)
        #expect(Self.brokenRule(then: .asked(request.bytes, 9), .answered(reply.bytes, 9), of: 2) == "FreshSync")
    }
}
