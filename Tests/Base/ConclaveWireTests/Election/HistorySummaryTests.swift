import ConclaveConsensus
import ConclaveCore
import ConclaveStorage
import Testing

struct HistorySummaryTests {
    @Test("A vote with a truncated history summary still decodes, and only a complete summary carries the fork")
    func truncated() throws {
        var greeting = HistorySummary(id: ClusterID(random: 9), met: [1, 2])
        (greeting.lastWrite, greeting.highestEpoch) = (.init(Zxid(epoch: 7, counter: 1), at: nil), 7)
        greeting.fork = HistoryFork(
            parent: ClusterID(random: 8), last: .init(Zxid(rawValue: 5), at: WallTime(milliseconds: 3)),
            awaitsQuorum: true)
        var vote = ElectionNotification(
            state: .looking, leader: 1, zxid: .zero, round: 1, peerEpoch: 7, configuration: [])
        vote.greeting = greeting
        var writer = ByteWriter()
        vote.encodeFrame(into: &writer)
        let bytes = Array(writer.bytes.dropFirst(4))
        for length in 44...bytes.count {
            var reader = ByteReader(Array(bytes.prefix(length)))
            let read = try ElectionNotification(from: &reader)
            #expect(read.peerEpoch == 7 && (length == bytes.count ? read == vote : read.greeting?.fork == nil))
        }
    }
}
