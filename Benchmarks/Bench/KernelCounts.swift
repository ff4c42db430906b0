import BenchmarkKit
import Foundation

/// Context switches and system calls of other processes, as Linux counts them.
enum KernelCounts {
    /// Stops counting, and returns the counts by name.
    typealias Stop = () throws -> [String: Int]

    /// Returns how often the threads of each name have blocked so far. The entry "preempted" counts how often any
    /// thread has lost its processor.
    static func contextSwitches(of server: ServerProcess) throws -> [String: Int] {
        let lack = Unmeasurable("the context switches of other processes")
        guard FileManager.default.fileExists(atPath: "/proc/self") else { throw lack }
        let files = try server.pids.flatMap { pid in
            try FileManager.default.contentsOfDirectory(atPath: "/proc/\(pid)/task").map {
                "/proc/\(pid)/task/\($0)/status"
            }
        }
        // A thread may have ended meanwhile.
        let statuses = files.compactMap { try? String(contentsOfFile: $0, encoding: .utf8) }
        guard !statuses.isEmpty else { throw lack }
        return contextSwitches(in: statuses.joined())
    }

    /// Source: proc_pid_status(5).
    static func contextSwitches(in statuses: String) -> [String: Int] {
        var (counts, thread) = ([String: Int](), "")
        for line in statuses.split(separator: "\n") {
            let value = String(line.drop { $0 != "\t" }.dropFirst())
            if line.hasPrefix("Name:") { thread = value }
            if line.hasPrefix("voluntary_ctxt_switches:") { counts[thread, default: 0] += Int(value) ?? 0 }
            if line.hasPrefix("nonvoluntary_ctxt_switches:") { counts["preempted", default: 0] += Int(value) ?? 0 }
        }
        return counts
    }

    private static let allCalls = "raw_syscalls:sys_enter"
    private static let oneCall = "syscalls:sys_enter_"
    /// Only these system calls are counted by name, because the kernel takes tens of milliseconds to release each
    /// tracepoint.
    private static let namedCalls = [
        "read", "recvfrom", "write*", "pwrite*", "sendto", "sendmsg", "f*sync", "epoll_*wait*", "epoll_ctl", "futex",
        "sched_yield",
    ]

    /// Counts system calls with perf-stat(1). A tracer would slow the server so much that it would wait in different
    /// ways.
    static func countSystemCalls(of server: ServerProcess) throws -> Stop {
        let (perf, input, output, report) = (Process(), Pipe(), Pipe(), Pipe())
        let events = ([allCalls] + namedCalls.map { oneCall + $0 }).joined(separator: ",")
        let pids = server.pids.map(String.init).joined(separator: ",")
        perf.executableURL = URL(fileURLWithPath: "/usr/bin/env")
        // perf counts while its command runs. This command prints a line once it has begun, and ends when its input is
        // closed.
        perf.arguments = ["perf", "stat", "-x,", "-e", events, "-p", pids, "--", "sh", "-c", "echo; exec cat"]
        (perf.standardInput, perf.standardOutput, perf.standardError) = (input, output, report)
        try perf.run()
        _ = try output.fileHandleForReading.read(upToCount: 1)
        return {
            try input.fileHandleForWriting.close()
            let text = String(decoding: try report.fileHandleForReading.readToEnd() ?? Data(), as: UTF8.self)
            perf.waitUntilExit()
            return try systemCalls(in: text)
        }
    }

    /// - Parameter report: the output of perf, with a count, a unit and an event on each line.
    static func systemCalls(in report: String) throws(LoadError) -> [String: Int] {
        var counts: [String: Int] = [:]
        for line in report.split(separator: "\n") {
            let fields = line.split(separator: ",", omittingEmptySubsequences: false)
            if fields.count > 2 { counts[String(fields[2].trimmingPrefix(oneCall))] = Int(fields[0]) }
        }
        guard let all = counts.removeValue(forKey: allCalls) else {
            throw LoadError("counting system calls needs perf and the right to read tracepoints: \(report.prefix(300))")
        }
        counts["other"] = all - counts.values.reduce(0, +)
        return counts
    }
}
