import ConclaveCommandKit
import ConclaveCore
import ConclaveServer
import ConclaveSystem
import Testing

/// Conversations with the machine behind `conclave quorum`.
@Suite("The state machine of conclave quorum")
struct QuorumMachineTests {
    private func plan(_ servers: Int = 3, _ observers: Int = 0, base: Int = 2181, in directory: String = "/d")
        -> QuorumPlan
    {
        QuorumPlan(servers: servers, observers: observers, basePort: base, directory: directory) { _, number, _ in
            number
        }
    }

    private func at(_ milliseconds: Int64) -> Instant { Instant(milliseconds: milliseconds) }

    private func ready(_ id: Int) -> ServerReport { .ready(address: "127.0.0.1:\(2180 + id)") }

    /// A quorum whose servers all serve, as processes 101 and on.
    private func running(_ servers: Int = 3, _ observers: Int = 0, restarts: Bool = false) -> QuorumMachine {
        var machine = QuorumMachine(plan(servers, observers), restarts: restarts)
        for id in 1...servers + observers { machine.started(id, process: Int32(100 + id), now: at(0)) }
        machine.reported(servers, .event(ServerEvent(.info, "", .leading)))
        for id in 1...servers + observers { machine.reported(id, ready(id)) }
        _ = machine.takeActions()
        return machine
    }

    private let killed = ExitStatus.signalled(.kill)
    private let ended = ExitStatus.exited(code: 0)

    @Test(
        "A server report is encoded as one line and parsed back, and other output is not taken for a report",
        arguments: ["", " a  b ", "x\n@ready y"])
    func lines(message: String) {
        for report in [ready(1), .event(ServerEvent(.warning, message, .healing))] {
            #expect(ServerReport(line: report.line) == report && !report.line.contains("\n"))
            #expect(ServerReport(line: "info: " + report.line) == nil)
        }
        #expect(ServerReport(line: "@event leading loud " + message) == nil)
    }

    // MARK: Starting

    @Test("A server's data damage is shown as a warning, and a start that cannot heal fails with the server's advice")
    func damage() {
        let call = ServerReport.event(ServerEvent(.error, "cannot get its data: run this", .cannotHeal))
        var machine = QuorumMachine(plan(2), restarts: false)
        for id in 1...2 { machine.started(id, process: Int32(100 + id), now: at(0)) }
        machine.reported(2, .event(ServerEvent(.warning, "has found damage: log.1", .healing)))
        #expect(machine.takeActions().last == .warn("server 2 has found damage: log.1"))
        machine.reported(2, call)
        for id in 1...2 { machine.ended(id, ended, lastLines: [], now: at(1)) }
        #expect(machine.takeActions().last == .finish(failure: "server 2 cannot get its data: run this"))

        machine = running()
        machine.reported(1, call)
        #expect(machine.takeActions() == [.warn("server 1 cannot get its data: run this")])
    }

