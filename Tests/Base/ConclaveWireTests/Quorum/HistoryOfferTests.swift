import ConclaveCore
import ConclaveStorage
import Testing

struct HistoryOfferTests {
    private func zxid(_ epoch: Int64, _ counter: Int64) -> Zxid { Zxid(rawValue: epoch << 32 | counter) }

    @Test("A learner takes its leader's epochs only as far as it has transactions, and only if they are new to it")
    func catchingUp() {
        var trails = [EpochHistory()]
        for (epoch, last) in [(1, .zero), (2, Zxid(epoch: 1, counter: 5)), (3, Zxid(epoch: 2, counter: 7))] {
            var next = trails[epoch - 1]
            next.begin(Int64(epoch), tag: 9, behind: last)
            trails.append(next)
        }
        #expect(trails[1].caughtUp(with: trails[3], through: Zxid(epoch: 3, counter: 1)) == trails[3])
        #expect(trails[1].caughtUp(with: trails[3], through: Zxid(epoch: 3, counter: 0)) == trails[2])
        #expect(trails[2].caughtUp(with: trails[3], through: Zxid(epoch: 2, counter: 7)) == nil)
        #expect(trails[0].caughtUp(with: trails[1], through: .zero) == nil)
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
