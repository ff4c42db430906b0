import ConclaveCore
import ConclaveReplica
import ConclaveSimulator

/// Delays each report of storage by the syncs that its request has really made, in runs with ``SlowSyncs``.
struct SlowDisk: Sendable {
    private let syncs: SlowSyncs
    /// When the thread of the log, and the thread of background jobs, have done their work.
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
