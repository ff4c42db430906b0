import ConclaveCore
import ConclaveStorage
import Testing

@testable import ConclaveConsensus

@Suite("A leader whose learners are Apache's servers")
struct ForeignLearnerTests {
    /// A leader whose history began in epoch 50,000.
    private func leader() throws -> LeaderHarness {
        var random = SeededRandom(seed: 1)
        var naming = ClusterIDAgreement(
            .settled(ClusterID(random: 1)), trail: EpochHistory(), digest: nil, random: &random)
        naming.origin = HistoryOrigin(epoch: 50_000)
        return try LeaderHarness(
            observers: [4], acceptedEpoch: 50_001, currentEpoch: 50_001, lastZxid: zxid(50_001, 9), naming: naming)
    }

    @Test(
        "A leader refuses a learner without a cluster id only if its data is older than the history", arguments: [2, 4])
    func olderData(number: Int64) throws {
        for (last, isRefused) in [
            (zxid(3, 7), true), (zxid(49_999, 0), true), (zxid(50_000, 1), false), (.zero, false),
        ] {
            var leader = try leader()
            _ = leader.lead(with: [3], last: zxid(50_001, 9), current: 50_001)
            let link = leader.introduce(number, observer: number == 4)
            leader.ackEpoch(link, current: Int64(last.epoch), last: last, isApache: true)
            #expect(leader.actions().contains(.close(link, .unrelatedData(of: server(number)))) == isRefused, "\(last)")
        }
    }

    @Test("A leader does not offer its epoch to an Apache learner that was last used before the history began")
    func olderEpoch() throws {
        for (accepted, isRefused) in [(UInt32(0), false), (3, true), (49_999, true), (50_000, false)] {
            var leader = try leader()
            let link = leader.introduce(2, acceptedEpoch: accepted)
            #expect(leader.packets(link).isEmpty == isRefused, "\(accepted)")
        }
    }
}
