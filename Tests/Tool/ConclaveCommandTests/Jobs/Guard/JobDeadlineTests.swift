import ConclaveCommandKit
import ConclaveCore
import ConclaveSystem
import Testing

@Suite("The deadlines that stop a job before its session can expire")
struct JobDeadlineTests {
    private static let terminate: [JobMachine.Action] = [.signal(15), .signal(Signal.resume.rawValue)]

    private func at(_ milliseconds: Int64) -> Instant { Instant(milliseconds: milliseconds) }

    private func tell(_ machine: inout JobMachine, terminate: Int64, kill: Int64, now: Int64) {
        #expect(machine.told(.killAt(.init(at(kill))), now: at(now)) == [])
        #expect(machine.told(.terminateAt(.init(at(terminate))), now: at(now)) == [])
    }

    @Test(
        "A job's grace period is shortened so that SIGKILL comes by the end of the hold window plus the lock delay",
        arguments: [
            // Confirming servers, grace, lock delay, SIGTERM, SIGKILL.
            (true, 5_000, 0, 7_500, 9_500), (true, 2_001, 0, 7_500, 9_500), (true, 1_999, 0, 7_501, 9_500),
            (true, 0, 0, 9_500, 9_500), (false, 5_000, 0, 9_250, 9_500), (true, 5_000, 500, 8_000, 10_000),
            (true, 20_000, 30_000, 9_500, 39_500),
        ] as [(Bool, Int64, Int64, Int64, Int64)])
    func deadlines(confirms: Bool, grace: Int64, delay: Int64, terminate: Int64, kill: Int64) {
        let deadlines = JobDeadlines(
            windowEnd: at(9_500), sessionTimeout: .seconds(10), confirmsPings: confirms, grace: .milliseconds(grace),
            lockDelay: .milliseconds(delay))
        #expect(deadlines == JobDeadlines(terminateAt: at(terminate), killAt: at(kill)))
    }

    @Test("The guard sends SIGTERM and SIGKILL at their deadlines without any further message from the tool")
    func silent() {
        var machine = JobMachine(patienceMilliseconds: 3_000)
        tell(&machine, terminate: 7_500, kill: 9_500, now: 0)
        #expect(machine.deadline == at(7_500) && machine.tick(now: at(7_499)) == [])
        #expect(machine.tick(now: at(7_500)) == [.report(.overdue)] + Self.terminate)
        #expect(machine.deadline == at(9_500) && machine.tick(now: at(9_499)) == [])
        #expect(machine.tick(now: at(9_500)) == [.kill])
        #expect(machine.deadline == at(9_520) && machine.tick(now: at(9_520)) == [.scan])
    }

    @Test("Deadlines that are extended just before SIGTERM is due keep the job running")
    func postponed() {
        var machine = JobMachine(patienceMilliseconds: 3_000)
        tell(&machine, terminate: 7_500, kill: 9_500, now: 0)
        tell(&machine, terminate: 14_900, kill: 16_900, now: 7_499)
        #expect(machine.tick(now: at(9_500)) == [] && machine.deadline == at(14_900))
    }

    @Test("A job that is being stopped gets one SIGTERM, and its full grace period if the deadlines are extended")
    func answeredLate() {
        var machine = JobMachine(patienceMilliseconds: 3_000)
        tell(&machine, terminate: 7_500, kill: 9_500, now: 0)
        _ = machine.tick(now: at(7_500))
        #expect(machine.told(.stop(graceMilliseconds: 5_000), now: at(7_500)) == [])
        #expect(machine.deadline == at(9_500))
        tell(&machine, terminate: 15_500, kill: 17_500, now: 8_000)
        #expect(machine.deadline == at(12_500) && machine.tick(now: at(12_500)) == [.kill])
    }

    @Test(
        "The guard kills a job at the end of the hold window, even in the grace period of a stop or a dead tool",
        arguments: [false, true])
    func cutShort(isToolGone: Bool) {
        var machine = JobMachine(patienceMilliseconds: 3_000)
        tell(&machine, terminate: 7_500, kill: 9_500, now: 0)
        let actions =
            isToolGone
            ? machine.toolGone(now: at(7_000)) : machine.told(.stop(graceMilliseconds: 60_000), now: at(7_000))
        #expect(actions == Self.terminate)
        #expect(machine.deadline == at(9_500) && machine.tick(now: at(9_500)) == [.kill])
    }

    @Test("The guard neither signals nor reports as overdue a job that has already ended at its deadline")
    func over() {
        var machine = JobMachine(patienceMilliseconds: 3_000)
        tell(&machine, terminate: 7_500, kill: 9_500, now: 0)
        _ = machine.commandEnded(.exited(0), now: at(7_500))
        _ = machine.allExited()
        #expect(machine.tick(now: at(7_500)) == [])
    }

    @Test(
        "A deadline in a guard message is decoded correctly when the uptime in milliseconds overflows 32 bits",
        arguments: [1 << 31, 1 << 32, 1 << 40] as [Int64])
    func uptime(_ edge: Int64) {
        #expect(JobMessage.Time(at(edge + 5)).instant(near: at(edge - 5)) == at(edge + 5))
        #expect(JobMessage.Time(at(edge - 5)).instant(near: at(edge + 5)) == at(edge - 5))
    }
}
