import ConclaveConsensus
import ConclaveCore
import ConclaveStorage
import Testing

@testable import ConclaveReplica

struct AdviceAlarmTests {
    @Test("Postponing a healing server's advice restarts its full delay, and the advice then repeats every minute")
    func postponed() {
        let options = EnsembleOptions(myID: ServerID(rawValue: 1))
        var alarm = AdviceAlarm()
        alarm.awaitHealing(options, now: .start)
        let due = alarm.nextAlert
        alarm.awaitHealing(options, now: due)
        let later = due.advanced(byMilliseconds: due.milliseconds(since: .start))
        let alerts = [due, later].map { alarm.takeAlert(now: $0) }
        #expect(alerts == [false, true] && alarm.nextAlert.milliseconds(since: later) == 60_000)
    }
}
