import ConclaveCore

/// Keeps the books of a ``ProgressBoard``: reports in, a summary out. Pure arithmetic over what the nodes hold; times
/// are those that the leader wrote.
package struct ProgressLedger: Sendable {
    private struct Entry {
        var worker: GroupMember
        var report: ProgressReport
        var isLost = false
        /// The last reports as (milliseconds, units done), the oldest first.
        var samples: [(time: Int64, done: Int64)] = []
    }

    /// Over how many reports a rate is taken.
    package static let sampleLimit = 8
    /// How many lost workers are remembered.
    package static var lostLimit: Int { RecipeLimits.remembered.value }

    private var entries: [NodeName: Entry] = [:]
    private var invalid: Set<NodeName> = []
    /// The lost ones, the longest lost first.
    private var lost: [NodeName] = []

    package init() {}

    /// Takes the changes of the group of workers.
    package mutating func take(_ change: GroupChange) -> ProgressSummary {
        for member in change.left { leave(NodeName(member.name)) }
        for member in change.joined + change.changed { report(member) }
        while lost.count > Self.lostLimit { entries[lost.removeFirst()] = nil }
        return summary
    }

    private mutating func leave(_ name: NodeName) {
        invalid.remove(name)
        guard var entry = entries[name] else { return }
        guard entry.report.state == .running, !entry.isLost else {
            entries[name] = nil
            return
        }
        entry.isLost = true
        entries[name] = entry
        lost.append(name)
    }

    private mutating func report(_ member: GroupMember) {
        let name = NodeName(member.name)
        guard let report = try? ProgressReport(configurationBytes: member.payload) else {
            // Whoever it is, it is no worker that could be shown.
            entries[name] = nil
            lost.removeAll { $0 == name }
            invalid.insert(name)
            return
        }
        invalid.remove(name)
        var entry = entries[name] ?? Entry(worker: member, report: report)
        if entry.isLost {
            lost.removeAll { $0 == name }
            // The record that a finished worker leaves is made in place of its node: the same work.
            if report.state == .running { entry.samples = [] }
        }
        (entry.worker, entry.report, entry.isLost) = (member, report, false)
        if let last = entry.samples.last, last.time > member.writtenMilliseconds || last.done > report.done {
            entry.samples = []
        }
        entry.samples.append((member.writtenMilliseconds, report.done))
        if entry.samples.count > Self.sampleLimit { entry.samples.removeFirst() }
        entries[name] = entry
    }

    /// Everybody as they stand.
    package var summary: ProgressSummary {
        let tally = NodeName(ProgressRecords.tallyName)
        let workers = entries.filter { $0.key != tally }.map { _, entry in
            WorkerProgress(
                name: entry.worker.name, state: state(entry), report: entry.report, rate: rate(entry),
                startedMilliseconds: entry.worker.joinedMilliseconds,
                reportedMilliseconds: entry.worker.writtenMilliseconds)
        }
        return ProgressSummary(
            workers: workers.sorted { NodeName($0.name) < NodeName($1.name) }, invalid: invalid.count,
            removed: entries[tally]?.report)
    }

    private func state(_ entry: Entry) -> WorkerProgress.State {
        if entry.isLost { return .lost }
        return switch entry.report.state {
        case .running: .running
        case .finished: .finished
        case .failed: .failed
        }
    }

    private func rate(_ entry: Entry) -> Double? {
        guard let first = entry.samples.first, let last = entry.samples.last, last.time > first.time else { return nil }
        return (Double(last.done) - Double(first.done)) * 1000 / (Double(last.time) - Double(first.time))
    }
}
