import ConclaveConsensus
import ConclaveCore
import ConclaveStorage
import ConclaveWire
import Testing

struct CommittedLogTests {
    @Test("A new committed log is empty, and its floor and last zxid are the zxid that it was created after")
    func empty() {
        let log = CommittedLog(after: zxid(2, 7), countLimit: 3, byteLimit: 1000)
        #expect(log.isEmpty)
        #expect(log.floor == zxid(2, 7))
        #expect(log.last == zxid(2, 7))
        #expect(log.offset(behind: zxid(2, 7)) == 0)
    }

    @Test("The committed log evicts its oldest entry and raises its floor when it exceeds the count limit")
    func countLimit() {
        var log = CommittedLog(after: .zero, countLimit: 3, byteLimit: 1_000_000)
        for counter in 1...3 { log.append(proposal(1, UInt32(counter))) }
        #expect(log.count == 3)
        #expect(log.floor == .zero)
        log.append(proposal(1, 4))
        #expect(log.count == 3)
        #expect(log.floor == zxid(1, 1))
        #expect(log[0].zxid == zxid(1, 2))
        #expect(log.last == zxid(1, 4))
    }

    @Test("The committed log keeps entries up to its byte limit and evicts the oldest beyond that limit")
    func byteLimit() {
        let size = proposal(1, 1).body.count
        var log = CommittedLog(after: .zero, countLimit: 100, byteLimit: 3 * size)
        for counter in 1...3 { log.append(proposal(1, UInt32(counter))) }
        #expect(log.count == 3)
        #expect(log.byteCount == 3 * size)
        log.append(proposal(1, 4, data: [1]))
        #expect(log.count == 2)
        #expect(log.byteCount == 2 * size + 1)
    }

    @Test("The committed log does not keep a transaction larger than its byte limit, but raises its floor")
    func oversized() {
        var log = CommittedLog(after: .zero, countLimit: 10, byteLimit: 60)
        log.append(proposal(1, 1, data: [UInt8](repeating: 0, count: 100)))
        #expect(log.isEmpty)
        #expect(log.floor == zxid(1, 1))
        #expect(log.byteCount == 0)
    }

    @Test("The committed log ignores a transaction that it already holds")
    func duplicate() {
        var log = makeLog(after: .zero, (1, 1...4))
        log.append(proposal(1, 3))
        log.append(proposal(1, 4))
        #expect(log.count == 4)
    }

    @Test("A gap in the zxids empties the committed log and raises its floor")
    func gap() {
        var log = makeLog(after: .zero, (1, 1...4))
        log.append(proposal(1, 6))
        #expect(log.isEmpty)
        #expect(log.floor == zxid(1, 6))
        log.append(proposal(1, 7))
        #expect(log.count == 1)
    }

    @Test("The committed log accepts a new epoch that starts at counter 1 and treats any other start as a gap")
    func epochs() {
        var log = makeLog(after: .zero, (1, 1...4))
        log.append(proposal(3, 1))
        #expect(log.count == 5)
        log.append(proposal(4, 2))
        #expect(log.isEmpty)
        #expect(log.floor == zxid(4, 2))
    }

    @Test("Truncating the committed log drops the entries after the given zxid")
    func truncation() {
        var log = makeLog(after: zxid(1, 2), (1, 3...6), (2, 1...2))
        log.truncate(to: zxid(1, 5))
        #expect(log.count == 3)
        #expect(log.last == zxid(1, 5))
        log.truncate(to: zxid(1, 5))
        #expect(log.count == 3)
        log.truncate(to: zxid(1, 2))
        #expect(log.isEmpty)
        #expect(log.floor == zxid(1, 2))
        #expect(log.byteCount == 0)
        log.truncate(to: zxid(1, 1))
        #expect(log.floor == zxid(1, 1))
    }

    @Test("Truncating the committed log to a zxid that it does not hold empties it and makes that zxid the floor")
    func strangeCut() {
        var log = makeLog(after: zxid(1, 2), (1, 3...6))
        log.truncate(to: zxid(2, 3))
        #expect(log.isEmpty)
        #expect(log.floor == zxid(2, 3))
    }

    @Test("The committed log finds the offset of the first transaction after any zxid, for lengths up to ten")
    func search() {
        for count in 0...10 {
            var log = CommittedLog(after: zxid(1, 5), countLimit: 100, byteLimit: 1_000_000)
            for counter in 0..<count { log.append(proposal(1, UInt32(6 + counter))) }
            for asked in 0...20 {
                let expected = max(0, min(count, asked - 5))
                #expect(log.offset(behind: zxid(1, UInt32(asked))) == expected, "\(asked) in \(count)")
            }
        }
    }
}
