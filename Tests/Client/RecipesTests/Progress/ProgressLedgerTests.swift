import ConclaveClient
import ConclaveCore
import Testing

@testable import Recipes

@Suite("The ledger of a progress board")
struct ProgressLedgerTests {
    static func worker(
        _ name: String, _ report: ProgressBoard.Report, at milliseconds: Int64 = 0, czxid: Int64 = 1
    ) throws -> GroupMember {
        let text = String(decoding: try report.configurationBytes(), as: UTF8.self)
        return GroupMember(name: name, node: SampleNodes.node(text, czxid: czxid, mtime: milliseconds))
    }

    static func change(
        joined: [GroupMember] = [], left: [GroupMember] = [], changed: [GroupMember] = []
    ) -> Group.Change {
        Group.Change(members: [], joined: joined, left: left, changed: changed)
    }

    @Test("Progress is summed over the workers, and the total is unknown if any worker's total is unknown")
    func totals() throws {
        var ledger = ProgressLedger()
        let a = try Self.worker("a", ProgressBoard.Report(done: 3, total: 10))
        let b = try Self.worker("b", ProgressBoard.Report(done: 4, total: 20))
        let both = ledger.take(Self.change(joined: [a, b]))
        #expect(both.done == 7 && both.total == 30 && both.count(.running) == 2 && both.remaining == nil)
        let unknown = ledger.take(Self.change(joined: [try Self.worker("c", ProgressBoard.Report(done: 1))]))
        #expect(unknown.done == 8 && unknown.total == nil)
    }

    @Test("The progress rate and remaining time are computed from the server timestamps of the last eight reports")
    func rates() throws {
        var ledger = ProgressLedger()
        var summary = ledger.take(
            Self.change(joined: [try Self.worker("a", ProgressBoard.Report(total: 1_000), at: 0)]))
        #expect(summary.workers[0].rate == nil && summary.rate == 0)
        for step in Int64(1)...20 {
            // Ten a second at first, then twenty.
            let done = step <= 10 ? step * 10 : 100 + (step - 10) * 20
            let report = ProgressBoard.Report(done: done, total: 1_000)
            summary = ledger.take(Self.change(changed: [try Self.worker("a", report, at: step * 1_000)]))
            if step == 10 { #expect(summary.workers[0].rate == 10) }
            if step == 16 { #expect(summary.rate < 20) }
            if step == 17 { #expect(summary.rate == 20) }
        }
        #expect(summary.rate == 20 && summary.remaining == .seconds(35))
    }

    @Test("A worker that disappears without finishing is reported as lost until it comes back")
    func lost() throws {
        var ledger = ProgressLedger()
        let a = try Self.worker("a", ProgressBoard.Report(done: 3, total: 10))
        _ = ledger.take(Self.change(joined: [a]))
        let lost = ledger.take(Self.change(left: [a]))
        #expect(lost.workers.map(\.state) == [.lost] && lost.done == 3 && lost.remaining == .zero)
        let again = try Self.worker("a", ProgressBoard.Report(done: 1, total: 10), at: 50, czxid: 2)
        let back = ledger.take(Self.change(joined: [again]))
        #expect(back.workers.map(\.state) == [.running] && back.done == 1 && back.workers[0].rate == nil)
    }

    @Test("A finished worker's record replaces its node, and removing the record does not report the worker as lost")
    func finished() throws {
        var ledger = ProgressLedger()
        let running = try Self.worker("a", ProgressBoard.Report(done: 9, total: 10))
        _ = ledger.take(Self.change(joined: [running]))
        let record = try Self.worker(
            "a", ProgressBoard.Report(done: 10, total: 10, state: .finished), at: 500, czxid: 2)
        let finished = ledger.take(Self.change(joined: [record], left: [running]))
        #expect(finished.workers.map(\.state) == [.finished] && finished.workers[0].rate == 2)
        #expect(ledger.take(Self.change(left: [record])).workers.isEmpty)
    }

    @Test("An undecodable progress report is counted as invalid and left out, and the sums do not overflow")
    func strange() throws {
        var ledger = ProgressLedger()
        let junk = GroupMember(name: "junk", node: SampleNodes.node("?"))
        let huge = ProgressBoard.Report(done: .max, total: .max)
        let summary = ledger.take(
            Self.change(joined: [junk, try Self.worker("a", huge), try Self.worker("b", huge)]))
        #expect(summary.invalid == 1 && summary.workers.count == 2)
        #expect(summary.done == .max && summary.total == .max)
        #expect(ledger.take(Self.change(left: [junk])).invalid == 0)
    }

    @Test("A progress ledger remembers at most 1,000 lost workers")
    func memory() throws {
        var ledger = ProgressLedger()
        let workers = try (0...ProgressLedger.lostLimit).map { try Self.worker("w\($0)", ProgressBoard.Report()) }
        #expect(ledger.take(Self.change(joined: workers)).workers.count == ProgressLedger.lostLimit + 1)
        _ = ledger.take(Self.change(left: workers))
        let names = Set(ledger.summary.workers.map(\.name))
        #expect(names.count == ProgressLedger.lostLimit && !names.contains("w0"))
    }
}
