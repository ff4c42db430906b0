import ConclaveCore
import ConclaveReplica
import Testing

@testable import ConclaveServer

struct ConnectionLimitsTests {
    private let now = Instant(milliseconds: 1_000)

    @Test("A connection beyond maxClientCnxns is refused, and its address is admitted again after one has closed")
    func perAddress() {
        var limits = ConnectionLimits()
        let verdicts = ["a", "a", "b", "a"].map { limits.accept(from: $0, open: 0, (2, 0), now: now) }
        let line = "refused 1 connection, most recently from a, because that address has reached maxClientCnxns=2"
        #expect(verdicts == [.admitted, .admitted, .admitted, .refused(line: line)])
        limits.closed(from: "a")
        #expect(limits.accept(from: "a", open: 0, (2, 0), now: now) == .admitted)
    }

    @Test("Connections refused at maxCnxns are counted, and logged at most every ten seconds")
    func total() {
        var limits = ConnectionLimits()
        #expect(limits.accept(from: "a", open: 4, (0, 5), now: now) == .admitted)
        #expect(limits.accept(from: "a", open: 5, (0, 5), now: now) != .admitted)
        #expect(limits.accept(from: "a", open: 5, (0, 5), now: now) == .refused(line: nil))
        let later = limits.accept(from: "b", open: 5, (0, 5), now: now.advanced(byMilliseconds: 10_000))
        let line = "refused 2 connections, most recently from b, because the server has reached maxCnxns=5"
        #expect(later == .refused(line: line))
    }

    @Test("Closing a client that has seen a higher zxid is logged at info level at most every ten seconds")
    func clientIsAhead() {
        var limits = ConnectionLimits()
        let ahead = DropReason.clientIsAhead(client: Zxid(rawValue: 9), server: .zero)
        let levels = [.commandAnswered, ahead, ahead].map { limits.level(ofClosingFor: $0, now: now) }
        #expect(levels == [.debug, .info, .debug])
        #expect(limits.level(ofClosingFor: ahead, now: now.advanced(byMilliseconds: 10_000)) == .info)
    }
}
