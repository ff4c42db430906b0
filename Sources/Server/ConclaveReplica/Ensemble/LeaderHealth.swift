import ConclaveConsensus
import ConclaveCore
import ConclaveWire

/// Decides when a leader, or a server that has just been elected, steps down because its disk or its processor is slow.
///
/// There is one rule: the server has been stalled for its whole timeout, and a quorum of the other voters reports that
/// it does much better. Volumes and processors are often throttled on all servers at once. An election then gains
/// nothing, and its syncs could cost every client its locks.
///
/// The wait for the disk is counted in beats instead of being read from the clock, so that a pause of the whole process
/// is not blamed on the disk.
struct LeaderHealth: Sendable {
    /// A stall of the server's disk or processor.
    struct Slowdown: Sendable, CustomStringConvertible {
        enum Resource { case disk, processor }

        let resource: Resource
        /// When the stall was first seen. Peer reports requested earlier are ignored, because the peers may have slowed
        /// down since.
        let since: Instant
        let milliseconds: Int64

        var description: String {
            switch resource {
            case .disk: "disk stall: a write has waited \(milliseconds) ms for its sync"
            case .processor: "CPU starvation: it got hardly any processor time for \(milliseconds) ms"
            }
        }
    }

    /// Another disk must be this many times as fast. A failover under load waits for up to six syncs of the other
    /// servers, so stepping down never costs more than the stall has cost already.
    static let syncFactor: Int64 = 8
    /// Another server must wait for a processor for less than this share of its time.
    private static let healthyWaitPercent: Int64 = 33

    var processor = ProcessorShare()
    private(set) var lastBeat = Instant.start
    /// The disk write that recent beats have found pending, identified by its start time, and its stall so far.
    private var stall: (write: Instant, slowdown: Slowdown)?

    /// - Parameter write: the start time of the disk write that blocks the server; `nil` if there is none.
    /// - Returns: the stalls that have lasted at least since the previous beat.
    mutating func beat(milliseconds: Int64, write: Instant?, now: Instant) -> [Slowdown] {
        lastBeat = now
        let before = stall?.write == write ? stall?.slowdown : nil
        let waited = (before?.milliseconds ?? 0) + milliseconds
        stall = write.map { ($0, Slowdown(resource: .disk, since: before?.since ?? now, milliseconds: waited)) }
        return [before == nil ? nil : stall?.slowdown, processor.starvation].compactMap(\.self)
    }

    /// Whether a quorum of the other voters would do better.
    ///
    /// - Parameters:
    ///   - assumedSync: stands for the syncs of voters that report no delays, such as Apache's servers.
    ///   - limit: after a disk stall of this length, any voter that answers counts as better.
    static func othersDoBetter(
        than slowdown: Slowdown, _ elector: borrowing Elector, assumedSyncMilliseconds assumedSync: Int64,
        limitMilliseconds limit: Int64, now: Instant
    ) -> Bool {
        let monitor = elector.monitor
        // If an earlier leader has starved too, the load follows the leader wherever it runs.
        if slowdown.resource == .processor, monitor.hasAnyServerStarved(now: now) { return false }
        return elector.machine.othersFormQuorum { voter in
            let report = monitor.report(of: voter)
            if let report, report.askedAt < slowdown.since { return false }
            switch slowdown.resource {
            case .disk:
                let sync = report?.delays.syncMilliseconds ?? assumedSync
                return sync <= slowdown.milliseconds / syncFactor || slowdown.milliseconds >= limit
            case .processor: return report?.delays.processorWaitPercent ?? 100 < healthyWaitPercent
            }
        }
    }
}

/// Measures how much of its time a server's event loop waits for a processor.
///
/// It goes by the time for which the thread was ready but not running. Late heartbeats would also blame a leader that
/// has much work, and the next leader would have the same work.
struct ProcessorShare: Sendable {
    /// A leader that waits for a processor for this share of the time can send heartbeats and hardly anything else.
    private static let starvedWaitPercent: Int64 = 95

    /// A moving average over the last few samples.
    private(set) var waitPercent: Int64 = 0
    /// The start of the current unbroken series of starved samples; `nil` if the latest sample was not starved.
    private var starved: (start: Instant, firstSample: Instant)?
    private var last: (at: Instant, waitedMilliseconds: Int64)?

    /// Takes a sample if the period has passed.
    ///
    /// - Parameter measure: returns the total time for which the thread has waited for a processor.
    mutating func sample(everyMilliseconds period: Int64, now: Instant, _ measure: () -> Int64?) {
        guard period > 0, last.map({ now.milliseconds(since: $0.at) >= period }) ?? true, let waited = measure(),
            let before = exchange(&last, with: (now, waited))
        else { return }
        let percent = min(100, max(0, waited - before.waitedMilliseconds) * 100 / now.milliseconds(since: before.at))
        waitPercent = (waitPercent + percent) / 2
        starved = percent < Self.starvedWaitPercent ? nil : starved ?? (before.at, now)
    }

    /// The current CPU starvation, if any. A single sample counts as zero duration, because the whole machine may have
    /// paused.
    var starvation: LeaderHealth.Slowdown? {
        guard let starved, let end = last?.at else { return nil }
        let milliseconds = end == starved.firstSample ? 0 : end.milliseconds(since: starved.start)
        return .init(resource: .processor, since: starved.firstSample, milliseconds: milliseconds)
    }
}
