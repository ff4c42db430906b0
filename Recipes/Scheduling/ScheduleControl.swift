import ConclaveClient
import ConclaveCore

/// The pauses and manual runs that operators have requested and the scheduler has not finished handling.
///
/// They are stored apart from the schedule's state, because the state node's version fences the current run, and
/// because a scheduler drops the JSON keys that it does not know when it rewrites the state. Times are milliseconds
/// since 1970 by the ensemble's clock.
package struct ScheduleControl: Equatable, NodeRecord {
    struct Pause: Equatable, Codable {
        var from: Int64
        /// When the pause ended; `nil` while it lasts.
        var until: Int64?
    }

    /// A placeholder for the ensemble's time of the write, which the writer cannot know in advance. Readers substitute
    /// the node's `mtime`.
    private static let timeOfWrite: Int64 = -1

    /// The pauses, oldest first.
    private var pauses: [Pause] = []
    /// How many manual runs have been requested so far.
    package private(set) var requests = 0
    /// When the pending manual run was requested; `nil` once the schedule's state has a record of that run.
    package private(set) var requested: Int64?

    package init() {}

    init(_ node: NodeData, at path: String) throws(ZooKeeperError) {
        self = node.bytes.isEmpty ? Self() : try Self(node.bytes, at: path, of: "a schedule")
        written(at: node.stat.mtime)
    }

    var isSound: Bool {
        let times: [Int64] = pauses.map(\.from) + pauses.compactMap(\.until) + [requested ?? 0]
        return times.allSatisfy { $0 == Self.timeOfWrite || Timetable.times.contains($0) }
            && (0..<Int.max).contains(requests)
    }

    /// Replaces every `timeOfWrite` placeholder with the time at which the node was written.
    package mutating func written(at time: Int64) {
        if requested == Self.timeOfWrite { requested = time }
        for index in pauses.indices {
            if pauses[index].from == Self.timeOfWrite { pauses[index].from = time }
            if pauses[index].until == Self.timeOfWrite { pauses[index].until = time }
        }
    }

    // MARK: Operators

    package mutating func pause() throws(ZooKeeperError) {
        guard pausedSince == nil else { return }
        guard pauses.count < RecipeLimits.pauses.value else {
            throw ZooKeeperError(.quotaExceeded, message: "no scheduler has dealt with the last \(pauses.count) pauses")
        }
        pauses.append(Pause(from: Self.timeOfWrite))
    }

    package mutating func resume() {
        if pausedSince != nil { pauses[pauses.count - 1].until = Self.timeOfWrite }
    }

    /// Requests a manual run, unless an earlier request is still pending.
    package mutating func requestRun() {
        guard requested == nil else { return }
        requests += 1
        requested = Self.timeOfWrite
    }

    // MARK: The scheduler

    /// When the current pause began; `nil` if the schedule is not paused.
    package var pausedSince: Int64? { pauses.last.flatMap { $0.until == nil ? $0.from : nil } }

    /// When the last pause ended. It is known only while due times from before that end remain unhandled.
    var resumed: Int64? { pauses.last?.until }

    /// Returns the last millisecond of the pause that contains `time`; `nil` if no pause contains it.
    func endOfPause(around time: Int64) -> Int64? {
        pauses.first { $0.from <= time && time < $0.until ?? .max }.map { ($0.until ?? .max) - 1 }
    }

    /// Returns the last millisecond before the first pause that starts after `time`.
    func lastMoment(beforePauseAfter time: Int64) -> Int64 {
        (pauses.map(\.from).filter { $0 > time }.min() ?? .max) - 1
    }

    /// Returns a copy without the manual run and the pauses that `state` has already handled.
    package func settled(by state: ScheduleState) -> ScheduleControl {
        var rest = self
        if state.runs.contains(where: { $0.request == requests && $0.dueMilliseconds == requested }) {
            rest.requested = nil
        }
        rest.pauses.removeAll { $0.until.map { $0 <= state.next ?? .max } ?? false }
        return rest
    }
}