    @Test("All servers are started, and the ensemble is announced once, when the last of them serves")
    func start() {
        var machine = QuorumMachine(plan(2, 1), restarts: false)
        #expect(machine.takeActions() == [.start(1), .start(2), .start(3)])
        for id in 1...3 { machine.started(id, process: Int32(100 + id), now: at(0)) }
        #expect(machine.progress == "0 of 3 servers serve")
        machine.reported(2, .event(ServerEvent(.info, "", .leading)))
        machine.reported(2, ready(2))
        machine.reported(1, .event(ServerEvent(.info, "server 2 leads epoch 1", .following)))
        machine.reported(1, .event(ServerEvent(.info, "has no data", .healing)))
        #expect(
            machine.takeActions() == [
                .tell("server 2 leads"), .tell("server 2 serves on 127.0.0.1:2182 (process 102)"),
            ])
        #expect(machine.progress == "1 of 3 servers serve" && machine.leader == 2)
        machine.reported(3, ready(3))
        machine.reported(1, ready(1))
        #expect(
            machine.takeActions() == [
                .tell("server 3, an observer, serves on 127.0.0.1:2183 (process 103)"),
                .tell("server 1 serves on 127.0.0.1:2181 (process 101)"), .announce,
            ])
        #expect(machine.progress == nil && machine.phase == .running)
        machine.reported(1, ready(1))
        #expect(!machine.takeActions().contains(.announce))
    }

    @Test("A server that exits during startup has its last lines shown, and the other servers are stopped")
    func failedStart() {
        var machine = QuorumMachine(plan(2), restarts: true)
        _ = machine.takeActions()
        for id in 1...2 { machine.started(id, process: Int32(100 + id), now: at(0)) }
        machine.reported(1, ready(1))
        _ = machine.takeActions()
        machine.ended(2, .exited(code: 1), lastLines: ["conclave server: no"], now: at(5))
        #expect(
            machine.takeActions() == [
                .warn("  conclave server: no"), .signal(1, .terminate), .limitGrace(stage: 2, milliseconds: 10_000),
            ])
        machine.ended(1, ended, lastLines: [], now: at(6))
        #expect(machine.takeActions() == [.finish(failure: "server 2 ended with status 1 before it served")])
    }

    @Test("The quorum stops with a failure if a server process cannot be spawned")
    func noProcess() {
        var machine = QuorumMachine(plan(2), restarts: true)
        machine.startFailed(1, "no memory")
        #expect(machine.phase == .stopping)
        #expect(machine.takeActions().last == .finish(failure: "server 1: no memory"))
    }

    // MARK: Deaths

    @Test("Each server exit is reported, with one hint about --restart and a warning when the majority is lost")
    func deaths() {
        var machine = running()
        machine.ended(3, killed, lastLines: [], now: at(60_000))
        #expect(
            machine.takeActions() == [
                .warn("server 3 (process 103) was ended by SIGKILL; with --restart it would be started again")
            ])
        #expect(machine.leader == nil)
        machine.ended(2, .exited(code: 7), lastLines: [], now: at(60_000))
        #expect(
            machine.takeActions() == [
                .warn("server 2 (process 102) ended with status 7; 1 of 3 voting servers are too few to serve")
            ])
        machine.ended(1, killed, lastLines: [], now: at(60_000))
        #expect(machine.takeActions().last == .finish(failure: "no server is left"))
    }

    @Test("With --restart, a server restarts with growing backoff after early exits, and stays down after five of them")
    func restarts() {
        var machine = running(restarts: true)
        machine.ended(2, killed, lastLines: [], now: at(10_000))
        #expect(
            machine.takeActions() == [
                .warn("server 2 (process 102) was ended by SIGKILL"), .tell("restarting server 2"),
                .startLater(2, milliseconds: 0),
            ])
        machine.delayPassed(2)
        machine.delayPassed(2)
        #expect(machine.takeActions() == [.start(2)])
        for delay in [500, 1000, 2000, 4000] as [Int64] {
            machine.started(2, process: 200, now: at(20_000))
            machine.ended(2, killed, lastLines: [], now: at(29_999))
            #expect(machine.takeActions().last == .startLater(2, milliseconds: delay))
            machine.delayPassed(2)
            #expect(machine.takeActions() == [.start(2)])
        }
        machine.started(2, process: 200, now: at(30_000))
        machine.ended(2, killed, lastLines: [], now: at(39_999))
        #expect(
            machine.takeActions().last
                == .warn("server 2 has ended 5 times soon after its start: it stays down"))
        #expect(machine.phase == .running)
    }

    @Test("With --restart, the quorum keeps running when all servers die at once")
    func everybody() {
        var machine = running(restarts: true)
        for id in 1...3 { machine.ended(id, killed, lastLines: [], now: at(60_000)) }
        #expect(machine.phase == .running && machine.takeActions().contains(.startLater(3, milliseconds: 0)))
    }

    // MARK: Stopping

    @Test("An interrupt stops the observers first, then the followers, and then the leader")
    func order() {
        var machine = running(3, 1)
        machine.interrupted()
        #expect(
            machine.takeActions() == [.signal(4, .terminate), .limitGrace(stage: 1, milliseconds: 10_000)])
        machine.ended(4, ended, lastLines: [], now: at(1))
        #expect(
            machine.takeActions() == [
                .signal(1, .terminate), .signal(2, .terminate), .limitGrace(stage: 2, milliseconds: 10_000),
            ])
        machine.ended(1, ended, lastLines: [], now: at(1))
        machine.reported(2, ready(2))
        #expect(machine.takeActions() == [])
        machine.ended(2, ended, lastLines: [], now: at(1))
        #expect(
            machine.takeActions() == [.signal(3, .terminate), .limitGrace(stage: 3, milliseconds: 10_000)])
        machine.ended(3, ended, lastLines: [], now: at(1))
        #expect(machine.takeActions() == [.finish(failure: nil)])
    }

    @Test("A server that does not exit within its grace period is killed, and an earlier stage's timer is ignored")
    func grace() {
        var machine = running(2, 1)
        machine.interrupted()
        machine.ended(3, ended, lastLines: [], now: at(1))
        _ = machine.takeActions()
        machine.graceOver(1)
        #expect(machine.takeActions() == [])
        machine.graceOver(2)
        #expect(machine.takeActions() == [.warn("server 1 did not exit in time; killing it"), .signal(1, .kill)])
    }

    @Test("A second interrupt kills all servers at once")
    func twice() {
        var machine = running()
        machine.interrupted()
        _ = machine.takeActions()
        machine.interrupted()
        #expect(machine.takeActions() == [.signal(1, .kill), .signal(2, .kill), .signal(3, .kill)])
        for id in 1...3 { machine.ended(id, killed, lastLines: [], now: at(1)) }
        #expect(machine.takeActions() == [.finish(failure: nil)])
    }

    @Test("An interrupt cancels the pending restart of a server")
    func stoppedWhileWaiting() {
        var machine = running(1, restarts: true)
        machine.ended(1, killed, lastLines: [], now: at(1))
        _ = machine.takeActions()
        machine.interrupted()
        #expect(machine.takeActions() == [.finish(failure: nil)])
        machine.delayPassed(1)
        #expect(machine.takeActions() == [])
    }

    // MARK: The plan

    @Test("The quorum plan uses ZooKeeper's usual ports, and generates a valid ensemble configuration")
    func configuration() throws {
        let plan = plan(3, 1, in: #"/tmp/a b\c"#)
        #expect(plan.connectString == "127.0.0.1:2181,127.0.0.1:2182,127.0.0.1:2183,127.0.0.1:2184")
        let text = plan.configuration(of: plan.members[3])
        let (configuration, warnings) = try ServerConfiguration.parse(text: text, file: "zoo.cfg")
        #expect(warnings == [] && configuration.clientPort == 2184)
        #expect(configuration.dataDirectory == #"/tmp/a b\c/4"#)
        #expect(text.contains("\nserver.1=127.0.0.1:2888:3888:participant\n"))
        #expect(text.hasSuffix("\nserver.4=127.0.0.1:2891:3891:observer\n"))
    }
}
