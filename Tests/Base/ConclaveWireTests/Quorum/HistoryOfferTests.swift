import ConclaveCore
import ConclaveStorage
import Testing

struct HistoryOfferTests {
    private func zxid(_ epoch: Int64, _ counter: Int64) -> Zxid { Zxid(rawValue: epoch << 32 | counter) }

    @Test("A history is unconfirmed from the first of its last epochs that the leader has not recorded")
    func unconfirmed() {
        var leader = EpochHistory()
        leader.begin(1, tag: 7, behind: .zero)
        var own = leader
        own.begin(2, tag: 8, behind: zxid(1, 5))
        own.begin(3, tag: 9, behind: zxid(2, 4))
        var informed = own
        informed.begin(4, tag: 10, behind: zxid(3, 700))
        leader.begin(4, tag: 10, behind: zxid(3, 700))
        #expect(own.unconfirmed(by: leader, through: zxid(3, 20)) == zxid(1, 5))
        // The leader's record does not say where epoch 1 has ended.
        #expect(own.unconfirmed(by: leader, through: zxid(1, 5)) == .zero)
        #expect(own.unconfirmed(by: informed, through: zxid(1, 5)) == nil)
        #expect(own.unconfirmed(by: informed, through: zxid(3, 20)) == nil)
        for epoch in 5..<5 + Int64(Limits.epochHistory.value) { informed.begin(epoch, tag: 1, behind: zxid(3, 700)) }
        #expect(own.unconfirmed(by: informed, through: zxid(3, 20)) == nil)
    }

    @Test("An epoch history finds the fork before a zxid that it lacks, and an epoch whose tags conflict")
    func fork() {
        var trail = EpochHistory()
        trail.begin(2, tag: 20, behind: zxid(1, 5))
        trail.begin(4, tag: 40, behind: zxid(2, 0))
        trail.begin(5, tag: 50, behind: zxid(4, 9))
        #expect(trail.lastTransaction(through: zxid(4, 0)) == zxid(1, 5))
        for lacking in [zxid(1, 6), zxid(2, 1), zxid(3, 7)] { #expect(trail.fork(before: lacking) == zxid(1, 5)) }
        for held in [zxid(1, 5), zxid(4, 9), zxid(5, 100)] { #expect(trail.fork(before: held) == nil) }
        var twin = trail
        twin.begin(4, tag: 41, behind: zxid(1, 5))
        #expect(trail.conflictingEpoch(in: twin, through: zxid(4, 1)) == 4)
        #expect(trail.conflictingEpoch(in: twin, through: zxid(1, 5)) == nil)
    }

    @Test("A history offer round-trips, stays small after 200 epochs, and decodes corrupted bytes without a trap")
    func fuzzed() {
        var trail = EpochHistory()
        for epoch: Int64 in 1...200 { trail.begin(epoch, tag: -epoch, behind: zxid(epoch - 1, 3)) }
        let offer = HistoryOffer(.settled(ClusterID(random: 7)), shared: zxid(3, 1), digest: -1, trail: trail)
        #expect(HistoryOffer(offer.data) == offer && offer.data.count < 1_400)
        var random = SeededRandom(seed: 27)
        for _ in 0..<500 {
            var bytes = offer.data
            for _ in 0..<3 { bytes[Int.random(in: 0..<80, using: &random)] = .random(in: 0...255, using: &random) }
            #expect(HistoryOffer(Array(bytes.prefix(Int.random(in: 0..<33, using: &random)))) == nil)
            guard let read = HistoryOffer(bytes) else { continue }
            #expect(HistoryOffer(read.data) == read)
        }
    }
}
