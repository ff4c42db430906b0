import ConclaveConsensus
import ConclaveCore
import ConclaveStorage
import Testing

@testable import ConclaveReplica

struct HealingAlertTests {
    @Test("Postponing a healing server's alert about giving up data restarts the alert's full delay")
    func postponed() {
        let options = EnsembleOptions(myID: ServerID(rawValue: 1))
        var healing = Healing()
        healing.begin(options, .blank, now: .start)
        let due = healing.nextDeadline
        healing.postponeAlert(options, now: due)
        let later = due.advanced(byMilliseconds: due.milliseconds(since: .start))
        let alerts = [due, later].map { healing.tick(now: $0) != nil }
        #expect(alerts == [false, true])
    }
}
