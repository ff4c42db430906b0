import ConclaveClient
import ConclaveCore
import RecipeLayouts

/// Inspects and controls a schedule on behalf of operators and standby schedulers.
struct ScheduleAdmin: Sendable {
    let sessions: any SessionSource
    let path: String

    private var statePath: String { Schedule.statePath(path) }
    private var controlPath: String { Schedule.controlPath(path) }

    // MARK: Inspecting

    func status(listing limit: Int = Contenders.defaultListLimit) async throws(ZooKeeperError) -> Schedule.Status? {
        // Read the control node first, so that a manual run that starts between the two reads appears in at least one
        // of them.
        let (controlNode, stateNode) = try await sessions.ask { client throws(ZooKeeperError) in
            (try await client.dataIfPresent(at: controlPath), try await client.dataIfPresent(at: statePath))
        }
        guard let stateNode else { return nil }
        var state = try ScheduleState(stateNode, at: statePath)
        guard !state.timetable.isEmpty else { return nil }
        let control =
            if let controlNode { try ScheduleControl(controlNode, at: controlPath) } else { ScheduleControl() }
        let schedulers = try await Contenders(sessions, at: Schedule.schedulersPath(path)).list(limit: limit)
        if schedulers.isEmpty { state.end(.interrupted) }
        return Schedule.Status(
            state, control.settled(by: state), schedulers: schedulers, at: sessions.runtime.wallTime.milliseconds)
    }

    /// Waits until another scheduler is active and has written its timetable, and returns the status.
    func statusAsStandby() async throws(ZooKeeperError) -> Schedule.Status {
        try await Attempt.run(sessions, at: path, afterLoss: .restarts) { attempt throws(ZooKeeperError) in
            var isWatching = false
            while true {
                let status = try await attempt.repeating { () throws(ZooKeeperError) in
                    try await self.status(listing: 2)
                }
                if let status,
                    status.schedulers.count > 1
                        || status.schedulers.contains(where: { $0.session != attempt.client.sessionID })
                {
                    return status
                }
                try await attempt.repeating { () throws(ZooKeeperError) in
                    if isWatching { _ = try await attempt.wait() }
                    _ = try await attempt.watchExists(statePath)
                }
                isWatching = true
            }
        }
    }

    /// Returns the paths of the schedules at and below `path`.
    func search() async throws(ZooKeeperError) -> [String] {
        var (pending, found, count) = ([path], [NodeName](), 0)
        while !pending.isEmpty {
            let paths = Array(pending.suffix(RecipeLimits.readBatch.value))
            pending.removeLast(paths.count)
            let answers = try await sessions.ask { client throws(ZooKeeperError) in
                try await client.read(paths.map { .children($0) })
            }
            for (parent, answer) in zip(paths, answers) {
                if case .failed(let error) = answer, parent == path, error.code != .noNode { throw error }
                guard case .children(let names) = answer else { continue }
                if names.contains(ScheduleChild.state.rawValue), try await isSchedule(parent, children: names) {
                    found.append(NodeName(parent))
                }
                pending += names.map { NodePath.text(of: $0, below: parent) }
                count += names.count
            }
            guard count <= RecipeLimits.searchedNodes.value else {
                throw ZooKeeperError(
                    .quotaExceeded, path: path,
                    message: "more than \(RecipeLimits.searchedNodes.value) nodes would have to be searched")
            }
        }
        return found.sorted().map(\.text)
    }

    /// Returns whether a node is a schedule. A node with a corrupt state counts if it also has a `schedulers` child.
    private func isSchedule(_ path: String, children: [String]) async throws(ZooKeeperError) -> Bool {
        let nodes = try await sessions.ask { client throws(ZooKeeperError) in
            try await client.dataOfMany([Schedule.statePath(path)])
        }
        guard case let node?? = nodes.first, !node.bytes.isEmpty else { return false }
        // The error is thrown when the schedule's status is read.
        return (try? ScheduleState(node, at: path)).map { !$0.timetable.isEmpty }
            ?? children.contains(ScheduleChild.schedulers.rawValue)
    }

    // MARK: Operating

    func pause() async throws(ZooKeeperError) {
        try await change { control throws(ZooKeeperError) in try control.pause() }
    }

    func resume() async throws(ZooKeeperError) { try await change { $0.resume() } }

    func requestRun() async throws(ZooKeeperError) {
        var before: Int?
        try await change { control in
            // On a retry, do not request again if the count has grown. The new request is either this call's, whose
            // reply was lost, or another that serves equally well.
            before = before ?? control.requests
            if before == control.requests { control.requestRun() }
        }
    }

    private func change(_ body: (inout ScheduleControl) throws(ZooKeeperError) -> Void) async throws(ZooKeeperError) {
        var backoff = ConflictBackoff(on: sessions.runtime)
        for round in 1... {
            do {
                return try await sessions.ask { client throws(ZooKeeperError) in
                    try await client.sync(path)
                    let node = try await client.data(at: controlPath)
                    let before = try ScheduleControl(node, at: controlPath)
                    var control = before
                    try body(&control)
                    guard control != before else { return }
                    backoff.willWrite(with: client)
                    try await client.setData(at: controlPath, to: control.bytes, version: node.stat.version)
                }
            } catch {
                if error.code == .noNode {
                    throw ZooKeeperError(.noNode, path: path, message: "no scheduler has run a schedule at this path")
                }
                guard error.code == .badVersion, round < RecipeLimits.attempts.value else { throw error }
                await backoff.conflicted()
            }
        }
    }
}
