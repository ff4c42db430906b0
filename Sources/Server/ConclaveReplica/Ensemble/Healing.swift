import ConclaveConsensus
import ConclaveCore
import ConclaveStorage
import ConclaveTree
import ConclaveWire

/// How far a server is with getting back what it has lost: from a leader if the others have one, else entry by entry from anybody.
/// If neither helps, it logs an error for the operator.
struct Healing: Sendable {
    /// What is to be done at the ``nextDeadline``.
    enum Duty {
        case alert(String)
        case ask(for: [Zxid])
        /// All entries are here.
        case repair(StorageStep)
    }

    static let alertGapMilliseconds: Int64 = 60_000
    /// Others read whole logs for a question. If there is a leader, it is found before the first.
    private static let firstGapMilliseconds: Int64 = 500
    private static let longestGapMilliseconds: Int64 = 16_000

    private(set) var soundness = Soundness.whole
    /// The command that gives up what is lost.
    private let lastResort: String
    /// What others may have entries for; none once that has been tried.
    private var holes: [LogHole] = []
    private var entries: [Zxid: [UInt8]] = [:]
    private var nextQuestion = Instant.distantFuture
    private var questionGap = firstGapMilliseconds
    private var nextAlert = Instant.distantFuture

    init(lastResort: String = "") { self.lastResort = lastResort }

    var nextDeadline: Instant { min(nextQuestion, nextAlert) }
    var entryCount: Int { entries.count }
    private var missing: [Zxid] { holes.flatMap(\.zxids).filter { entries[$0] == nil } }

    mutating func become(_ soundness: Soundness) {
        (self.soundness, holes, entries, nextQuestion) = (soundness, [], [:], .distantFuture)
    }

    /// Begins to wait for the others. The alert comes after the longest wait for a voter that is down.
    mutating func begin(_ options: EnsembleOptions, now: Instant) {
        postponeAlert(options, now: now)
        guard case .damaged(_, let holes) = soundness, !holes.isEmpty else { return }
        (self.holes, nextQuestion) = (holes, now.advanced(byMilliseconds: questionGap))
    }

    /// The alert offers to give data up, so only the time since the last leader may count.
    mutating func postponeAlert(_ options: EnsembleOptions, now: Instant) {
        nextAlert = now.advanced(byMilliseconds: options.initMilliseconds)
            .advanced(byMilliseconds: options.initMilliseconds / 10).advanced(byMilliseconds: options.syncMilliseconds)
    }

    mutating func tick(now: Instant) -> Duty? {
        if now >= nextAlert {
            nextAlert = now.advanced(byMilliseconds: Self.alertGapMilliseconds)
            return .alert(
                "cannot recover its data: the other servers have no quorum without it. Start those that are down. If their data are "
                    + "gone too, acknowledged writes may be lost. To go on without those, stop the server, run this and start it: "
                    + lastResort)
        }
        guard now >= nextQuestion else { return nil }
        nextQuestion = now.advanced(byMilliseconds: questionGap)
        questionGap = min(2 * questionGap, Self.longestGapMilliseconds)
        let wanted = Array(missing.prefix(RepairMessage.countLimit))
        return wanted.isEmpty ? .repair(.fillHoles(holes, entries)) : .ask(for: wanted)
    }

    /// Takes what is missing, and no more bytes than the holes have.
    mutating func received(_ found: [RepairMessage.Entry], now: Instant) {
        var missing = Set(missing)
        var room = holes.reduce(0) { $0 + $1.byteCount } - entries.values.reduce(0) { $0 + $1.count }
        for entry in found where entry.bytes.count <= room && missing.remove(entry.zxid) != nil {
            entries[entry.zxid] = entry.bytes
            room -= entry.bytes.count
            (nextQuestion, questionGap) = (now, Self.firstGapMilliseconds)
        }
    }
}
