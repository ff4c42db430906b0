import ConclaveCore

/// Aggregates the workers' reports on a ``ProgressBoard`` into a summary. It performs no I/O, and uses only the
/// timestamps that the leader gave the nodes.
package struct ProgressLedger: Sendable {
    private struct Entry {
        var worker: GroupMember
        var report: ProgressBoard.Report
        var isLost = false
        /// The last reports as (milliseconds, units done), the oldest first.
        var samples: [(time: Int64, done: Int64)] = []
    }

    /// The number of recent reports from which a worker's rate is computed.
    package static let sampleLimit = 8
    /// How many lost workers are remembered.
    package static var lostLimit: Int { RecipeLimits.remembered.value }

    private var entries: [NodeName: Entry] = [:]
    private var invalid: Set<NodeName> = []
    /// The lost workers, in the order in which they were lost.
    private var lost: [NodeName] = []

    package init() {}

    /// Applies a change of the group of workers, and returns the new summary.
    ///
    /// - Parameter onInvalid: receives the name of each changed node that holds no report, and the decoder's error.
    package mutating func take(
        _ change: Group.Change, onInvalid: (String, any Error) -> Void = { _, _ in }
    ) -> ProgressBoard.Summary {
        for member in change.left { leave(NodeName(member.name)) }
        for member in change.joined + change.changed { report(member, onInvalid) }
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

    private mutating func report(_ member: GroupMember, _ onInvalid: (String, any Error) -> Void) {
        let name = NodeName(member.name)
        let report: ProgressBoard.Report
        do {
            report = try ProgressBoard.Report(configurationBytes: member.payload)
        } catch {
            onInvalid(member.name, error)
            // The node does not hold a report, so count it as invalid instead of showing it as a worker.
            entries[name] = nil
            lost.removeAll { $0 == name }
            invalid.insert(name)
            return
        }
        invalid.remove(name)
        var entry = entries[name] ?? Entry(worker: member, report: report)
        if entry.isLost {
            lost.removeAll { $0 == name }
            // A restarted worker starts a new rate. A finished worker keeps its samples, because it only replaced its
            // node with a final record.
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

    /// The current state of all workers.
    package var summary: ProgressBoard.Summary {
        let tally = NodeName(ProgressRecords.tallyName)
        let workers = entries.filter { $0.key != tally }.map { _, entry in
            ProgressBoard.Entry(
                name: entry.worker.name, state: state(entry), report: entry.report, rate: rate(entry),
                startedMilliseconds: entry.worker.joinedMilliseconds,
                reportedMilliseconds: entry.worker.writtenMilliseconds)
        }
        return ProgressBoard.Summary(
            workers: workers.sorted { NodeName($0.name) < NodeName($1.name) }, invalid: invalid.count,
            removed: entries[tally]?.report)
    }

    private func state(_ entry: Entry) -> ProgressBoard.Entry.State {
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
