import ConclaveCore
import ConclaveReplica
import ConclaveSimulator

/// Delays each storage report by the time of the syncs that its request has actually made, in runs with ``SlowSyncs``.
struct SlowDisk: Sendable {
    private let syncs: SlowSyncs
    /// The times until which the log thread and the background thread are busy.
    private var busyUntil = [Instant.start, .start]
    /// Sorted by time.
    private var reports: [(due: Instant, report: StorageReport)] = []

    init(_ syncs: SlowSyncs) { self.syncs = syncs }

    var nextDeadline: Instant { reports.first?.due ?? .distantFuture }

    mutating func delay(
        _ report: StorageReport?, syncs count: Int, isBackground: Bool, logEndsAt last: Zxid, _ world: inout World
    ) {
        let isSlow = last >= syncs.onset && world.time < world.options.safetyMilliseconds * 1_000_000
        var due = max(world.now, busyUntil[isBackground ? 1 : 0])
        for _ in 0..<count where isSlow { due = due.advanced(byMilliseconds: world.random.between(syncs.milliseconds)) }
        busyUntil[isBackground ? 1 : 0] = due
        if let report { reports.insert((due, report), at: reports.count { $0.due <= due }) }
    }

    mutating func takeReport(now: Instant) -> StorageReport? {
        now >= nextDeadline ? reports.removeFirst().report : nil
    }
}
