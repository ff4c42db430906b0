import ConclaveCore

/// Classifies a group's members as alive, suspect or dead from successive polls. It performs no I/O.
///
/// A heartbeat writes the member's node, which increments its version. Silence is measured on the monitor's clock, from
/// the poll that saw the last heartbeat, so the clocks of different machines are never compared. Time during which the
/// monitor could not poll does not count as silence.
package struct FailureDetector: Sendable {
    private struct Record {
        var member: GroupMember
        /// When the member's current version was first seen, by the monitor's clock.
        var heard: Duration
        var condition: HeartbeatMonitor.Health.Condition
    }

    /// The maximum number of departed members to remember.
    package static var memoryLimit: Int { RecipeLimits.remembered.value }

    private let suspectAfter: Duration?
    private let deadAfter: Duration?
    private var records: [NodeName: Record] = [:]
    /// The departed members, in order of departure.
    private var gone: [NodeName] = []
    private var lastPoll: Duration?

    package init(suspectAfter: Duration?, deadAfter: Duration?) {
        self.suspectAfter = suspectAfter
        self.deadAfter = deadAfter
    }

    /// Records the result of one poll of the group.
    ///
    /// - Parameters:
    ///   - now: the current time on a monotonic clock.
    ///   - afterGap: whether the monitor has been disconnected since the previous poll.
    ///   - stalled: how long the servers delayed this poll.
    /// - Returns: the members whose condition has changed since the previous poll, sorted by name.
    package mutating func observe(
        _ members: [GroupMember], at now: Duration, afterGap: Bool = false, stalled: Duration = .zero
    ) -> [HeartbeatMonitor.Health] {
        let gap = afterGap ? now - (lastPoll ?? now) : stalled
        lastPoll = now
        var changed: [HeartbeatMonitor.Health] = []
        var present: Set<NodeName> = []
        for member in members {
            let name = NodeName(member.name)
            present.insert(name)
            guard var record = records[name] else {
                let record = Record(member: member, heard: now, condition: .alive)
                records[name] = record
                changed.append(health(of: record, at: now))
                continue
            }
            let before = record.condition
            let isHeard = record.member.incarnation != member.incarnation || record.member.version != member.version
            record.heard = isHeard ? now : record.heard + gap
            record.member = member
            record.condition = condition(after: now - record.heard)
            records[name] = record
            if before == .dead(.gone) { gone.removeAll { $0 == name } }
            if before != record.condition { changed.append(health(of: record, at: now)) }
        }
        let missing = records.filter { $0.value.condition != .dead(.gone) && !present.contains($0.key) }
        for (name, record) in missing.sorted(by: { $0.key < $1.key }) {
            var record = record
            record.condition = .dead(.gone)
            records[name] = record
            gone.append(name)
            changed.append(health(of: record, at: now))
        }
        while gone.count > Self.memoryLimit { records[gone.removeFirst()] = nil }
        return changed.sorted { NodeName($0.name) < NodeName($1.name) }
    }

    /// Returns the health of all current members and remembered departed members, sorted by name.
    package func allMembers(at now: Duration) -> [HeartbeatMonitor.Health] {
        records.sorted { $0.key < $1.key }.map { health(of: $0.value, at: now) }
    }

    private func condition(after silence: Duration) -> HeartbeatMonitor.Health.Condition {
        if let deadAfter, silence >= deadAfter { return .dead(.silent) }
        if let suspectAfter, silence >= suspectAfter { return .suspect }
        return .alive
    }

    private func health(of record: Record, at now: Duration) -> HeartbeatMonitor.Health {
        HeartbeatMonitor.Health(
            name: record.member.name, condition: record.condition,
            lastBeatMilliseconds: record.member.writtenMilliseconds, silence: max(.zero, now - record.heard),
            member: record.member)
    }
}
