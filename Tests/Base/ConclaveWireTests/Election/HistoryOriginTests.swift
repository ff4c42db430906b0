import ConclaveConsensus
import ConclaveCore
import ConclaveStorage
import Testing

struct HistoryOriginTests {
    private func vote(_ state: PeerState, epoch: Int64, _ zxid: Zxid) -> ElectionNotification {
        ElectionNotification(state: state, leader: 1, zxid: zxid, round: 1, peerEpoch: epoch, configuration: [])
    }

    @Test("An origin excludes an Apache server's vote only if that vote shows data or a leader of an earlier epoch")
    func apacheVotes() throws {
        let origin = try #require(HistoryOrigin(epoch: 50_000))
        #expect(origin.excludes(vote(.looking, epoch: 3, Zxid(epoch: 3, counter: 7))))
        #expect(origin.excludes(vote(.following, epoch: 1, .zero)))
        #expect(!origin.excludes(vote(.looking, epoch: 1, .zero)))
        #expect(!origin.excludes(vote(.following, epoch: 0, .zero)))
        #expect(!origin.excludes(vote(.looking, epoch: 50_000, Zxid(epoch: 3, counter: 7))))
    }

    @Test("A history has an origin only if it has skipped at least 1,000 epochs")
    func limit() { #expect(HistoryOrigin(epoch: 999) == nil && HistoryOrigin(epoch: 1_000) != nil) }

    @Test("A vote carries the origin of its sender's history")
    func roundTrip() throws {
        var (sent, greeting, writer) = (vote(.looking, epoch: 1, .zero), HistorySummary(), ByteWriter())
        (greeting.lastWrite, greeting.origin) = (.init(.zero, at: nil), HistoryOrigin(epoch: 50_000))
        sent.greeting = greeting
        sent.encodeFrame(into: &writer)
        var reader = ByteReader(Array(writer.bytes.dropFirst(4)))
        #expect(try ElectionNotification(from: &reader) == sent)
    }
}
