import BenchmarkKit
import Testing

@testable import conclave_bench

@Suite("Parsing the kernel's counters")
struct KernelCountsTests {
    @Test("Voluntary context switches are summed by thread name, and preemptions are counted separately")
    func switches() {
        let statuses = [("loop", 5), ("the disk", 7), ("loop", 1)].map {
            "Name:\t\($0)\nPid:\t9\nvoluntary_ctxt_switches:\t\($1)\nnonvoluntary_ctxt_switches:\t3\n"
        }
        #expect(KernelCounts.contextSwitches(in: statuses.joined()) == ["loop": 6, "the disk": 7, "preempted": 9])
    }

    @Test("System calls that are not counted by name are reported together as other calls")
    func calls() throws {
        let report = "30,,raw_syscalls:sys_enter,4448,100.00,,\n12,,syscalls:sys_enter_futex,4448,100.00,,\n"
        #expect(try KernelCounts.systemCalls(in: report) == ["futex": 12, "other": 18])
    }

    @Test(
        "A perf report without a count of system calls is an error, not zero",
        arguments: ["No permissions", "<not counted>,,raw_syscalls:sys_enter,0"])
    func uncounted(report: String) {
        #expect(throws: LoadError.self) { try KernelCounts.systemCalls(in: report) }
    }
}
