import ConclaveCore
import ConclaveReplica
import ConclaveSimulator
import ConclaveTree

/// Checks that sessions do not end late. The invariant `SessionHold` checks that they do not end early.
extension ReplicaServer {
    static let endsOnTime = "a silent session ends at most 100 ms after its timeout"

    /// Fails the run if, after a tick, a session is overdue, has more time left than any activity could have given it,
    /// or would end while the server sleeps. A pending login gives a session one more tick.
    mutating func checkSessionDeadlines(_ world: inout World) {
        guard let expiry = replica?.inPlace({ $0.sessionExpiry }), expiry.count > 0,
            let wakeUp = replica?.inPlace({ $0.nextDeadline })
        else { return }
        for session in expiry.sessions {
            guard let end = expiry.end(of: session), let timeout = expiry.timeoutMilliseconds(of: session) else {
                continue
            }
            let left = end.milliseconds(since: world.now)
            let login = expiry.awaitsLogin(session) ? cluster.timing.tickMilliseconds : 0
            if end <= world.now || left > timeout + login + 100 {
                world.fail(Self.endsOnTime, "session \(session) has \(left) ms left of a timeout of \(timeout) ms")
            } else if wakeUp > end {
                world.fail(Self.endsOnTime, "the server sleeps past the end of session \(session)")
            }
        }
    }
}
