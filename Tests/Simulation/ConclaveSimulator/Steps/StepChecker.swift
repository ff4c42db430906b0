/// Judges a run by the steps of its servers alone.
package protocol StepChecker: Sendable {
    /// - Parameter server: the index of the server, from 0.
    mutating func take(_ step: ServerStep, of server: Int) throws(Rejection)

    /// Called when the run is over and the cluster has had enough time to recover from all faults.
    /// - Returns: the checker's counters.
    func conclude() throws(Rejection) -> [String: Int]
}

/// Why a step is not allowed.
package struct Rejection: Error, Equatable, Sendable {
    /// The name of the action or invariant.
    package let rule: String
    package let detail: String

    package init(_ rule: String, _ detail: String) {
        self.rule = rule
        self.detail = detail
    }
}

extension World {
    /// Passes a step to the checkers. The step is evaluated only if there are any checkers.
    @inline(__always)
    package mutating func tap(_ step: @autoclosure () -> ServerStep) {
        if !checkers.isEmpty { check(step()) }
    }

    private mutating func check(_ step: ServerStep) {
        guard !isMuted, violation == nil else { return }
        do { for index in checkers.indices { try checkers[index].take(step, of: current) } } catch {
            reject(error, process: current)
        }
    }

    fileprivate mutating func reject(_ rejection: Rejection, process: Int?) {
        let broken = Violation(rejection.rule, rejection.detail, process: process, time: time)
        violation = broken
        note("VIOLATION \(broken)")
    }
}

extension Simulation {
    mutating func concludeSteps() {
        for checker in world.checkers where world.violation == nil {
            do { tallies.merge(try checker.conclude()) { $0 + $1 } } catch { world.reject(error, process: nil) }
        }
    }
}
