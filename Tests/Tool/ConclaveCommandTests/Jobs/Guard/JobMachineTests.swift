import ConclaveCommandKit
import ConclaveCore
import ConclaveSystem
import Testing

/// The decisions of the guard as conversations.
@Suite("The job guard's state machine")
struct JobMachineTests {
    private func at(_ milliseconds: Int64) -> Instant { Instant(milliseconds: milliseconds) }

    @Test("The guard follows a forwarded SIGTERM with SIGCONT, so that a suspended job receives it")
    func forwardedTermination() {
        var machine = JobMachine(patienceMilliseconds: 1_000)
        let actions = machine.told(.signal(Signal.terminate.rawValue), now: Instant(nanoseconds: 0))
        #expect(actions == [.signal(Signal.terminate.rawValue), .signal(Signal.resume.rawValue)])
    }

    @Test("A job whose command exits without leftover processes is over without a scan of the process table")
    func alone() {
        var machine = JobMachine(patienceMilliseconds: 1_000)
        #expect(machine.deadline == .distantFuture)
        #expect(machine.otherEnded(now: at(0)) == [] && machine.deadline == .distantFuture)
        #expect(machine.commandEnded(.exited(3), now: at(0)) == [.report(.exited(3))])
        #expect(machine.deadline == at(1))
        #expect(machine.allExited() == [.report(.over)])
        #expect(machine.isOver && machine.allExited() == [])
    }

    @Test("A job with leftover processes is over only after two consecutive scans find none")
    func leftovers() {
        var machine = JobMachine(patienceMilliseconds: 1_000)
        #expect(machine.commandEnded(.exited(0), now: at(0)) == [.report(.exited(0))])
        #expect(machine.tick(now: at(0)) == [])
        #expect(machine.tick(now: at(1)) == [.scan])
        #expect(machine.scanned(hasProcesses: true, now: at(1)) == [])
        #expect(machine.deadline == at(11))
        #expect(machine.tick(now: at(11)) == [.scan])
        #expect(machine.scanned(hasProcesses: true, now: at(11)) == [])
        #expect(machine.deadline == at(31))
        #expect(machine.otherEnded(now: at(20)) == [] && machine.deadline == at(21))
        #expect(machine.tick(now: at(21)) == [.scan])
        #expect(machine.scanned(hasProcesses: false, now: at(21)) == [.scan])
        #expect(machine.scanned(hasProcesses: true, now: at(21)) == [])
        #expect(machine.tick(now: machine.deadline) == [.scan])
        #expect(machine.scanned(hasProcesses: false, now: at(70)) == [.scan])
        #expect(machine.scanned(hasProcesses: false, now: at(70)) == [.report(.over)])
        #expect(machine.isOver)
    }

    @Test("The guard scans for leftover processes with exponential backoff, capped at one second")
    func pauses() {
        var machine = JobMachine(patienceMilliseconds: 1_000)
        _ = machine.commandEnded(.exited(0), now: at(0))
        var now = at(0)
        var pauses: [Int64] = []
        for _ in 0..<10 {
            _ = machine.scanned(hasProcesses: true, now: now)
            pauses.append(machine.deadline.milliseconds(since: now))
            now = machine.deadline
            #expect(machine.tick(now: now) == [.scan])
        }
        #expect(pauses == [10, 20, 40, 80, 160, 320, 640, 1_000, 1_000, 1_000])
    }

