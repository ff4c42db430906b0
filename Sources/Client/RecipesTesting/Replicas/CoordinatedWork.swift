import ConclaveClient
import ConclaveCore

/// What the replicas of a run hold and await, as their clients' instruments have reported it.
struct CoordinatedWork {
    private struct Activity: Hashable {
        let replica: Int
        let step: RecipeStep
        /// For a wait, the closure in which it happens.
        var outer: RecipeStep?
    }

    private var waits: [Int: Activity] = [:]
    private var nextWait = 0
    private var grants: [(token: UInt64?, holder: Activity)] = []
    /// Replicas that have lost their leadership, and whose election has had no leader since.
    private var deposed: [Activity] = []
    /// The token of each election's newest term.
    private var lastTerms: [String: UInt64] = [:]
    private var ended: Set<Int> = []
    /// The closures that are running, and how often each is.
    private var running: [Activity: Int] = [:]
    /// The paths at which a closure has begun, has reached a pause point, and has returned by itself.
    private var (entered, worked, finished) = (Set<String>(), Set<String>(), Set<String>())
    /// How many closures have begun.
    private(set) var closures = 0

    var hasBegun: Bool { !worked.isEmpty }

    // MARK: Events

    /// Returns the number with which ``waitEnded(_:)`` must be called.
    mutating func waitBegan(_ step: RecipeStep, within outer: RecipeStep?, by replica: Int) -> Int {
        nextWait += 1
        if !ended.contains(replica) { waits[nextWait] = Activity(replica: replica, step: step, outer: outer) }
        return nextWait
    }

    mutating func waitEnded(_ number: Int) { waits[number] = nil }

    mutating func closureBegan(_ step: RecipeStep, by replica: Int) {
        running[Activity(replica: replica, step: step), default: 0] += 1
        entered.insert(step.path)
        closures += 1
    }

    /// - Parameter isFinished: whether the closure has returned without an error or a cancellation.
    mutating func closureEnded(_ step: RecipeStep, by replica: Int, isFinished: Bool) {
        let closure = Activity(replica: replica, step: step)
        running[closure] = running[closure].flatMap { $0 > 1 ? $0 - 1 : nil }
        if isFinished { finished.insert(step.path) }
    }

    mutating func happened(_ event: RecipeEvent, at replica: Int) {
        guard [.granted, .released, .lost].contains(event.kind), !ended.contains(replica) else { return }
        let holder = Activity(replica: replica, step: RecipeStep(.hold, of: event.recipe, at: event.path))
        if event.kind == .granted {
            if event.label == .election { lastTerms[event.path] = event.token }
            deposed.removeAll { $0.step == holder.step }
            return grants.append((event.token, holder))
        }
        let index = grants.firstIndex {
            $0.token == event.token && $0.holder.replica == replica && $0.holder.step == holder.step
        }
        guard let index else { return }
        grants.remove(at: index)
        // A frozen leader learns of its loss only after its successor has been elected, and perhaps has finished.
        if event.kind == .lost, let term = lastTerms[event.path], event.token == term { deposed.append(holder) }
    }

    /// Forgets a replica that has crashed or exited.
    mutating func end(_ replica: Int) {
        ended.insert(replica)
        waits = waits.filter { $0.value.replica != replica }
        grants.removeAll { $0.holder.replica == replica }
        deposed.removeAll { $0.replica == replica }
    }

    /// Notes a pause point, and returns the recipe that it belongs to.
    ///
    /// That is the closure in which its task began, while that closure runs, or else a grant that its replica has
    /// acquired without a closure. A replica keeps a worker number, or the duty for a schedule or an agreement, beside
    /// all its work, so those do not count.
    mutating func reached(in closure: RecipeStep?, by replica: Int) -> RecipeStep? {
        let step =
            closure.flatMap { running[Activity(replica: replica, step: $0)] == nil ? nil : $0 }
            ?? grants.lazy.map(\.holder).last {
                $0.replica == replica && !entered.contains($0.step.path)
                    && ![.workerNumber, .schedule, .agreement].contains($0.step.label)
            }?.step
        if let step { worked.insert(step.path) }
        return step
    }

    // MARK: Conclusions

    /// Whether coordinated work is still to come, so that the service has stalled if it does not.
    var isExpected: Bool {
        !deposed.isEmpty || closures == 0 && !idleSchedules.isEmpty || waits.values.contains { !isStandingBy($0.step) }
    }

    /// Whether a wait is for a holder that may rightly keep its hold without reaching a pause point: a leader, the
    /// holder of a lock that nobody has ever given up by choice, or a holder whose closure has no pause point. A holder
    /// that itself waits for another recipe is none of these.
    private func isStandingBy(_ wait: RecipeStep) -> Bool {
        grants.contains { $0.holder.step.path == wait.path }
            && (wait.label == .election || !finished.contains(wait.path) || !worked.contains(wait.path))
            && !waits.values.contains { $0.outer?.path == wait.path }
    }

    /// The paths of the running schedules that have not run a job.
    var idleSchedules: [String] {
        let schedulers = grants.map(\.holder.step).filter { $0.label == .schedule }
        return Set(schedulers.map { String($0.path.prefix(upTo: $0.path.lastIndex(of: "/") ?? $0.path.endIndex)) })
            .subtracting(entered).sorted()
    }

    /// One line for each replica that holds or awaits something.
    var lines: [String] {
        let facts =
            grants.map { ($0.holder.replica, "holds " + $0.holder.step.subject) }
            + waits.sorted { $0.key < $1.key }.map { ($0.value.replica, "waits for " + $0.value.step.subject) }
            + deposed.map { ($0.replica, "has lost \($0.step.subject), which has had no leader since") }
        return Dictionary(grouping: facts, by: \.0).sorted { $0.key < $1.key }.map { replica, facts in
            var seen: Set<String> = []
            let texts = facts.map(\.1).filter { seen.insert($0).inserted }
            let rest = texts.count > 10 ? ", and \(texts.count - 10) more" : ""
            return "replica \(replica) " + texts.prefix(10).joined(separator: ", and ") + rest
        }
    }
}

extension RecipeStep {
    /// The recipe and its path, as part of a sentence.
    var subject: String { "the \(recipe) at \(path)".visible() }
}
