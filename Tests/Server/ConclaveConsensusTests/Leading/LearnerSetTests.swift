import ConclaveCore
import ConclaveStorage
import Testing

@testable import ConclaveConsensus

struct LearnerSetTests {
    private var learners = LearnerSet()
    private var actions: [LeaderAction] = []

    init() {
        learners.accept(LinkID(rawValue: 1), EnsembleOptions(myID: 1), now: .start, into: &actions)
        learners[0].enter(.serving, now: .start)
    }

    @Test("Sending a batch of proposals leaves earlier packets intact, and a small batch retains no large buffer")
    mutating func buffers() {
        let proposals = [proposal(1, 1, data: Array(repeating: 7, count: 9_000)), proposal(1, 2), proposal(1, 3)]
        for one in proposals { learners.propose([one], now: .start, into: &actions) }
        let sent = actions.compactMap { action -> [UInt8]? in
            if case .send(_, let bytes) = action { bytes } else { nil }
        }
        #expect(sent == proposals.map { QuorumPacket(.proposal, zxid: $0.zxid, data: $0.body).bytes })
        #expect(sent.map { $0.capacity < 1_000 } == [false, true, true])
    }

    @Test("A distrusted learner connection is trusted again after a new acknowledgement, not an unsolicited ping")
    mutating func doubt() {
        learners[0].acknowledged(zxid(1, 1))
        learners[0].doubt(through: zxid(1, 1))
        #expect(learners[0].answeredPing() == false)
        #expect(learners[0].trustedAcknowledgement == nil)
        learners[0].acknowledged(zxid(1, 2))
        #expect(learners[0].trustedAcknowledgement == zxid(1, 2))
    }
}
