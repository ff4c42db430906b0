import BenchmarkKit
import Testing

@testable import conclave_bench

@Suite("What the kernel has counted")
struct KernelCountsTests {
    @Test("Context switches add up by the name of the thread, and preemptions apart")
    func switches() {
        let statuses = [("loop", 5), ("the disk", 7), ("loop", 1)].map {
            "Name:\t\($0)\nPid:\t9\nvoluntary_ctxt_switches:\t\($1)\nnonvoluntary_ctxt_switches:\t3\n"
        }
        #expect(KernelCounts.contextSwitches(in: statuses.joined()) == ["loop": 6, "the disk": 7, "preempted": 9])
    }

    @Test("The system calls without a name of their own make up the total")
    func calls() throws {
        let report = "30,,raw_syscalls:sys_enter,4448,100.00,,\n12,,syscalls:sys_enter_futex,4448,100.00,,\n"
        #expect(try KernelCounts.systemCalls(in: report) == ["futex": 12, "other": 18])
    }

    @Test("No count is an error, not zero", arguments: ["No permissions", "<not counted>,,raw_syscalls:sys_enter,0"])
    func uncounted(report: String) {
        #expect(throws: LoadError.self) { try KernelCounts.systemCalls(in: report) }
    }
}
