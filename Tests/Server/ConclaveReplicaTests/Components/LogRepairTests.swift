import ConclaveCore
import ConclaveWire
import Testing

@testable import ConclaveReplica
@testable import ConclaveStorage

/// ``Healing`` alone, with a hole of two entries and ten bytes.
struct LogRepairTests {
    let zxids = [Zxid(rawValue: 2), Zxid(rawValue: 3)]
    var healing = Healing()

    init() {
        let hole = LogHole(file: Zxid(rawValue: 1), bytes: 20..<30, zxids: zxids)
        healing.begin(.damaged(StorageError(.corrupt, "bad checksum"), holes: [hole]), now: .start)
    }

    private mutating func receive(_ zxid: Int64, bytes: Int) -> Healing.Duty? {
        healing.received([.init(zxid: Zxid(rawValue: zxid), bytes: [UInt8](repeating: 0, count: bytes))], now: .start)
        return healing.tick(now: .start)
    }

    @Test("Log repair accepts only missing entries that fit the hole, and starts when the last one arrives")
    mutating func entries() {
        #expect(receive(4, bytes: 5) == nil)
        #expect(receive(2, bytes: 11) == nil)
        if case .ask([zxids[1]]) = receive(2, bytes: 6) {} else { Issue.record("the other entry is not asked for") }
        #expect(receive(2, bytes: 4) == nil)
        #expect(receive(3, bytes: 5) == nil)
        if case .repair = receive(3, bytes: 4) {} else { Issue.record("the hole is not filled") }
    }

    @Test("Unanswered requests for missing log entries back off")
    mutating func backoff() {
        var questions: [Int64] = []
        for _ in 0..<30 {
            let now = healing.nextDeadline
            switch healing.tick(now: now) {
            case .ask(zxids): questions.append(now.milliseconds(since: .start))
            default: Issue.record("nothing is due at the deadline")
            }
        }
        #expect(questions.prefix(8) == [500, 1_000, 2_000, 4_000, 8_000, 16_000, 32_000, 48_000])
    }
}