    @Test("A job that is told to stop gets SIGTERM, and after the grace period SIGKILL until no process is left")
    func stopped() {
        var machine = JobMachine(patienceMilliseconds: 1_000)
        #expect(machine.told(.signal(10), now: at(0)) == [.signal(10)])
        #expect(
            machine.told(.stop(graceMilliseconds: 500), now: at(0)) == [.signal(15), .signal(Signal.resume.rawValue)])
        // The command ends by the signal; what it started is still at work.
        #expect(machine.commandEnded(.signalled(15), now: at(99)) == [.report(.signalled(15))])
        #expect(machine.tick(now: at(100)) == [.scan])
        #expect(machine.scanned(hasProcesses: true, now: at(100)) == [])
        var now = at(100)
        while machine.deadline < at(500) {
            now = machine.deadline
            #expect(machine.tick(now: now) == [.scan])
            #expect(machine.scanned(hasProcesses: true, now: now) == [])
        }
        #expect(machine.tick(now: at(500)) == [.kill])
        #expect(machine.tick(now: at(520)) == [.scan])
        #expect(machine.scanned(hasProcesses: true, now: at(520)) == [.kill])
        #expect(machine.allExited() == [.report(.over)])
    }

    @Test("When the tool dies, the guard sends SIGTERM at once and SIGKILL after the grace period set at the start")
    func orphaned() {
        var machine = JobMachine(patienceMilliseconds: 1_000)
        #expect(machine.toolGone(now: at(0)) == [.signal(15), .signal(Signal.resume.rawValue)])
        #expect(machine.tick(now: at(999)) == [])
        #expect(machine.tick(now: at(1_000)) == [.kill])
    }

    @Test("The tool's death does not postpone the kill deadline of a job that is already being stopped")
    func hurried() {
        var machine = JobMachine(patienceMilliseconds: 1_000)
        _ = machine.told(.stop(graceMilliseconds: 100), now: at(0))
        _ = machine.toolGone(now: at(50))
        #expect(machine.deadline == at(100))
    }

    @Test("Messages between the tool and the guard are decoded byte by byte, and malformed ones are refused")
    func messages() {
        let all: [JobMessage] = [
            .signal(15), .stop(graceMilliseconds: .max), .started(4_711), .failed(2), .exited(255), .signalled(9),
            .over,
            .stop(graceMilliseconds: 0), .exited(-1), .terminateAt(.init(at(7))), .killAt(.init(at(1 << 40 - 1))),
            .overdue, .will(.min), .will(-1), .dismissed,
        ]
        var buffer: [UInt8] = []
        var received: [JobMessage] = []
        for byte in all.flatMap(\.bytes) {
            buffer.append(byte)
            received += JobMessage.take(from: &buffer)
        }
        #expect(received == all && buffer.isEmpty)
        #expect(JobMessage([0, 0, 0, 0, 0]) == nil && JobMessage([13, 0, 0, 0, 0]) == nil && JobMessage([7]) == nil)
    }
}

/// Finds the members of a job in given process tables.
@Suite("The process tree of a job")
struct JobTreeTests {
    /// `id<parent group session`: a guard 10 in session 1, started by the tool 9 in group 9.
    private func process(
        _ id: Int32, _ parent: Int32, group: Int32, session: Int32 = 1, _ name: String = "sh", isZombie: Bool = false
    ) -> ProcessEntry {
        ProcessEntry(id: id, parent: parent, group: group, session: session, name: name, isZombie: isZombie)
    }

    private func tree(_ processes: ProcessEntry...) -> JobTree { JobTree(processes, below: 10, session: 1) }

    @Test("A job includes all live descendants of its guard, also orphans and other process groups, but no daemons")
    func members() {
        let tree = tree(
            process(1, 0, group: 1), process(9, 1, group: 9), process(10, 9, group: 10, "job-guard"),
            process(13, 12, group: 13, "import"), process(11, 10, group: 11), process(12, 11, group: 12, "timeout"),
            process(14, 10, group: 11, "orphan"), process(15, 10, group: 15, session: 15, "daemon"),
            process(16, 15, group: 15, session: 15), process(17, 11, group: 11, isZombie: true),
            process(18, 9, group: 9))
        #expect(Set(tree.members.map(\.id)) == [11, 12, 13, 14])
        let order = tree.members.map(\.id)
        #expect(order.firstIndex(of: 12)! < order.firstIndex(of: 13)!)
        // Groups as a whole, each once.
        #expect(Set(tree.recipients(outerGroup: 9, isLast: false)) == [-11, -12, -13])
    }

    @Test("Job processes that share the tool's process group are signalled individually, not as a group")
    func shared() {
        let tree = tree(process(11, 10, group: 9), process(12, 11, group: 9), process(13, 12, group: 13))
        #expect(tree.recipients(outerGroup: 9, isLast: false) == [11, 12, -13])
    }

    @Test("The processes below a nested guard get only the final signal from the outer guard")
    func nested() {
        let tree = tree(
            process(11, 10, group: 11, "conclave"), process(12, 11, group: 12, "job-guard"), process(13, 12, group: 13))
        #expect(tree.recipients(outerGroup: 9, isLast: false) == [-11, -12])
        #expect(tree.recipients(outerGroup: 9, isLast: true) == [-11, -12, -13])
        #expect(tree.members.map(\.id) == [11, 12, 13])
    }

    @Test("A /proc stat line is parsed even if the process name has parentheses, and a malformed line is refused")
    func entries() throws {
        let plain = ProcessEntry(stat: "4711 (sh) S 10 11 12 34816 4711 4194304 1")
        #expect(plain == ProcessEntry(id: 4_711, parent: 10, group: 11, session: 12, name: "sh"))
        let odd = try #require(ProcessEntry(stat: "7 (a) Z (b) Z 1 2 3 0 -1"))
        #expect(odd.name == "a) Z (b" && odd.isZombie && odd.session == 3)
        for text in ["", "7", "7 (sh", "7 (sh) S", "7 (sh) S 1 2", "x (sh) S 1 2 3 4"] {
            #expect(ProcessEntry(stat: text) == nil, "\(text)")
        }
        let all = try #require(ProcessTable.read())
        #expect(all.contains { $0.id == ParentProcess.id })
    }
}
