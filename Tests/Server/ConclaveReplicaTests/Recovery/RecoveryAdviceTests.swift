import ConclaveCore
import ConclaveStorage
import Testing

@testable import ConclaveReplica

@Suite("The remedy that a member without a leader advises")
struct RecoveryAdviceTests {
    struct Row: CustomTestStringConvertible, Sendable {
        let testDescription: String
        let remedy: Remedy?
        let advice: @Sendable () -> RecoveryAdvice
    }

    /// A copy of history `id` with this many writes, of which the last was made at `time`.
    private static func copy(_ id: Int64, writes: Int64, time: Int64 = 1_000, replacing: Int64 = 0) -> HistorySummary {
        var summary = HistorySummary(id: ClusterID(rawValue: id))
        summary.lastWrite = .init(Zxid(rawValue: writes), at: writes == 0 ? nil : WallTime(milliseconds: time))
        summary.ancestors = ClusterID(rawValue: replacing).map { [$0] } ?? []
        return summary
    }

    private static func advice(
        _ own: HistorySummary, _ peers: HistorySummary..., leads: Bool = false,
        change: (inout RecoveryAdvice) -> Void = { _ in }
    ) -> RecoveryAdvice {
        let voters = zip(2..., peers).map {
            RecoveryAdvice.Voter(server: ServerID(rawValue: $0), summary: $1, hasLeader: leads)
        }
        var advice = RecoveryAdvice(own: .init(server: 1, summary: own), isWhole: true, holding: "", peers: voters)
        change(&advice)
        return advice
    }

    private static let empty = copy(0, writes: 0)

    private static let rows: [Row] = [
        Row(testDescription: "the others are down", remedy: nil) { advice(copy(1, writes: 9)) },
        Row(testDescription: "it is empty beside a leader", remedy: .checkNetwork) {
            advice(empty, copy(1, writes: 9), leads: true)
        },
        Row(testDescription: "no voter has data", remedy: .restoreOrBeginEmpty) { advice(empty, empty) },
        Row(
            testDescription: "another voter has the newest copy",
            remedy: .recover(
                on: 3, keeping: "\(HistorySummary.LastWrite(Zxid(rawValue: 9), at: WallTime(milliseconds: 1_000)))")
        ) { advice(empty, copy(1, writes: 8), copy(1, writes: 9)) },
        Row(testDescription: "a voter does not describe its data", remedy: .compareCopies(with: 3)) {
            advice(empty, copy(1, writes: 8)) { $0.undescribed = 3 }
        },
        Row(testDescription: "it is empty between two histories", remedy: .readOtherLogs) {
            advice(empty, copy(1, writes: 8), copy(2, writes: 9))
        },
        Row(testDescription: "an unrelated history has a leader", remedy: .choose) {
            advice(copy(1, writes: 9), copy(2, writes: 1, time: 2_000), leads: true)
        },
        Row(testDescription: "an unrelated history has a later write", remedy: .choose) {
            advice(copy(1, writes: 9), copy(2, writes: 1, time: 2_000))
        },
        Row(testDescription: "an unrelated history has an earlier write", remedy: .choose) {
            advice(copy(1, writes: 9, time: 2_000), copy(2, writes: 1))
        },
        Row(testDescription: "it has no data of its unrelated history left", remedy: .join) {
            advice(copy(1, writes: 0), copy(2, writes: 1), leads: true)
        },
        Row(testDescription: "its history has been replaced", remedy: .join) {
            advice(copy(1, writes: 9), copy(2, writes: 10, replacing: 1), leads: true)
        },
        Row(testDescription: "its history has replaced the other", remedy: .keep) {
            advice(copy(2, writes: 10, replacing: 1), copy(1, writes: 9))
        },
        Row(testDescription: "an Apache member has another history", remedy: .chooseBeside(older: 3)) {
            advice(copy(1, writes: 9), copy(1, writes: 9), leads: true) { $0.older = 3 }
        },
    ]

    @Test("The remedy follows from the copies that answer, and never picks between unrelated ones", arguments: rows)
    func decision(_ row: Row) { #expect(row.advice().verdict?.remedy == row.remedy) }

    @Test(
        "The text of each remedy names its commands, and a choice does not end with one",
        arguments: [
            (.join, ["data give-up '.'"]), (.keep, ["data give-up'"]), (.giveUp(on: 2), ["data give-up' on server 2"]),
            (.choose, ["data recover' on the one", "data give-up '.'\". "]),
            (.chooseBeside(older: 3), ["stop server 3 and all others", "data give-up '.'\" on each"]),
            (.recover(on: nil, keeping: "x"), ["data recover '.'"]),
            (.recover(on: 2, keeping: "x"), ["data recover' on server 2"]),
            (.restoreOrBeginEmpty, ["observer", "data accept-loss '.'"]),
            (.restoreOrRecoverAlone(keeping: "x"), ["data recover '.'"]),
            (.listVoters(orElse: .continueAlone), ["data continue-alone '.'"]),
            (.cancel(.noVoter), ["data cancel '.'"]),
        ] as [(Remedy, [String])])
    func wording(_ remedy: Remedy, _ parts: [String]) {
        let text = remedy.text(for: StoredHistory())
        #expect(parts.filter { !text.contains($0) } == [], "\(text)")
    }
}
