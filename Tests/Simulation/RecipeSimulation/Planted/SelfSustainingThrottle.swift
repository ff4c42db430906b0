import ConclaveClient
import ConclaveCore
import ConclaveSystem

/// A planted bug: the admission limit of release 3fe1dd86, which stands in front of a client's calls.
///
/// It takes the time behind another holder for overload, so its limit stays near one. The calls that it holds back
/// then give up, which prolongs the overload. Only the thread that runs the simulation uses this class.
final class SelfSustainingThrottle: @unchecked Sendable {
    private let runtime: any ClientRuntime
    /// The held-back calls, each with the time at which it has used a quarter of its timeout.
    private var waiting: [(staleAt: Instant, turn: OneShot<Bool>)] = []
    private var (activeCount, limit) = (0, 1)
    private var giveUps = (until: Instant.start, count: 0)
    private var overloadEnd = Instant.start
    private var fastest: Duration?

    init(on runtime: any ClientRuntime) { self.runtime = runtime }

    /// Runs `call` with the rest of the timeout once it is admitted, and returns whether it has succeeded.
    func run(timeout: Duration, _ call: (Duration) async -> Bool) async -> Bool {
        let (deadline, turn) = (runtime.now.advanced(by: timeout), OneShot<Bool>())
        waiting.append((runtime.now.advanced(by: timeout / 4), turn))
        admit()
        defer { admit() }
        let alarm = runtime.alarm(at: deadline) { [self] in
            waiting.removeAll { $0.turn === turn }
            turn.fire(false)
        }
        defer { alarm.cancel() }
        if await turn.outcome() {
            let admission = runtime.now
            let hasSucceeded = await call(max(.milliseconds(1), deadline.duration(since: admission)))
            activeCount -= 1
            if hasSucceeded {
                succeeded(after: runtime.now.duration(since: admission), of: timeout)
                return true
            }
            limit = max(1, limit / 2)
        }
        gaveUp()
        return false
    }

    private var isOverloaded: Bool { runtime.now < overloadEnd }

    private func admit() {
        while !waiting.isEmpty, activeCount < limit || !isOverloaded {
            let index = isOverloaded ? waiting.firstIndex { $0.staleAt >= runtime.now } ?? waiting.count - 1 : 0
            activeCount += 1
            waiting.remove(at: index).turn.fire(true)
        }
    }

    private func succeeded(after duration: Duration, of timeout: Duration) {
        guard isOverloaded else { return }
        let floor = min(duration, fastest ?? duration)
        fastest = floor
        if duration - floor > (timeout - floor) / 8 {
            limit = max(1, limit - 1)
        } else if !waiting.isEmpty, duration - floor <= (timeout - floor) / 16 {
            limit += 1
        }
    }

    private func gaveUp() {
        let soon = runtime.now.advanced(by: .seconds(1))
        giveUps = runtime.now < giveUps.until ? (giveUps.until, giveUps.count + 1) : (soon, 1)
        guard giveUps.count >= 8 else { return }
        if !isOverloaded { (limit, fastest) = (max(1, activeCount / 2), nil) }
        overloadEnd = soon
    }
}
