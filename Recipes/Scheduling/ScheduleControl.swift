import ConclaveClient
import ConclaveCore

/// What operators have asked of a schedule, and its scheduler has not dealt with: pauses, and a run out of turn.
///
/// It has a node of its own, because the version of the state fences the present run, and earlier releases drop keys that they do
/// not know. Times are milliseconds since 1970 by the ensemble's clock.
package struct ScheduleControl: Equatable, NodeRecord {
    struct Pause: Equatable, Codable {
        var from: Int64
        /// `nil` while it lasts.
        var until: Int64?
    }

    /// Stands for the time of the write that stores it, which only its answer tells.
    private static let timeOfWrite: Int64 = -1

    /// In order.
    private var pauses: [Pause] = []
    /// How many runs were asked for so far.
    package private(set) var requests = 0
    /// When the last of them was asked for; `nil` once it is on record.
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

    /// Fills in the time that the last writer could not know.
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

    /// Asks for a run. One that has not begun yet stands for this one too.
    package mutating func requestRun() {
        guard requested == nil else { return }
        requests += 1
        requested = Self.timeOfWrite
    }

    // MARK: The scheduler

    /// When the present pause began.
    package var pausedSince: Int64? { pauses.last.flatMap { $0.until == nil ? $0.from : nil } }

    /// When the last pause ended, while times from before that are owed.
    var resumed: Int64? { pauses.last?.until }

    /// The last moment of the pause in which a time lies; `nil` if it lies in none.
    func endOfPause(around time: Int64) -> Int64? {
        pauses.first { $0.from <= time && time < $0.until ?? .max }.map { ($0.until ?? .max) - 1 }
    }

    /// The last moment before the next pause.
    func lastMoment(beforePauseAfter time: Int64) -> Int64 {
        (pauses.map(\.from).filter { $0 > time }.min() ?? .max) - 1
    }

    /// Without what is on record in a state.
    package func settled(by state: ScheduleState) -> ScheduleControl {
        var rest = self
        if state.runs.contains(where: { $0.request == requests && $0.dueMilliseconds == requested }) {
            rest.requested = nil
        }
        rest.pauses.removeAll { $0.until.map { $0 <= state.next ?? .max } ?? false }
        return rest
    }
}
